"""The scripts that keepalived.conf names: their command, their user, and what their text does. None is ever run."""

from __future__ import annotations

import os
import re
import shlex
import shutil
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from hamgr.config.keepalived.blocks import Entry
from hamgr.config.keepalived.lines import HOME, QUOTED, copy_of
from hamgr.config.keepalived.nodes import Node
from hamgr.config.keepalived.reading import Reading
from hamgr.config.linuxha.lines import Line
from hamgr.machine.text import read_text

DEFAULT_USER = "keepalived_script"
_PROGRAMS = ("/usr/sbin", "/usr/bin", "/sbin", "/bin")
_SHELL = re.compile(r"[|&;<>`]|\$\(|^\s*(?:exit|if|!|\[\[|\w+=\S*)\s")
_RUNS_A_FILE = re.compile(r"(?:ba|da|z|k)?sh|python[\d.]*|perl|ruby|php|sudo|env|timeout|flock|nice")
_RELATIVE = re.compile(r"[\w.][\w./-]*\.(?:sh|py|pl)")
_DAEMON = re.compile(
    r"(?<![\w-])(?<!/etc/)(?<!/log/)keepalived(?:\.service|\.pid)?(?![\w/.-])"
    r"|\b(?:pkill|pgrep) +(?:-\w+ +)*keep(?:alive?)?\b"
    r"|\b(?:docker|podman|systemctl) +(?:stop|kill|restart) +[\w.-]*keepalived",
    re.IGNORECASE,
)
_ENDS = re.compile(r"\b(?:stop|restart|disable|(?:kill|pkill|killall|killproc)(?!\s+-(?:s\s*)?0))\b")
_LOOKS = re.compile(r"""\b(?:systemctl|service|init\.d|ps|pid|pidof|p?grep|p?kill|killall)\b|=\S*keepalived["']?$""")
_PRINTS = re.compile(r"""\b(?:echo|logger|printf)\b(?:"[^"]*"|'[^']*'|[^;&|"'])*""")


@dataclass(frozen=True, slots=True)
class Script:
    """rows: the command and the lines of its files, each with its place. user: name and group; empty for root."""

    line: Line
    words: list[str]
    user: Sequence[str]
    rows: list[tuple[str, str]]

    @property
    def is_shell_line(self) -> bool:
        """Whether the import added the shell, which would keep further arguments from the script."""
        return bool(self.rows) and self.words == shell(self.rows[0][1])

    def command(self, *more: str) -> list[str]:
        """setpriv, because runuser and su write to the log at each run."""
        words = [*self.words, *more]
        if more and self.is_shell_line:
            words = shell(f"{self.words[-1].rstrip('&; ')} {shlex.join(more)}{' &' * self.words[-1].endswith('&')}")
        if not self.user:
            return words
        user = shlex.quote(self.user[0])
        group = shlex.quote(self.user[1]) if self.user[1:] else f'"$(id -g {user})"'
        return shell(f"exec setpriv --reuid={user} --regid={group} --init-groups -- {shlex.join(words)}")

    def use_of_keepalived(self) -> str:
        """For a message; "" if the script does not depend on keepalived."""
        rows = [(place, code) for place, row in self.rows if _DAEMON.search(code := _PRINTS.sub("", row))]
        stops = [f"{place} stops keepalived" for place, code in rows if _ENDS.search(code)]
        return next(iter(stops or [f"{place} uses keepalived" for place, code in rows if _LOOKS.search(code)]), "")


def shell(text: str) -> list[str]:
    return ["/bin/bash" if re.search(r"/dev/(tcp|udp)/|\[\[|&>", text) else "/bin/sh", "-c", text]


def words_of(text: str) -> list[str]:
    """A command with an absolute program. Raises ValueError."""
    program, *args = shlex.split(text)
    if _SHELL.search(re.sub(rf"{QUOTED}|://[^\s|>]+", "", text)):
        return shell(text)
    if "/" in program:
        return [str(HOME / program), *args]
    found = shutil.which(program, path=":".join(("/usr/local/sbin", "/usr/local/bin", *_PROGRAMS)))
    return [found or f"/usr/bin/{program}", *args]


def read(reading: Reading, node: Node, line: Line, text: str, user: Sequence[str]) -> Script:
    try:
        words = words_of(text)
    except ValueError:
        reading.wrong(line, "an empty command, or a quote that is not closed", "a command in double quotes")
        return Script(line, ["/bin/false"], (), [])
    if words == shell(text):
        reading.note(line, "this command has shell syntax, so hamgr runs it in a shell. keepalived 2 does not")
    elif not shlex.split(text)[0].startswith("/") and not os.path.exists(words[0]):
        reading.note(line, f"{words[0]} is a guess, because this machine lacks the program. Check the path")
    if _RUNS_A_FILE.fullmatch(Path(words[0]).name) and _RELATIVE.fullmatch("".join(words[1:2])):
        reading.mark(line, f"{words[1]} was not read. Write its whole path and import again")
    rows = [("the command", text)]
    for path in _files(words):
        file, content = _content(node, path)
        if file is None:
            copy = copy_of(path if path.is_relative_to(HOME) else HOME / path.name, node.root.line.file)
            advice = f"It must not stop keepalived. Check that, or copy it to {copy} and import again"
            reading.note(line, f"{path} could not be read. {advice}")
        elif content and str(path) == words[0] and not content.startswith("#!"):
            words = ["/bin/sh", *words]
        for number, row in enumerate(content.split("\n"), 1):
            if code := re.sub(rf"({QUOTED})|(?:^|\s)#.*", r"\1", row[:2000]).strip():
                place, before = rows[-1]
                if rows[1:] and before.endswith("\\") and len(before) < 2000:
                    rows[-1] = (place, before[:-1] + code)
                else:
                    rows.append((f"line {number} of {file}", code))
    return Script(line, words, _user(reading, node, user), rows)


def _files(words: list[str]) -> list[Path]:
    """The administrator's own scripts in a command, without the system's programs."""
    names = words[:1]
    if _RUNS_A_FILE.fullmatch(Path(words[0]).name):
        parts = re.split(r"[;&|]+", " ".join(words[1:]))
        names = [
            match[1] for part in parts if (match := re.match(r"\s*(?:(?:-\w+|\d+s?|\S*sh) +)*?(/[^\s'\"]+)", part))
        ]
        names += re.findall(r"(?<!\S)/\S+\.(?:sh|py|pl)\b", " ".join(words[1:]))
    paths = map(Path, dict.fromkeys(names))
    return [one for one in paths if one.suffix or str(one.parent) not in (*_PROGRAMS, "/etc/init.d")]


def _content(node: Node, path: Path) -> tuple[Path | None, str]:
    main = node.root.line.file
    beside = [] if main.absolute().parent == HOME else [main.parent / path.name]
    for file in (*([copy_of(path, main)] if path.is_relative_to(HOME) else ()), *beside, path):
        with suppress(OSError):
            if file.is_file():
                text = read_text(file)
                return file, "" if "\0" in text else text
    return None, ""


def _user(reading: Reading, node: Node, own: Sequence[str]) -> Sequence[str]:
    default: Entry | None = node.settings.one("script_user")
    user = own or (default.args if default else ()) or reading.script_user.split()
    if not user:
        text = f"scripts without a user run as root. If the nodes have the user {DEFAULT_USER}, add --script-user"
        reading.note(node.root.line, f"{text} {DEFAULT_USER}")
    return () if set(user[:2]) <= {"root"} else user[:2]
