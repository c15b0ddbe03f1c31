"""A table's new description reaches its partitions."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.model.tables.table import to_json
from stator_core.requests.tables import create_table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from support import virtual_hosts
from support.engine.lost_leaders import deny_reads, lose_leader
from support.small_cluster import QuietCluster, SmallCluster
from support.table_bodies import index, new_index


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


STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}


async def set_time_to_live(cluster, is_on):
    wanted = {"Enabled": is_on, "AttributeName": "ends"}
    await cluster.execute("UpdateTimeToLive", TableName="Music", TimeToLiveSpecification=wanted)


@pytest.mark.parametrize("update", [STREAM, new_index("by-pk", "pk")], ids=["stream", "index"])
@virtual_hosts.in_virtual_time
async def test_an_update_that_waits_for_a_leader_holds_back_no_later_change(update):
    async with QuietCluster() as cluster:
        await cluster.create_table()
        await set_time_to_live(cluster, True)
        await cluster.split_in_two(child_id=20)
        heal = await lose_leader(cluster, 20)
        await cluster.execute("UpdateTable", TableName="Music", **update)
        await asyncio.sleep(2)

        arn = await deny_reads(cluster)
        await cluster.execute("TagResource", ResourceArn=arn, Tags=[{"Key": "k", "Value": "v"}])
        await set_time_to_live(cluster, False)
        await asyncio.sleep(1)

        for table in (cluster.view.tables["Music"], cluster.leader().partitions[1].state.table):
            assert (len(table.policies), table.tags, table.expires_by) == (1, (("k", "v"),), None)
        assert cluster.catalog.tables["Music"].status == "UPDATING"
        heal()
        await cluster.active()
        assert cluster.leader(20).partitions[20].state.table == cluster.catalog.tables["Music"]


@virtual_hosts.in_virtual_time
async def test_a_leader_that_does_not_answer_holds_back_no_other_partitions_description():
    async with QuietCluster() as cluster:
        await cluster.create_table()
        await cluster.split_in_two()
        if cluster.leader(2) is cluster.leader(1):
            cluster.leader(2).partitions[2].hand_over(lambda _: True)
        await asyncio.sleep(1)
        cluster.leader(1).node.requests._handlers[OperationCode.DESCRIBE] = lambda _: None

        await deny_reads(cluster)
        await asyncio.sleep(1)

        assert cluster.view.with_policies == {"Music"}
