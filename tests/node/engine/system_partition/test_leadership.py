"""A supervisor that leads on its own folder stops when it is told to, and not before."""

import asyncio

from stator_node.engine.system_partition.leadership import LOOK_SECONDS, Leadership
from stator_node.memory import MemoryItemStore
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_it_ends_within_one_look_of_its_reason():
    reasons = []
    leadership = Leadership(MemoryItemStore(), lambda: bool(reasons))
    leadership.start()
    await asyncio.sleep(1.1)
    assert not leadership.ended.is_set()

    reasons.append("the record can move")
    await asyncio.sleep(LOOK_SECONDS)

    assert leadership.ended.is_set()


@in_virtual_time
async def test_background_work_runs_until_the_stop():
    leadership = Leadership(MemoryItemStore())
    leadership.run(asyncio.sleep(60))
    await asyncio.sleep(1)
    (work,) = asyncio.all_tasks() - {asyncio.current_task()}
    await leadership.stop()
    await asyncio.sleep(1)
    assert work.done()
