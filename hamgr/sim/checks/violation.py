"""What a check raises."""


class Violation(Exception):
    """An invariant does not hold. name: which one, in a word."""

    def __init__(self, name: str, text: str) -> None:
        super().__init__(text)
        self.name = name
