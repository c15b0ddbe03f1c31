"""Which way a snapshot takes, and the limit that holds for both."""

import asyncio

import pytest

from stator_core.engine.full_disk import Space
from stator_node.engine.cluster_client.operation_codes import OperationCode
from support.engine.rebuilding import FILE, ITEMS, content, run

BY_ITEMS = OperationCode.SNAPSHOT_CHUNK
WAYS = {"files": 0, "items": 1 << 20}


@pytest.mark.parametrize("why", ["it is small", "the sender's disk is full"])
def test_a_snapshot_goes_by_items(why):
    async def told(story):
        if why == "the sender's disk is full":
            story.leader.node.host.space = Space.EXHAUSTED
        await story.begin()
        await story.end()
        assert story.count(BY_ITEMS) and not story.count(FILE)

    run(told, snapshot_files_from_bytes=WAYS["items" if why == "it is small" else "files"])


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("limited", ["leader", "receiver"])
def test_either_side_keeps_to_its_limit(way, limited):
    async def told(story):
        size = sum(len(key) + len(value) for key, value in content(story.leader))
        getattr(story, limited).node.host.snapshot_resources.limit.bytes_per_second = size // 2
        began = asyncio.get_running_loop().time()
        await story.begin()
        await story.end()
        assert asyncio.get_running_loop().time() - began > 1.4

    run(told, snapshot_files_from_bytes=WAYS[way])


@pytest.mark.long
def test_the_log_stays_under_a_long_snapshot_by_items_and_is_shortened_afterwards():
    async def told(story):
        log = story.leader.partitions[1].log
        await story.begin(BY_ITEMS, 2)
        await asyncio.sleep(1.0)
        await story.put(*range(ITEMS))
        assert log.applied - log.first_index() >= ITEMS - 1
        story.go_on()
        await story.end()
        await asyncio.sleep(11)
        await story.put(*range(10))
        assert log.applied - log.first_index() < 15

    run(told, snapshot_files_from_bytes=WAYS["items"])


def test_a_partition_that_has_outgrown_its_estimate_goes_by_files():
    async def told(story):
        await story.put(*range(3), value="large" * 4_000)
        hosted, resources = story.leader.partitions[1], story.leader.node.host.snapshot_resources
        assert resources.size_of(hosted) < 50_000
        await story.begin()
        await story.end()
        assert story.count(FILE) and not story.count(BY_ITEMS)

    run(told, snapshot_files_from_bytes=50_000, snapshot_chunk_bytes=50_000)


def test_writes_count_as_clients_at_a_follower_and_a_snapshot_does_not():
    async def told(story):
        served = story.receiver.node.host.served
        await story.begin(FILE)
        before = served()
        await story.put(*range(10))
        story.go_on()
        await story.end()
        assert served() == before
        await story.put(*range(3))
        await story.end()
        assert served() == before + 3

    run(told)
