"""A batch that cannot be read stores nothing."""

import pytest

from stator_core.errors import ValidationException
from stator_core.features.global_tables import batches
from stator_core.model.keys import keys
from stator_node.features.global_tables.links.protocol import packed
from stator_node.features.global_tables.replication.receiver import UNPACKED_BYTES_MAX
from support.global_tables.replicating import between_two
from support.one_node import key


@between_two
async def test_rubbish_for_a_batch_stores_nothing(west, east):
    head = batches.Head("Music", "west", west.table.table_id, east.table.table_id)
    stored = keys.item_key(west.table, key())
    items = b"[", b"[]", b"7", b'{"pk":{"S":"a"}}', b'{"pk":{"S":"b"},"sk":{"S":"1"}}'
    writes = [batches.write_of(stored, (1, 1), each) for each in items]
    writes.append(batches.write_of(stored[:13], (1, 1), b""))
    bodies = [packed(batches.encode(head, [each])) for each in writes]
    for body in (b"plain", packed(bytes(UNPACKED_BYTES_MAX + 1)), *bodies):
        with pytest.raises(ValidationException):
            await east.plane.arrivals.take("west", body)
    with pytest.raises(ValidationException, match="another Region"):
        await east.plane.arrivals.take("north", packed(batches.encode(head, [])))
    assert (east.held(), east.tombstones()) == ({}, 0)
