"""Where the chunks and the run of a copy end."""

import pytest

from stator_core.model.formats import item_format
from stator_core.model.formats.transaction_format import tombstone_write
from stator_node.features.global_tables.replication.copy_reading import Sizes, first_run
from stator_node.memory import MemoryItemStore

ITEM_BYTES = 1 + len(item_format.encode(b"a", b"{}", 1, 1))


def store_of(items, tombstones=b""):
    store = MemoryItemStore()
    writes = [("items", key, item_format.encode(key, b"{}", 1, 1)) for key in items.split()]
    store.write(writes + [tombstone_write(key, (1, 0)) for key in tombstones.split()], sync=False)
    return store


def run_of(store):
    """Read the keys [b, y), with at most two items in a chunk and four in the run."""
    steps = first_run(b"b", b"y", Sizes(2 * ITEM_BYTES, 4 * ITEM_BYTES, tombstones=2), store)
    try:
        while True:
            next(steps)
    except StopIteration as end:
        return end.value


@pytest.mark.parametrize(
    "items, tombstones, chunks, copied_tombstones",
    [
        (b"a y", b"a z", b"b-y", b""),
        (b"c d e f", b"", b"b-e e-y", b""),
        (b"c d e f h", b"g", b"b-e e-g", b""),
        (b"d f", b"c e g", b"b-f", b"c e"),
        (b"c", b"c d", b"b-y", b"d"),  # The item counts where a key has both.
    ],
)
def test_chunks_leave_no_gap_up_to_the_first_unread_key(
    items, tombstones, chunks, copied_tombstones
):
    run = run_of(store_of(items, tombstones))

    assert [each.start + b"-" + each.end for each in run.chunks] == chunks.split()
    assert [each.item_key for each in run.tombstones] == copied_tombstones.split()


def test_a_damaged_item_is_not_sent():
    store = store_of(b"c")
    store.write([("items", b"c", store.get(b"c")[:-1])], sync=False)

    with pytest.raises(item_format.Damaged):
        run_of(store)
