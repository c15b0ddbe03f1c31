"""Tombstones that no Region needs are deleted for good."""

from stator_node.features.global_tables.replication import tombstone_sweep
from support.global_tables.replicating import between_two, settled


@between_two
async def test_a_forgotten_tombstone_does_not_come_back(west, east):
    await west.write("old", None)
    link = west.node.commit.stamps.last + 1
    await west.write("new", None)
    await settled(west, east)
    west.link(forgets_before=link)
    await tombstone_sweep.sweep(west.node.streams.source(west.table.identifier))
    east.link(round=1)
    await settled(west, east)
    assert (west.tombstones(), east.tombstones()) == (1, 2)
