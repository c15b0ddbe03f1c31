"""Only reads that still wait are hedged, and no more than were saved up."""

import asyncio

from stator_node.engine.cluster_client.hedges import Hedges
from support.engine.scripted_links import LoopClock
from support.virtual_hosts import in_virtual_time


class Call:
    is_hedged = False

    def hedge(self, _now):
        self.is_hedged = True
        return True


@in_virtual_time
async def test_the_oldest_waiting_reads_get_the_saved_hedges():
    clock, calls = LoopClock(), [Call() for _ in range(4)]
    hedges = Hedges(clock, asyncio.get_running_loop(), 0.05, saved_max=2)
    for call in calls:
        hedges.watch(call, clock.monotonic())
    hedges.forget(calls[0])

    await asyncio.sleep(0.1)

    assert [call.is_hedged for call in calls] == [False, True, True, False]
