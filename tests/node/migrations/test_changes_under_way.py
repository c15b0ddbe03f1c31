"""Earlier releases sent a table's next status to its partitions before they recorded it."""

import asyncio

import pytest

from stator_core.model.tables import status
from stator_core.model.tables.table import to_json
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.migrations import catalog
from stator_node.migrations.table_descriptor import MIGRATED_REVISIONS
from support import virtual_hosts
from support.engine.lost_leaders import deny_reads
from support.one_node import item
from support.small_cluster import QuietCluster
from support.table_bodies import new_index

STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
CHANGES = {
    "stream": (STREAM, status.table_active),
    "index": (
        new_index("by-pk", "pk"),
        lambda it: status.index_active(status.index_backfilling(it, "by-pk"), "by-pk"),
    ),
}


@pytest.mark.parametrize("update, ahead", CHANGES.values(), ids=CHANGES)
@virtual_hosts.in_virtual_time
async def test_a_change_ends_though_a_partition_was_ahead_of_the_catalog(update, ahead):
    async with QuietCluster() as cluster:
        await cluster.create_table()
        await cluster.execute("PutItem", TableName="Music", Item=item())
        await cluster.split_in_two()
        await cluster.execute("UpdateTable", TableName="Music", **update)
        await cluster.tables.stop()
        copy = ahead(cluster.catalog.tables["Music"]).changed(revision=MIGRATED_REVISIONS - 1)
        await cluster.ask(
            cluster.leader(1).node_id, 1, OperationCode.DESCRIBE, {"table": to_json(copy)}
        )
        await asyncio.sleep(1)
        assert cluster.view.tables["Music"] == copy

        for operations in list(catalog.revisions(cluster.store)):
            cluster.store.write(operations, sync=True)
        await cluster.begin_supervisor_anew()
        await cluster.active()
        await deny_reads(cluster)
        await asyncio.sleep(1)

        record = cluster.catalog.tables["Music"]
        assert [cluster.leader(it).partitions[it].state.table for it in (1, 2)] == [record] * 2
        assert cluster.view.with_policies == {"Music"}
        for index in record.global_indexes:
            found = await cluster.execute("Scan", TableName="Music", IndexName=index.name)
            assert found["Count"] == 1
