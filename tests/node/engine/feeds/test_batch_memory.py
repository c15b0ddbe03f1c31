"""The batches of many consumers share one budget, and none of them waits for it."""

import asyncio

from stator_node.engine.feeds.batch_memory import PROCESS_BYTES_MAX
from stator_node.engine.feeds.consumer import BatchConsumer
from support.engine.led_feed import LedFeed
from support.virtual_hosts import in_virtual_time

CHANGE = bytes(200_000)


class Stuck(BatchConsumer):
    """Its target never answers."""

    async def take_changes(self, changes):
        self.taken = len([key async for key, _ in changes])
        await asyncio.Event().wait()

    take_items = take_changes


async def batches_of(count):
    source = LedFeed()
    source.write(*range(1, 11), value=CHANGE)
    consumers = [Stuck(source, source.cursors["c"]) for _ in range(count)]
    tasks = [asyncio.create_task(each.run()) for each in consumers]
    await asyncio.sleep(10)
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)
    return [each.taken for each in consumers]


@in_virtual_time
async def test_batches_end_early_only_while_the_budget_is_used_up():
    batches = await batches_of(100)
    assert min(batches) >= 1
    assert sum(batches) <= PROCESS_BYTES_MAX // len(CHANGE) + 100
    assert await batches_of(2) == [10, 10]
