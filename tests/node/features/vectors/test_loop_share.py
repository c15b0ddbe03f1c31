"""Background work has slices of the loop that grow with what others take."""

from __future__ import annotations

import asyncio

import pytest

from stator_node.features.vectors.loop_share import SLICE_STEPS_MAX, LoopShare

STEP = 0.000_03


def steps_beside(others_seconds, step_seconds=STEP):
    """In the slice after a turn in which others took so long."""
    now = 0.0

    def others():
        nonlocal now
        now += others_seconds

    async def main():
        nonlocal now
        share = LoopShare(lambda: now)
        asyncio.get_running_loop().call_soon(others)
        await share.next_slice()
        for steps in range(1, 1_000):
            now += step_seconds
            if share.is_used_up():
                return steps
        return None

    return asyncio.run(main())


@pytest.mark.parametrize("others, steps", [(0, 2), (0.001, 9), (0.004, 34)])
def test_a_slice_is_a_quarter_of_the_turn_before(others, steps):
    assert steps_beside(others) == steps


def test_a_stall_gives_no_long_slice():
    assert steps_beside(5.0, step_seconds=0.000_3) == 7


def test_a_slice_ends_although_the_clock_stands_still():
    assert steps_beside(0, step_seconds=0) == SLICE_STEPS_MAX
