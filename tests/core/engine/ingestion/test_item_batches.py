"""A batch of items on the wire, and in a table of another identifier."""

import pytest

from stator_core.engine.ingestion import item_batches
from stator_core.model.formats import item_format

ITEMS = [(b"\0\0\0\x07hashhashk", b'{"k":{"S":"k"}}', 2), (b"\0\0\0\x07hashhashl", b"{}", 400_000)]
GOLDEN = (
    b'\x01\0\0\0\x09\0\0\0\x0f\0\0\0\x02hashhashk{"k":{"S":"k"}}'
    b"\0\0\0\x09\0\0\0\x02\0\x06\x1a\x80hashhashl{}"
)


def test_golden_bytes():
    assert item_batches.encode(ITEMS) == GOLDEN
    assert item_batches.decode(7, GOLDEN) == ITEMS


@pytest.mark.parametrize("batch", [b"", b"\x02" + GOLDEN[1:], GOLDEN[:-1], GOLDEN + b"\0"])
def test_other_bytes_are_refused(batch):
    with pytest.raises(ValueError, match="a batch of items"):
        item_batches.decode(7, batch)


def test_items_are_stored_under_the_new_table_with_their_sizes():
    stored = [
        (key, item_format.read(key, it)) for _, key, it in item_batches.plain_writes(9, ITEMS, 55)
    ]

    assert stored == [(b"\0\0\0\x09" + key[4:], (item, size, 55, 0)) for key, item, size in ITEMS]


def test_a_size_that_is_not_known_is_reckoned():
    ((_, _, stored),) = item_batches.plain_writes(9, [(*ITEMS[0][:2], 0)], 55)

    assert item_format.size_of(stored) == 2
