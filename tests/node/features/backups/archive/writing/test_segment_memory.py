"""Segments of any sizes share a fixed number of bytes."""

import asyncio

import pytest

from stator_node.features.backups.archive.writing.segment_memory import SegmentMemory
from support.virtual_hosts import in_virtual_time


@pytest.mark.parametrize("mebibytes, at_once", [(0, 16), (4, 16), (9, 5), (16, 4)])
@in_virtual_time
async def test_all_get_their_turn_within_64_mebibytes_even_if_some_are_cancelled(
    mebibytes, at_once
):
    memory, held, counts = SegmentMemory(), [], []

    async def write():
        async with memory.reserved(mebibytes << 20) as room:
            held.append(room)
            counts.append(len(held))
            assert room >= mebibytes << 20 and sum(held) <= 64 << 20
            await asyncio.sleep(1)
            held.pop()

    writing = [asyncio.create_task(write()) for _ in range(60)]
    await asyncio.sleep(0.5)
    writing.pop(at_once).cancel()
    await asyncio.wait_for(asyncio.gather(*writing), 60)
    assert max(counts) == max(counts[-20:]) == at_once
