"""A base's slices are fetched one ahead, and a reader that stops leaves no fetch behind."""

import asyncio
from types import SimpleNamespace

from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive.objects import Slice
from stator_node.features.backups.archive.reading.state import State
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_a_reader_that_stops_cancels_the_fetch_of_the_next_slice():
    slices = [Slice(f"{at}", place_key(1, at), place_key(1, at + 1), 0, 0) for at in range(2)]
    unchanged = SimpleNamespace(between=lambda *_: ())
    state = State(lambda _: asyncio.sleep(1, b"stored"), slices, (0, 1), unchanged, unchanged)
    pieces = state.pieces(b"", lambda get: get())
    await anext(pieces)
    (fetch,) = asyncio.all_tasks() - {asyncio.current_task()}

    await pieces.aclose()
    await asyncio.sleep(0.1)

    assert fetch.cancelled()
