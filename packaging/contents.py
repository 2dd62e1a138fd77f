"""Adds everything to the package that lies outside its virtual environment. It imports the hamgr that is packaged."""

from __future__ import annotations

import gzip
import os
import sys
from importlib.metadata import Distribution, EntryPoint, distribution, distributions
from pathlib import Path

import shtab
from command_help import man_page, parser_of

from hamgr.cli import unit_text
from hamgr.cli.units import PACKAGE, PACKAGE_PROGRAMS, PACKAGE_UNITS

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parent
DOC = "usr/share/doc/hamgr"


def main(root: Path, modules: Path) -> None:
    commands = distribution("hamgr").entry_points.select(group="console_scripts")
    for command in commands:
        add_command(root, command, sorted(commands.names))
    for name in unit_text.PROGRAMS:
        write(root / PACKAGE_UNITS.relative_to("/") / f"{name}.service", unit_text.unit(PACKAGE_PROGRAMS / name))
    (root / "etc/hamgr").mkdir(parents=True)  # the arbiter's user reads its files there
    (root / "var/lib/hamgr").mkdir(0o700, parents=True)
    copies = {
        "usr/lib/sysusers.d/hamgr.conf": HERE / "debian/sysusers.conf",
        "etc/needrestart/conf.d/hamgr.conf": HERE / "debian/needrestart.conf",
        f"{DOC}/changelog.gz": SOURCE / "CHANGELOG.md",
        **{f"{DOC}/{page.name}": page for page in SOURCE.glob("*.md")},
        **{f"{DOC}/docs/{page.name}": page for page in SOURCE.glob("docs/*.*")},
        **{f"{DOC}/docs/pictures/{picture.name}": picture for picture in SOURCE.glob("docs/pictures/*")},
        **{f"{DOC}/{file.relative_to(SOURCE)}": file for file in SOURCE.glob("contrib/*/*.*")},
        **{f"{DOC}/examples/{example.name}": example for example in SOURCE.glob("docs/*.toml")},
    }
    for target, source in copies.items():
        write(root / target, source.read_bytes())
    libraries = sorted(licence(one, root) for one in distributions(path=[str(modules)]) if one.name != "hamgr")
    write(root / DOC / "copyright", "\n".join([(HERE / "debian/copyright").read_text(), *libraries]))


def add_command(root: Path, command: EntryPoint, all_names: list[str]) -> None:
    name, parser = command.name, parser_of(command)
    for directory in directories_of(command):
        (root / directory).mkdir(parents=True, exist_ok=True)
        (root / directory / name).symlink_to(os.path.relpath(PACKAGE / "current/bin" / name, f"/{directory}"))
    # Debian's heartbeat has its pages in section 1.
    related = [other for other in (all_names if name == "hamgr" else ["hamgr", "hamgrd"]) if other != name]
    write(root / f"usr/share/man/man8/{name}.8.gz", man_page(parser, related))
    write(root / f"usr/share/bash-completion/completions/{name}", shtab.complete(parser, "bash"))
    write(root / f"usr/share/zsh/vendor-completions/_{name}", shtab.complete(parser, "zsh"))


def directories_of(command: EntryPoint) -> list[str]:
    """Heartbeat may still run here. Its cl_status and its inner scripts must not be hidden on the PATH."""
    if command.module.startswith("hamgr.cli.linuxha"):
        return ["usr/share/hamgr", *(["usr/sbin"] if command.name.startswith(("hb_", "ha_")) else [])]
    return ["usr/bin" if command.name == "hamgr" else "usr/sbin"]


def licence(library: Distribution, root: Path) -> str:
    """Its paragraph in the copyright file, from its own metadata."""
    said, files = library.metadata, library.files or []
    home = Path(str(library.locate_file(""))).relative_to(root)
    classified = [one.split(" :: ")[-1] for one in said.get_all("Classifier", []) if one.startswith("License")]
    names = (said.get("License-Expression"), said.get("License"), " or ".join(classified), "other")
    name = next(one for one in names if one and "\n" not in one)  # some have the whole text there
    texts = [file for file in files if file.name.upper().startswith(("LICEN", "COPYING", "NOTICE"))]
    tops = sorted({file.parts[0] for file in files} - {".."})
    lines = [
        "Files:",
        *(f" {home}/{top}{'/*' if (root / home / top).is_dir() else ''}" for top in tops),
        f"Copyright: {said.get('Author') or said.get('Author-email') or f'The authors of {library.name}'}",
        f"License: {name}",
        f" {library.name} {library.version} states its terms in:",
        *(f" /{home}/{file}" for file in texts or [file for file in files if file.name == "METADATA"]),
    ]
    return "\n".join(lines) + "\n"


def write(path: Path, content: str | bytes) -> None:
    data = content.encode() if isinstance(content, str) else content
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(gzip.compress(data, mtime=0) if path.suffix == ".gz" else data)


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
