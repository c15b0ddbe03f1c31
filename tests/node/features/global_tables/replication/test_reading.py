"""What a stored item or tombstone becomes for another Region."""

import pytest

from stator_core.model.formats import item_format
from stator_core.model.formats.transaction_format import tombstone_write
from stator_node.features.global_tables.replication.copy_reading import Tombstone
from stator_node.features.global_tables.replication.reading import held_write

KEY, VERSION = b"\0\0\0\7key", (1_000, 3)
ITEM, DELETION = item_format.encode(KEY, b"{}", 1, *VERSION), tombstone_write(KEY, VERSION)[2]


@pytest.mark.parametrize("entry, item", [((KEY, ITEM), b"{}"), (Tombstone(KEY, DELETION), b"")])
def test_it_keeps_the_version_of_its_writer_and_counts_as_no_conflict(entry, item):
    write = held_write(entry)

    assert (write.key, write.item) == (b"key", item)
    assert write.version == write.replaced == VERSION


@pytest.mark.parametrize("entry", [(KEY, ITEM + b" "), Tombstone(KEY + b"2", DELETION)])
def test_damage_does_not_spread_to_another_region(entry):
    with pytest.raises(item_format.Damaged):
        held_write(entry)
