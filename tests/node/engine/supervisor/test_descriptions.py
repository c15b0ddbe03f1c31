"""A table's new description reaches its partitions."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.model.tables.revisions import in_force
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
            assert descriptions.is_acknowledged(table)

            def leaders_of(identifier, known=cluster.view.leaders_of):
                return known(identifier) if identifier == table.identifier else []

            monkeypatch.setattr(cluster.view, "leaders_of", leaders_of)
            assert not descriptions.is_acknowledged(table)

            cluster.catalog.save(table.changed(global_indexes=()))
            assert descriptions.is_acknowledged(table)

    virtual_hosts.run(run())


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
        hosted = cluster.leader(20).partitions[20]
        await cluster.until(lambda: hosted.state.table == cluster.catalog.tables["Music"])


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


@virtual_hosts.in_virtual_time
async def test_partitions_hold_only_what_the_catalog_has_recorded():
    records, held = {}, []

    async def watch():
        while True:
            states = (it.state for pod in cluster.pods for it in pod.partitions.values())
            tables = (it.table for it in states if it and it.table.name == "Music")
            held.extend((table, records.get(table.revision)) for table in tables)
            await asyncio.sleep(0.005)

    def note_records():
        records.update({it.revision: in_force(it) for it in cluster.catalog.tables.values()})

    async with QuietCluster() as cluster:
        cluster.catalog.on_changed = note_records
        watching = asyncio.create_task(watch())
        await cluster.create_table()
        for update in (STREAM, new_index("by-pk", "pk")):
            await cluster.execute("UpdateTable", TableName="Music", **update)
            await cluster.active()
        watching.cancel()

    assert all(table == record for table, record in held)
    assert {table.is_provisional for table, _ in held if table.indexes} == {False, True}
