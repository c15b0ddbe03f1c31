"""What the planner is told of the tables on record."""

from __future__ import annotations

import pytest

from stator_core.model.tables.deleted import table_purged
from support.deleted_tables.kept_tables import deleting, kept
from support.small_cluster import SmallCluster
from support.table_bodies import index
from support.virtual_hosts import in_virtual_time


@pytest.mark.parametrize(
    "step, staying, going",
    [
        (deleting, {1, 2}, set()),
        (kept, {1, 2}, set()),
        (lambda it: table_purged(kept(it)), {1}, {2}),
    ],
    ids=["deleting", "kept", "collected"],
)
@in_virtual_time
async def test_a_table_and_its_index_stay_whole_until_it_is_collected(step, staying, going):
    async with SmallCluster() as cluster:
        await cluster.create_table(GlobalSecondaryIndexes=[index("by-pk", "pk")])
        catalog, table = cluster.catalog, step(cluster.catalog.tables["Music"])
        (catalog.save if table.status == "DELETING" else catalog.save_deleted)(table)

        told = cluster.supervisor.specification()

        assert {it.identifier for it in told.tables if it.status == "ACTIVE"} == {0, *staying}
        assert told.deleted_tables == going
