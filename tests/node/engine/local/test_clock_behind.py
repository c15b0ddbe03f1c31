"""One process says when its clock is behind its stamps."""

from __future__ import annotations

import asyncio

from stator_core.clock import HybridClock
from stator_node.engine.local import clock_behind
from stator_node.problems import Problems
from support.backups.archived_node import SetClock
from support.virtual_time import run


def test_a_clock_behind_its_stamps_is_a_problem_until_it_has_caught_up():
    async def story():
        clock, stamps, problems = SetClock(), HybridClock(), Problems()
        stamps.next(int(clock.now() * 1000))
        looking = asyncio.create_task(clock_behind.run(stamps, clock, problems))
        await asyncio.sleep(0.5)
        assert not list(problems)
        clock.ahead = -31
        await asyncio.sleep(1)
        assert "30.0 s behind the newest write" in next(iter(problems)).detail
        await asyncio.sleep(30)
        assert not list(problems)
        looking.cancel()

    run(story())
