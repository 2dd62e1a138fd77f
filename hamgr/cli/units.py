"""`hamgr install-units`: gives systemd the units that fit this installation. It starts and stops nothing."""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import hamgr
from hamgr.cli import unit_text
from hamgr.cli.invocation import DONE, FAILED
from hamgr.machine.files import replace_file

UNITS = Path("/etc/systemd/system")
PACKAGE = Path("/usr/lib/hamgr")
PACKAGE_PROGRAMS = Path("/usr/sbin")
PACKAGE_UNITS = Path("/lib/systemd/system")
DROP_IN = "10-hamgr-arguments.conf"


class UnitError(Exception):
    """The units can't be installed; the text says what to do."""


def install_units(args: argparse.Namespace) -> int:
    try:
        lines = install(args.config, args.node, args.directory or UNITS, force=args.force)
        done, text = True, "\n".join(lines) or "the units are up to date"
    except UnitError as error:
        done, text = False, str(error)
        print(f"hamgr install-units: {text}", file=sys.stderr)
    if args.json:
        print(json.dumps({"done": done, "text": text}))
    elif done:
        print(text)
    return DONE if done else FAILED


def install(config: Path | None = None, node: str = "", directory: Path = UNITS, *, force: bool = False) -> list[str]:
    """Install the units and reload systemd, if it runs. Returns a line for each change. Raises UnitError.

    config, node: arguments for hamgrd. Where they are not given, an installed unit keeps the ones that it has.
    """
    live = directory.resolve() == UNITS.resolve()
    try:
        wanted: dict[Path, str | None] = {}
        for name in unit_text.PROGRAMS:
            file, drop_in = directory / f"{name}.service", directory / f"{name}.service.d" / DROP_IN
            if not force:
                _refuse_if_edited(file)
            program, arguments = _program(name), _arguments(file, drop_in, config, node)
            if live and _is_packaged():
                # A unit in /etc would hide the package's unit, and all later upgrades of it.
                usual = arguments == unit_text.arguments_of(name, unit_text.template(name))
                wanted |= {drop_in: None if usual else unit_text.drop_in(program, arguments), file: None}
            else:
                wanted |= {file: unit_text.unit(program, arguments, _needs(program)), drop_in: None}
        lines = [_change(path, text) for path, text in wanted.items() if _read(path) != text]
        if live:
            _reload()
    except OSError as error:
        advice = "; run this command as root" if isinstance(error, PermissionError) and os.geteuid() else ""
        raise UnitError(f"can't install the units in {directory}: {error.strerror}{advice}") from None
    return lines


def _is_packaged() -> bool:
    return Path(sys.prefix).is_relative_to(PACKAGE)


def _program(name: str) -> Path:
    if _is_packaged():
        return PACKAGE_PROGRAMS / name
    places = (str(Path(sys.argv[0]).resolve().parent), sysconfig.get_path("scripts"), *os.get_exec_path())
    if found := shutil.which(name, path=os.pathsep.join(places)):
        return Path(found).absolute()
    raise UnitError(f"can't find the program {name} beside hamgr or on the PATH; install hamgr again")


def _needs(program: Path) -> set[Path]:
    paths = (Path(sys.prefix), Path(sys.base_prefix), Path(hamgr.__file__).parents[1], program.resolve().parent)
    return {*paths, *(path.resolve() for path in paths)}


def _read(path: Path) -> str | None:
    try:
        return path.read_text(encoding="utf-8", errors="surrogateescape")
    except FileNotFoundError:
        return None


def _refuse_if_edited(file: Path) -> None:
    text = _read(file)
    if text == "":
        raise UnitError(f"{file} is masked. Run `systemctl unmask {file.stem}` first")
    if text is not None and unit_text.was_edited(file.stem, text):
        raise UnitError(
            f"{file} was edited, so no unit was changed. Copy your changes into `systemctl edit {file.stem}`,"
            " then run `hamgr install-units --force`"
        )


def _arguments(file: Path, drop_in: Path, config: Path | None, node: str) -> str:
    texts = (_read(drop_in), _read(file), unit_text.template(file.stem))
    arguments = next(found for text in texts if (found := unit_text.arguments_of(file.stem, text or "")) is not None)
    if file.stem == unit_text.DAEMON:
        if config is not None:
            option = "--ha-dir" if config.is_dir() else "--config"
            arguments = unit_text.with_option(arguments, option, str(config.absolute()), "--config|--ha-dir")
        if node:
            arguments = unit_text.with_option(arguments, "--node", node, "--node")
    return arguments


def _change(path: Path, text: str | None) -> str:
    """Write the file, or remove it if there is no text."""
    kept = ""
    if _read(path):
        kept = f" (the old file is {shutil.copy(path, f'{path}.previous')})"
    if text is not None:
        path.parent.mkdir(parents=True, exist_ok=True)
        replace_file(path, text.encode(errors="surrogateescape"), 0o644)
        return f"wrote {path}{kept}"
    for link in path.parent.glob(f"*.wants/{path.name}"):  # an enabled unit stays enabled
        link.unlink()
        link.symlink_to(PACKAGE_UNITS / path.name)
    path.unlink()
    return f"removed {path}, which hid the unit of this installation{kept}"


def _reload() -> None:
    if Path("/run/systemd/system").is_dir():  # sd_booted(3)
        done = subprocess.run(["systemctl", "daemon-reload"], capture_output=True, text=True, errors="replace")
        if done.returncode:
            raise UnitError(f"the units are in place, but `systemctl daemon-reload` failed: {done.stderr.strip()}")
