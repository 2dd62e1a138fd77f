"""Gets each answer from an option, from the administrator at the terminal, or from its default."""

from __future__ import annotations

import getpass
import sys
import textwrap
from collections.abc import Callable

from hamgr.cli.setup.errors import WrongUsage
from hamgr.machine.text import plain

NONE = "none"
LONGEST_SHOWN = 60
"""Characters of an answer that is repeated or remembered. A longer one may be a token."""

Check = Callable[[str], str]
"""Returns what is allowed, or "" for a good answer."""


def say(text: str = "") -> None:
    """At once: a script reads the output while setup waits."""
    print(text, flush=True)


def paragraph(text: str) -> None:
    say("\n" + textwrap.fill(text, 79, break_on_hyphens=False))


def or_none(check: Check) -> Check:
    return lambda answer: f"{allowed}, or none" if answer != NONE and (allowed := check(answer)) else ""


class Dialogue:
    """earlier: question -> its last answer, which is the default now. New answers are added to it."""

    def __init__(self, yes: bool, earlier: dict[str, str]) -> None:
        self._yes = yes
        self._earlier = earlier
        self.interactive = not yes and sys.stdin.isatty()

    def explain(self, text: str) -> None:
        if self.interactive:
            paragraph(text)

    def ask(self, question: str, option: str, given: str | None, default: str = "", check: Check | None = None) -> str:
        """given: the value of the option. Raises WrongUsage."""
        if given or not self.interactive:
            if not (answer := given or default):
                raise WrongUsage(f"{option} is missing: {question}")
            if wrong := _fault(answer, check):
                raise WrongUsage(f"{option}: {wrong}")
            return answer
        default = self._earlier.get(question, default)
        while True:
            answer = _line(f"{question} [{default}]: " if default else f"{question}: ") or default
            answer = NONE if answer.lower() == NONE else answer
            if not (wrong := _fault(answer, check)):
                if len(answer) <= LONGEST_SHOWN:
                    self._earlier[question] = answer
                return answer
            say(f"  {wrong}")

    def password(self, question: str, option: str, default: str) -> str:
        if not self.interactive:
            raise WrongUsage(f"{option} is missing: {question}")
        while True:
            if answer := getpass.getpass(f"{question} [the same]: " if default else f"{question}: ") or default:
                return answer

    def agrees(self, question: str) -> bool:
        """A script agrees only by --yes. Raises WrongUsage."""
        if self._yes:
            return True
        if not self.interactive:
            raise WrongUsage(f"{question} There is no terminal to ask; add --yes to agree")
        while (answer := _line(f"{question} [Y/n]: ").lower()) not in ("", "y", "yes", "n", "no"):
            say("  Type y or n.")
        return not answer.startswith("n")


def _line(prompt: str) -> str:
    print(prompt, end="", flush=True)
    if not (line := sys.stdin.readline()):
        say()
        raise EOFError
    return plain(line).strip()


def _fault(answer: str, check: Check | None) -> str:
    if not answer:
        return "This question needs an answer."
    allowed = (check(answer) if check else "") if answer.isprintable() else "printable characters"
    may_be_secret = len(answer) > LONGEST_SHOWN or "=" in answer
    return allowed and f"found {'something else' if may_be_secret else repr(answer)}, allowed {allowed}"
