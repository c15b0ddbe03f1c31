"""A file's way from one pod to another."""

import asyncio

import pytest

from stator_node.engine.replicas.file_transport import CHUNKS_UNDER_WAY, TransferFailed
from support.engine.rebuilding import CHUNK, run

CONTENT = bytes(range(256)) * 10


async def offered_and_fetch(story):
    holder, other = story.leader.node, story.receiver.node
    there, here = [await each.walker.staging.new_place(1) for each in (holder, other)]
    there.open("file", "wb").write(CONTENT)
    offered = holder.host.snapshot_resources.files.offer(there, "file", len(CONTENT))

    async def fetch():
        await other.host.snapshot_resources.files.fetch(story.leader.node_id, offered, here, "copy")
        return here.open("copy", "rb").read()

    return offered, fetch


def test_a_few_chunks_are_under_way_and_are_written_in_order():
    async def told(story):
        _, fetch = await offered_and_fetch(story)
        story._stop_at = CHUNK, 1
        fetching = asyncio.create_task(fetch())
        await asyncio.sleep(0.5)
        assert story.count(CHUNK) == CHUNKS_UNDER_WAY
        story.go_on()
        assert await fetching == CONTENT

    run(told)


def test_a_file_that_is_withdrawn_or_always_cut_short_does_not_arrive():
    async def told(story):
        offered, fetch = await offered_and_fetch(story)
        story.change = lambda _, body: body[:-1]
        with pytest.raises(TransferFailed, match="damaged"):
            await fetch()
        story.leader.node.host.snapshot_resources.files.withdraw(offered)
        with pytest.raises(TransferFailed, match="no such file"):
            await fetch()

    run(told)
