"""Entries between two folders of which one is encrypted."""

import asyncio
from functools import partial

import pytest

from stator_core.engine.scheduling import Clients, WorkClass
from stator_node.engine.storage.staged_files.entry_files import EntryFileWriter, table_file_of
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.interfaces import StorageFailed
from stator_node.memory import MemoryItemStore

KEY = bytes(range(32))
BLOCKS = [[(b"a", b"confidential"), (b"b", b"")], [(b"c", b"v")]]
LAST_BLOCK_BYTES = 4 + 12 + 2 + 16


async def carried(change):
    walker = Walker(MemoryItemStore())
    place = await walker.staging.new_place(1)
    writer = EntryFileWriter(place, "1", "items", KEY)
    for entries in BLOCKS:
        writer.add(entries)
    file, content = writer.finish(), place.open("1", "rb").read()
    assert len(content) == file.size_bytes and b"confidential" not in content
    place.open("1", "wb").write(change(content))
    portion = partial(table_file_of, place, file, KEY, "2")
    made = await walker.compute(portion, 0, WorkClass.REPAIR, Clients(float))
    await walker.staging.ingest(place, made)
    return [*walker.store.cursor("items", b"", b"z")]


def test_it_shows_nothing_and_becomes_a_table_file():
    assert asyncio.run(carried(bytes)) == [*BLOCKS[0], *BLOCKS[1]]


@pytest.mark.parametrize(
    "change, said",
    [
        (lambda it: b"\2" + it[1:], "unknown version"),
        (lambda it: it[:9] + bytes([it[9] ^ 1]) + it[10:], "block 0"),
        (lambda it: it[:1] + it[-LAST_BLOCK_BYTES:], "block 0"),
        (lambda it: it[:-1], "block 1"),
        (lambda it: it[:-LAST_BLOCK_BYTES], "lost its end"),
    ],
)
def test_one_that_is_not_as_it_was_written_is_refused(change, said):
    with pytest.raises(StorageFailed, match=said):
        asyncio.run(carried(change))
