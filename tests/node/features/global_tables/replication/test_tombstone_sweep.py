"""Tombstones that no Region needs are deleted for good."""

from stator_core.model.formats.transaction_format import tombstone_write
from stator_core.model.keys.keys import item_key
from stator_node.features.global_tables.replication import tombstone_sweep
from support.global_tables.replicating import between_two, settled
from support.one_node import key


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


@between_two
async def test_an_expiry_without_a_time_counts_from_when_it_is_found(west, east):
    source = west.node.streams.source(west.table.identifier)
    west.node.store.write([tombstone_write(item_key(west.table, key("a")), (1, 0))], sync=True)
    await west.write("b", "moves the clock")
    for forgets_before, kept in ((2, 1), (3, 1), (2**62, 0)):
        west.link(forgets_before=forgets_before)
        await tombstone_sweep.sweep(source)
        assert west.tombstones() == kept
