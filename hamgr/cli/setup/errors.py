"""Why setup ends early. Each text says what the administrator can do."""


class Failed(Exception):
    """Setup was refused, or a step failed."""


class WrongUsage(Failed):
    """An option is wrong or missing."""
