"""Portions of any size give each entry of a new index once."""

import orjson
import pytest

from stator_core.engine.ingestion import item_batches
from stator_core.model.keys import keys
from stator_core.model.tables.table import to_json
from stator_node.engine.feeds.index_reading import STEP_ITEMS, read_entries
from stator_node.memory import MemoryItemStore
from support.backups.file_rows import TABLE, boat

INDEXED = [boat(f"{number:03}", number) for number in range(2 * STEP_ITEMS)]


def result_of(steps):
    try:
        while True:
            next(steps)
    except StopIteration as end:
        return end.value


@pytest.mark.parametrize(
    "bytes_max, counts", [(1, [STEP_ITEMS, STEP_ITEMS, 1, 0]), (1 << 20, [2 * STEP_ITEMS + 1])]
)
def test_each_portion_goes_on_behind_the_last_and_stays_in_its_table(bytes_max, counts):
    store, entries = MemoryItemStore(), []
    items = [(keys.item_key(TABLE, it), orjson.dumps(it), 0) for it in (*INDEXED, boat("no berth"))]
    for identifier in (TABLE.identifier, TABLE.identifier + 1):
        store.write(item_batches.plain_writes(identifier, items, 1), sync=True)
    ((start, end),) = keys.scan_bounds(TABLE, None, 0, 1)

    for count in counts:
        read = result_of(read_entries(to_json(TABLE), "by-berth", (start, end), bytes_max, store))
        assert read.items == count
        entries += item_batches.decode(0, b"".join([item_batches.VERSION, *read.buckets]))
        start = read.following

    assert start is None
    assert [*map(orjson.loads, sorted(entry for _, entry, _ in entries))] == INDEXED
