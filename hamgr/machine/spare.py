"""What a machine at its limits still has for stops and fences: files and tasks that hamgrd holds, and lets go for them.

When no file can be opened and no process be made, nobody can be asked anything. That is `NotAsked`: no answer, and so
neither "failed" nor "stopped".
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import threading
import weakref
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import TypeVar

T = TypeVar("T")

FILES = 64
TASKS = 24
"""Threads, which the kernel counts as it counts processes (TasksMax=, `ulimit -u`)."""

AT_ONCE = 4
"""Operations that share them: a script takes some processes, and some pipes."""

SCRIPT = 6
"""Tasks that a script may need at the same time."""

SETTLES = 0.01
"""Seconds after which the kernel no longer counts a thread that has ended."""

_EXHAUSTED = (errno.EMFILE, errno.ENFILE, errno.ENOMEM)
_NO_THREAD = "can't start new thread"


class NotAsked(Exception):
    """The machine lacks what it takes to ask; the text says what."""


def lack(error: BaseException | None) -> str:
    """What the machine has too little of, if that is behind an error; "" if not."""
    while error is not None:
        if isinstance(error, NotAsked):
            return str(error)
        if isinstance(error, OSError) and error.errno in _EXHAUSTED:
            return os.strerror(error.errno)
        if isinstance(error, RuntimeError) and _NO_THREAD in str(error):
            return "no thread can be made"
        error = error.__cause__
    return ""


def no_process(error: OSError) -> bool:
    """Whether a program was not started for want of a process, memory or a file, and not for what it is (fork(2))."""
    return error.errno in (errno.EAGAIN, *_EXHAUSTED)


class IfThere:
    """Around a look at something that may have gone. That nothing can be opened does not say that it has."""

    def __enter__(self) -> None:
        return

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _trace: object) -> bool:
        return isinstance(error, OSError) and not lack(error)


class _Tasks:
    """Threads that do nothing, until they are let go."""

    def __init__(self, count: int) -> None:
        self._over = threading.Event()
        self._threads: list[threading.Thread] = []
        with contextlib.suppress(RuntimeError):
            while len(self._threads) < count:
                thread = threading.Thread(target=self._over.wait, name="hamgr-spare", daemon=True)
                thread.start()
                self._threads.append(thread)

    def __len__(self) -> int:
        return len(self._threads)

    def end(self) -> None:
        self._over.set()
        for thread in self._threads:
            thread.join()


class Spare:
    """Of one process. Nothing is held before `hold`: commands have no need of it."""

    def __init__(self) -> None:
        self._wanted = False
        self._files: list[int] = []
        self._tasks = _Tasks(0)
        self._users = 0
        self._turns: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, asyncio.Semaphore] = (
            weakref.WeakKeyDictionary()
        )

    def hold(self) -> None:
        """Take as much as there is, now and after each use."""
        self._wanted = True
        with contextlib.suppress(OSError):
            while len(self._files) < FILES:
                self._files.append(os.open(os.devnull, os.O_RDONLY | os.O_CLOEXEC))
        if len(self._tasks) < TASKS:
            self._tasks.end()
            self._tasks = _Tasks(TASKS)

    def release(self) -> None:
        """For good."""
        self._wanted = False
        self._let_go()

    def _let_go(self) -> None:
        while self._files:
            os.close(self._files.pop())
        self._tasks.end()
        self._tasks = _Tasks(0)

    @contextlib.asynccontextmanager
    async def lent(self) -> AsyncIterator[None]:
        """For one operation that could not be asked without."""
        async with self._turns.setdefault(asyncio.get_running_loop(), asyncio.Semaphore(AT_ONCE)):
            self._users += 1
            try:
                self._let_go()
                await asyncio.sleep(SETTLES)
                yield
            finally:
                self._users -= 1
                if self._wanted and not self._users:
                    self.hold()


spare = Spare()


async def insist(ask: Callable[[], Awaitable[T]]) -> T:
    """Ask as always, and then with what is spare. Raises NotAsked if that is not enough either."""
    try:
        return await ask()
    except NotAsked:
        async with spare.lent():
            return await ask()


def room_for_a_script() -> bool:
    """Whether as many processes can be made now as a script may need."""
    tried = _Tasks(SCRIPT)
    tried.end()
    return len(tried) == SCRIPT
