"""The text of hamgr's systemd units. `unit_files/` is the one source for contrib/, the package and install-units."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable
from pathlib import Path

DAEMON, ARBITER, WEB = PROGRAMS = ("hamgrd", "hamgr-arbiter", "hamgr-web")

_HIDDEN = ("/home", "/root", "/run/user", "/tmp", "/var/tmp")
"""ProtectHome= and PrivateTmp= hide these from the arbiter and hamgr-web (systemd.exec(5))."""

_RELEASED = ("875df882252f", "66fb6b10fffb")
"""The digests of the units of release 0.1.0, which carry no stamp."""

_WORD = r"""(?:"(?:\\.|[^"\\\n])*"|'[^'\n]*'|\S+)"""
_START = re.compile(rf"^ExecStart=({_WORD})[ \t]*((?:.*\\\n)*.*)$", re.MULTILINE)


def template(name: str) -> str:
    return (Path(__file__).with_name("unit_files") / f"{name}.service").read_text(encoding="utf-8")


def unit(program: Path, arguments: str | None = None, needs: Iterable[Path] = ()) -> str:
    """The unit that runs `program`. needs: the directories with its interpreter and its modules."""
    text = template(program.name)
    text = _START.sub(lambda usual: _start(program, usual[2] if arguments is None else arguments), text)
    hidden = {path for path in (program.parent, *needs) if any(map(path.is_relative_to, _HIDDEN))}
    if outermost := sorted(path for path in hidden if hidden.isdisjoint(path.parents)):
        shown = " ".join(_quoted(str(path)) for path in outermost)
        text = text.replace("ProtectHome=yes", f"ProtectHome=tmpfs\nBindReadOnlyPaths={shown}")
    return f"# Written by hamgr ({_digest(text)}). To change it, run: systemctl edit {program.name}\n{text}"


def drop_in(program: Path, arguments: str) -> str:
    """Other arguments for the unit of the Debian package."""
    return f"# Written by hamgr install-units.\n[Service]\nExecStart=\n{_start(program, arguments)}\n"


def arguments_of(name: str, text: str) -> str | None:
    """The arguments in ExecStart=, as they are written there. None if it does not run the program `name`."""
    found = _START.search(text)
    return found[2].strip() if found and Path(found[1].strip("\"'")).name == name else None


def with_option(arguments: str, option: str, value: str, replaces: str) -> str:
    """replaces: a regular expression for the options that give way to this one."""
    others = re.sub(rf"(?:^|\s+)(?:{replaces})(?:=|\s+){_WORD}", "", arguments)
    return f"{others} {option} {_quoted(value).replace('$', '$$')}".strip()


def was_edited(name: str, text: str) -> bool:
    """Did somebody change more than comments, the program's directory and its arguments?"""
    if arguments_of(name, text) is None:
        return True
    digest = _digest(text)
    return digest not in (*_RELEASED, _digest(template(name))) and f"({digest})" not in text


def _digest(text: str) -> str:
    lines = map(str.strip, _START.sub("", text).splitlines())
    settings = "\n".join(line for line in lines if line and line[0] not in "#;")
    return hashlib.sha256(settings.encode(errors="surrogateescape")).hexdigest()[:12]


def _start(program: Path, arguments: str) -> str:
    return f"ExecStart={_quoted(str(program))} {arguments}".strip()


def _quoted(word: str) -> str:
    """As systemd.syntax(7) reads it."""
    if re.fullmatch(r"[\w/.+@-]+", word):
        return word
    return '"' + word.translate(str.maketrans({"\\": "\\\\", '"': '\\"', "\n": "\\n", "%": "%%"})) + '"'
