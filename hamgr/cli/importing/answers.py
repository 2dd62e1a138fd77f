"""Answers a question of the import from an option or at the terminal, or leaves it open."""

from __future__ import annotations

import argparse
import re

from hamgr.cli.importing import options
from hamgr.cli.setup.dialogue import Dialogue
from hamgr.config.keepalived.reading import Question

LATER = "later"


class Answers:
    def __init__(self, args: argparse.Namespace) -> None:
        self.dialogue = Dialogue(args.yes, {})
        self._given = options.answers(args)
        self._used: set[tuple[str, str]] = set()

    def given(self, option: str, subject: str = "", sign: str = "=") -> list[str]:
        """The option's values for all subjects, then those for this one."""
        words = self._given.get(option, [])
        general = [word for word in words if not subject or not re.match(rf"[\w.-]+{sign}", word)]
        own = [word for word in words if subject and word.startswith(subject + sign)]
        self._used |= {(option, word) for word in general + own}
        return general + [word.removeprefix(subject + sign) for word in own]

    def ask(self, question: Question, default: str = LATER) -> str:
        """ "" leaves the question open. Raises WrongUsage."""
        given = next(reversed(self.given(question.option, question.subject)), None)
        answer = self.dialogue.ask(
            question.text, question.option, given, default, lambda word: "" if word == LATER else question.check(word)
        )
        return "" if answer == LATER else answer

    def option(self, question: Question) -> str:
        """For a question that is too rare to ask at the terminal."""
        return self.ask(question) if self.given(question.option, question.subject) else ""

    def unused(self) -> list[str]:
        return [name for name, words in self._given.items() if any((name, word) not in self._used for word in words)]
