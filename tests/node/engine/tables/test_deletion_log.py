"""Nothing of a table is dropped without evidence, or without a line that gives the reason."""

import pytest

from stator_core.evidence import NoEvidence
from stator_core.model.evidence.purges import purge_requested
from support.one_node import Node
from support.table_bodies import attributes, create_body, index
from support.virtual_hosts import in_virtual_time

INDEXED = create_body(
    AttributeDefinitions=attributes(pk="S", a="S"), GlobalSecondaryIndexes=[index("by-a", "a")]
)


@in_virtual_time
async def test_each_step_is_logged_and_audited_once(caplog):
    caplog.set_level("INFO")
    node, events = Node(), []
    node.life.kept_seconds = lambda _: 60
    node.life.deletions.audit = lambda name, members: events.append((name, members["Evidence"]))
    await node.create(INDEXED)

    updates = [{"Delete": {"IndexName": "by-a"}}]
    await node.call("UpdateTable", TableName="Music", GlobalSecondaryIndexUpdates=updates)
    await node.rest()
    await node.call("DeleteTable", TableName="Music")
    await node.rest()
    (kept,) = node.catalog.kept()
    node.life.purge(kept, purge_requested(kept))

    assert events == [
        ("StatorIndexDropped", "IndexDeletionRequested"),
        ("StatorTableDropped", "DeletionRequested"),
        ("StatorTablePurged", "PurgeRequested"),
    ]
    assert f"TableDropped Music {kept.table_id}: a client asked" in caplog.text


@pytest.mark.parametrize("change", [{"status": "DELETING"}, {"global_indexes": ()}])
@in_virtual_time
async def test_saving_drops_nothing(change):
    node = Node()
    await node.create(INDEXED)
    table = node.catalog.tables["Music"]

    with pytest.raises(NoEvidence):
        node.life.save(table.changed(**change))

    assert node.catalog.tables["Music"] == table
