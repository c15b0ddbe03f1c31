"""The loop's lag is sampled while the loop works and somebody reads it."""

from __future__ import annotations

import asyncio

import pytest

from stator_node.telemetry.loop_lag import SAMPLE_SECONDS, LoopLag
from support.virtual_time import run


def read(lag: LoopLag) -> tuple[int, float]:
    ((_, buckets),) = lag.family().samples
    return sum(buckets.counts), buckets.total


def test_a_busy_loop_is_sampled_all_the_time_and_a_stall_shows():
    async def main():
        loop = asyncio.get_running_loop()
        lag = LoopLag(worked=loop.time)
        assert read(lag) == (0, 0)
        await asyncio.sleep(10.5 * SAMPLE_SECONDS)
        loop.jumping.now += 0.5 * SAMPLE_SECONDS + 0.3
        await asyncio.sleep(0.01)
        assert read(lag) == (11, pytest.approx(0.3))

    run(main())


def test_an_idle_loop_is_woken_once_for_each_reading():
    async def main():
        lag = LoopLag(worked=float)
        await asyncio.sleep(60)
        for readings in range(3):
            assert read(lag)[0] == read(lag)[0] == readings
            await asyncio.sleep(60)

    run(main())
