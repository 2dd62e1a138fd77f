"""The parts of the daemon start as they are listed, and close stage by stage."""

from __future__ import annotations

import subprocess
import sys

import pytest

from hamgr.daemon.parts import Part, Parts, Stage


def part(done: list[str], name: str, stage: Stage) -> Part:
    async def close() -> None:
        done.append(f"-{name}")

    return Part(lambda: done.append(f"+{name}"), close, stage)


async def test_parts_close_by_stage_and_backwards_within_one() -> None:
    done, parts = list[str](), Parts()
    await parts.start([part(done, "disk", Stage.BASE), part(done, "links", Stage.BASE), part(done, "host", Stage.NODE)])
    await parts.start([None, part(done, "admin", Stage.OPERATORS)])
    await parts.close()
    assert done == ["+disk", "+links", "+host", "+admin", "-host", "-admin", "-links", "-disk"]


async def test_after_a_failed_start_nothing_more_starts_and_all_close() -> None:
    def fail() -> None:
        raise OSError("the port is taken")

    done, parts = list[str](), Parts()
    with pytest.raises(OSError, match="taken"):
        await parts.start([part(done, "disk", Stage.BASE), Part(fail), part(done, "host", Stage.NODE)])
    await parts.close()
    assert done == ["+disk", "-host", "-disk"]


@pytest.mark.parametrize(
    ("module", "slow"),
    [("hamgr.daemon", {"asyncio"}), ("hamgr.daemon.command_line", {"hamgr.daemon.late", "grpc", "pyroute2"})],
)
def test_the_start_does_not_wait_for_slow_imports(module: str, slow: set[str]) -> None:
    loaded = subprocess.check_output([sys.executable, "-c", f"import sys, {module}; print(*sys.modules)"], text=True)
    assert not slow & set(loaded.split())


async def test_a_part_that_fails_to_close_does_not_keep_the_others_open(caplog) -> None:
    closed, parts = [], Parts()
    await parts.start([Part(None, lambda: closed.append("disk"), Stage.BASE), Part(None, lambda: 1 / 0)])
    await parts.close()
    assert (closed, "ZeroDivisionError" in caplog.text) == (["disk"], True)
