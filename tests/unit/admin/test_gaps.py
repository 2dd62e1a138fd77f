"""Long work waits for the heartbeat that it would delay."""

from __future__ import annotations

import asyncio

from hamgr.admin.gaps import Gaps


async def order_of(took: float, free: float) -> list[str]:
    order: list[str] = []
    gaps = Gaps(lambda: free, iter([0.0, took, 0.0, 0.0]).__next__)
    await gaps.run(list)
    timer = asyncio.get_running_loop().call_later(free, order.append, "heartbeat")
    await gaps.run(lambda: order.append("status"))
    timer.cancel()
    return order


async def test_work_that_does_not_fit_waits_for_the_heartbeat() -> None:
    assert await order_of(took=0.03, free=0.01) == ["heartbeat", "status"]


async def test_work_that_fits_runs_at_once() -> None:
    assert await order_of(took=0.03, free=5.0) == ["status"]
