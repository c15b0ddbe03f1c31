"""A burst of table changes reaches the supervisor a few at a time."""

import asyncio

from stator_core.errors import ServiceUnavailable
from stator_node.engine.routing.change_queue import CHANGES_AT_ONCE
from stator_node.engine.routing.own_tables import waiting_for_store
from stator_node.engine.routing.remote_tables import COMING_SECONDS_MAX
from stator_node.engine.system_partition.client import StoreAway
from stator_node.pending import Tasks, failed
from support.virtual_hosts import in_virtual_time


def burst(create):
    operation = waiting_for_store({"CreateTable": create})["CreateTable"]
    return asyncio.gather(*((operation({}, None)) for _ in range(200)), return_exceptions=True)


@in_virtual_time
async def test_changes_that_have_queued_long_still_wait_out_an_election():
    tasks, begun, now = Tasks(), [], asyncio.get_running_loop().time
    start = now()

    def create(*_):
        if 7.5 < now() - start < 9.5:
            return failed(StoreAway("an election"))
        begun.append(now() - start)
        return tasks.start(asyncio.sleep(1, b"{}"))

    assert set(await burst(create)) == {b"{}"}
    assert sum(each < 0.5 for each in begun) == CHANGES_AT_ONCE


@in_virtual_time
async def test_the_whole_queue_is_refused_as_soon_as_one_change_would_be():
    async with asyncio.timeout(COMING_SECONDS_MAX + 1):
        answers = await burst(lambda *_: failed(StoreAway("it is away")))
    assert set(map(type, answers)) == {ServiceUnavailable}
