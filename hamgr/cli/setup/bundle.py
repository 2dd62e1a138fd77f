"""The files that a new node needs: the configuration, and the files that it names."""

from __future__ import annotations

import base64
import stat
from collections.abc import Iterator
from pathlib import Path
from typing import TypedDict

from hamgr.cli.setup.dialogue import say
from hamgr.cli.setup.errors import Failed
from hamgr.cli.setup.progress import Progress
from hamgr.config.model import Config, TlsConfig

LARGEST = 4 << 20
"""Bytes of all files together."""

_FENCE_FILES = ("_file", "_script", "known_hosts")
_WRITTEN_BY_AGENTS = ("debug_file", "status_file", "cookie_file")


class File(TypedDict):
    """content: Base64."""

    content: str
    mode: int


Bundle = dict[str, File]
"""By path."""


def pack(config: Config, text: bytes, node: str, tls_dir: Path | None) -> Bundle:
    """text: of the configuration. This node's own certificates stay here. Raises Failed, OSError."""
    own = [config.path, config.arbiter.identity if config.arbiter else None]
    own += [path for files in _tls_files(config) for path in (files.certificate, files.key)]
    sources = {path: path for path in _named(config) if path.is_absolute() and path.is_file() and path not in own}
    sources[config.key_file] = config.key_file
    sources |= _certificates(config, node, tls_dir)
    sizes = {source: source.stat().st_size for source in sources.values()}
    if len(text) + sum(sizes.values()) > LARGEST:
        raise Failed(f"{max(sizes, key=sizes.__getitem__)} is too large: setup copies {LARGEST >> 20} MiB at most")
    files = {str(path): _file(source.read_bytes(), source) for path, source in sources.items()}
    return files | {str(config.path): _file(text, config.path)}


def content_of(bundle: Bundle, path: Path) -> bytes:
    return base64.b64decode(bundle[str(path)]["content"])


def unpack(bundle: Bundle, config: Config, progress: Progress) -> None:
    """Only the configuration and the key must be the same on all nodes. Raises Failed, OSError."""
    common = (config.path, config.key_file)
    for path in dict.fromkeys([*common, *map(Path, bundle)]):
        content = content_of(bundle, path)
        if path in common or progress.may_write(path, content):
            progress.write(path, content, bundle[str(path)]["mode"] & 0o755)
            say(f"Wrote {path}.")
        else:
            say(f"Kept {path}, although it differs from the other node's file.")


def _file(content: bytes, source: Path) -> File:
    # A closed directory may be all that protects a secret, and the new node's directories are open.
    reachable = all(directory.stat().st_mode & stat.S_IXOTH for directory in source.resolve().parents)
    mode = source.stat().st_mode & (0o777 if reachable else 0o700)
    return {"content": base64.b64encode(content).decode(), "mode": mode}


def _tls_files(config: Config) -> list[TlsConfig]:
    return [files for files in (config.tls, config.admin.tls if config.admin else None) if files]


def _certificates(config: Config, node: str, tls_dir: Path | None) -> dict[Path, Path]:
    """Path there -> file here. tls_dir has one pair for a node: that of [tls], or else that of [admin]."""
    if not (every := _tls_files(config)):
        return {}
    first, last = every[0], every[-1]
    if config.admin and node not in config.admin.listen:
        say(f"{node} opens no admin port until you add it to admin.listen, and run `hamgr config push`.")
    if last.certificate != first.certificate:
        say(f"The admin port of {node} stays closed until you put its own {last.certificate} and {last.key} there.")
    if tls_dir:
        return {first.certificate: tls_dir / f"{node}.pem", first.key: tls_dir / f"{node}.key"}
    say(f"{node} needs its own {first.certificate} and {first.key}. Put them there, or use --tls-dir.")
    return {}


def _named(config: Config) -> Iterator[Path]:
    yield from (files.ca for files in _tls_files(config))
    for device in config.fence_devices:
        for name, value in device.options.items():
            if name.endswith(_FENCE_FILES) and name not in _WRITTEN_BY_AGENTS:
                yield Path(value)
    for alert in config.alerts:
        for key in ("password_file", "token_file", "secret_file", "ca_file"):
            if path := getattr(alert.mail or alert.webhook, key, None):
                yield path
    # Elsewhere, a path may lead to a package's program or to a service's data.
    for word in _other_words(config):
        if Path(word).is_relative_to(config.path.parent):
            yield Path(word)


def _other_words(config: Config) -> Iterator[str]:
    for device in config.fence_devices:
        yield from (device.agent, *(word for value in device.options.values() for word in value.split()))
    for check in config.health_checks:
        yield from check.command
    yield from (str(alert.program.path) for alert in config.alerts if alert.program)
    for value in (value for group in config.groups for one in group.resources for value in one.options.values()):
        yield from value.values() if isinstance(value, dict) else value if isinstance(value, list) else [str(value)]
