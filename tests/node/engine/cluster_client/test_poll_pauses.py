"""A pause that ends a second late counts as a freeze, for the next two polls."""

import asyncio

import pytest

from stator_node.engine.cluster_client.poll_pauses import PollPauses
from stator_node.memory import ManualClock
from support.virtual_time import run


@pytest.mark.parametrize("seconds, is_freeze", [(0.25, False), (1.25, False), (1.3, True)])
def test_only_a_late_pause_is_a_freeze(seconds, is_freeze):
    clock = ManualClock()
    pauses = PollPauses(clock, 0.25)

    async def main():
        pausing = asyncio.create_task(pauses.pause())
        await asyncio.sleep(0)
        clock.advance(seconds)
        assert pauses.was_just_frozen() is is_freeze
        await pausing

    run(main())

    clock.advance(0.4)
    assert pauses.was_just_frozen() is is_freeze
    clock.advance(60)
    assert not pauses.was_just_frozen()
