"""A table's new description reaches its partitions."""

from __future__ import annotations

from stator_core.model.tables.table import to_json
from stator_core.requests.tables import create_table
from support import virtual_hosts
from support.small_cluster import SmallCluster
from support.table_bodies import index


def test_a_table_is_changed_by_a_supervisor_that_did_not_make_it() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.begin_supervisor_anew()
            await cluster.execute(
                "UpdateTable",
                TableName="Music",
                AttributeDefinitions=[{"AttributeName": "pk", "AttributeType": "S"}],
                GlobalSecondaryIndexUpdates=[{"Create": index("by-pk", "pk")}],
            )
            await cluster.active()
            await cluster.begin_supervisor_anew()
            stream = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
            await cluster.execute("UpdateTable", TableName="Music", StreamSpecification=stream)
            await cluster.active()

    virtual_hosts.run(run())


def test_a_description_has_not_arrived_while_a_partition_of_an_index_has_no_leader(monkeypatch):
    async def run():
        async with SmallCluster() as cluster:
            await cluster.create_table(GlobalSecondaryIndexes=[index("by-pk", "pk")])
            table, descriptions = cluster.catalog.tables["Music"], cluster.supervisor.descriptions
            assert await descriptions.describe(table)

            def leaders_of(identifier, known=cluster.view.leaders_of):
                return known(identifier) if identifier == table.identifier else []

            monkeypatch.setattr(cluster.view, "leaders_of", leaders_of)
            assert not await descriptions.describe(table)

            cluster.catalog.save(table.changed(global_indexes=()))
            assert await descriptions.describe(table)

    virtual_hosts.run(run())


def test_a_description_compares_as_a_report_carries_it() -> None:
    request = create_table.parse(
        {
            "TableName": "Music",
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            "BillingMode": "PAY_PER_REQUEST",
            "Tags": [{"Key": "k", "Value": "v"}],
        }
    )
    table = request.table(iter(range(1, 9)), "id", 1.5, "us-east-1", "1" * 12)

    assert to_json(table)["tags"] == [["k", "v"]]
