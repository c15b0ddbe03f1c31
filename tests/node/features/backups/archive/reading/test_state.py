"""A base's slices are fetched one ahead, and a reader that stops leaves no fetch behind."""

import asyncio
import itertools
from types import SimpleNamespace

import pytest

from stator_core.engine.ingestion import item_batches
from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.objects import Slice
from stator_core.model.formats.change_format import Change
from stator_node.features.backups.archive.reading import state as state_module
from stator_node.features.backups.archive.reading.changed_items import ChangedItems
from stator_node.features.backups.archive.reading.state import (
    BATCH_BYTES,
    BATCH_ITEMS,
    State,
    share_bounds,
)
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


def changed_state(count, item=b"{}"):
    """Return a share of two empty slices with so many new items, and those items."""
    slices = [Slice(f"{at}", *share_bounds(1, at, 8), 0, 10) for at in range(8)]
    items = [(slices[2].start + bytes([number]), item, 0) for number in range(count)]
    done = ChangedItems(None)
    done.note(Change(1, 0, key, b"", item) for key, _, _ in items)

    async def get(name):
        return objects.encode_slice(name, [])

    return State(get, slices, (1, 4), done, ChangedItems(None)), items


@pytest.mark.parametrize(
    "size, lengths",
    [(2, [BATCH_ITEMS, 1]), (BATCH_BYTES // 2, [2, 2, 1]), (BATCH_BYTES - 1, [2, 2])],
)
@in_virtual_time
async def test_items_come_once_from_the_start_on_in_small_batches(size, lengths):
    state, items = changed_state(1 + sum(lengths), bytes(size))
    batches = [each async for each in state.items(items[1][0])]
    assert (list(map(len, batches)), list(itertools.chain(*batches))) == (lengths, items[1:])


@in_virtual_time
async def test_pieces_tile_the_share_and_each_has_the_changes_of_its_keys(monkeypatch):
    state, items = changed_state(5, bytes(BATCH_BYTES))
    batches = tuple(item_batches.encode([each]) for each in items)
    monkeypatch.setattr(state_module, "CHANGES_BYTES", 2 * len(batches[0]))
    pieces = [each async for each in state.pieces(b"", lambda get: get())]

    borders = [state.start, items[1][0] + b"\0", items[3][0] + b"\0", *share_bounds(1, 3, 8)]
    assert [each[:2] for each in pieces] == list(itertools.pairwise(borders))
    assert [each.batches for each in pieces] == [batches[:2], batches[2:4], batches[4:], ()]
    assert [each async for each in state.pieces(borders[3], lambda get: get())] == pieces[3:]
    assert state.base_bytes == 20
