"""What the planner is told of the tables on record."""

from __future__ import annotations

from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.supervisor.specification import specified_tables
from support import virtual_hosts
from support.small_cluster import SmallCluster
from support.table_bodies import index


def test_a_table_and_its_index_stay_whole_until_they_know_that_they_are_deleted() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(GlobalSecondaryIndexes=[index("by-pk", "pk")])
            table = cluster.catalog.tables["Music"]
            cluster.catalog.save(table.changed(status="DELETING"))
            for leaving, status in (((), "ACTIVE"), ((table.identifier,), "DELETING")):
                told = specified_tables(
                    cluster.catalog, cluster.view, SupervisorRecord(leaving=set(leaving)), {}
                )
                statuses = {each.name: each.status for each in told}
                assert statuses == {
                    "stator:system": "ACTIVE",
                    "Music": status,
                    "Music/by-pk": status,
                }

    virtual_hosts.run(run())
