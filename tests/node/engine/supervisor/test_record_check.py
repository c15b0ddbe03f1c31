"""A supervisor that starts on an old copy of its store harms no table."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from stator_core.engine.partitions import changes
from stator_core.engine.partitions import state as partition_state
from stator_core.errors import ResourceInUseException, ServiceUnavailable
from stator_node.engine.cluster import counters
from stator_node.engine.cluster.operation_codes import OperationCode
from stator_node.engine.storage_node.counter_requests import CounterRequests
from stator_node.engine.transport.frame_format import Status
from stator_node.features.backups.archive.record import ArchiveRecord
from support import virtual_hosts
from support.small_cluster import SmallCluster
from support.table_bodies import attributes, index

ITEM = {"pk": {"S": "ann"}, "x": {"S": "secret"}}


def in_a_cluster(story):
    def test():
        async def main():
            async with SmallCluster() as cluster:
                await story(cluster)

        virtual_hosts.run(main())

    return test


async def items(cluster, name):
    return (await cluster.execute("Scan", TableName=name, ConsistentRead=True))["Items"]


async def delete(cluster, name):
    await cluster.execute("DeleteTable", TableName=name)
    await cluster.until(lambda: name not in cluster.catalog.tables)


async def copy_then_salaries(cluster):
    await cluster.create_table()
    copy = cluster.copy_record()
    await cluster.create_table("Salaries")
    await cluster.execute("PutItem", TableName="Salaries", Item=ITEM)
    return copy


async def check_salaries_are_safe(cluster):
    await cluster.create_table("Scratch")
    assert await items(cluster, "Scratch") == []
    await delete(cluster, "Scratch")
    with pytest.raises(ResourceInUseException):
        await cluster.create_table("Salaries")
    assert await items(cluster, "Salaries") == [ITEM]


@in_a_cluster
async def test_a_table_made_since_the_copy_is_neither_shown_shadowed_nor_deleted(cluster):
    await cluster.lose_record(await copy_then_salaries(cluster))
    await check_salaries_are_safe(cluster)


def test_the_same_with_nodes_of_a_release_that_keeps_no_counters(monkeypatch):
    monkeypatch.setattr(CounterRequests, "register", lambda *_: None)
    test_a_table_made_since_the_copy_is_neither_shown_shadowed_nor_deleted()


@in_a_cluster
async def test_settings_changed_since_the_copy_stay(cluster):
    await cluster.create_table()
    copy = cluster.copy_record()
    await cluster.execute("UpdateTable", TableName="Music", DeletionProtectionEnabled=True)
    await asyncio.sleep(1)
    await cluster.lose_record(copy)
    await asyncio.sleep(1)
    assert cluster.catalog.tables["Music"].deletion_protection
    assert cluster.view.tables["Music"].deletion_protection


@in_a_cluster
async def test_numbers_of_what_was_deleted_since_are_not_given_again(cluster):
    await cluster.create_table()
    await cluster.lose_record()  # Numbers are now far beyond those that partitions have.
    copy = cluster.copy_record()
    indexed = {"AttributeDefinitions": attributes(pk="S", x="S")}
    await cluster.create_table("Gone", GlobalSecondaryIndexes=[index("by-x", "x")], **indexed)
    given = cluster.catalog.next_identifier, cluster.supervisor.next_partition_id
    await delete(cluster, "Gone")
    for pod in cluster.pods:
        await pod.kill()
        await pod.start()
    await cluster.lose_record(copy)
    assert cluster.catalog.next_identifier >= given[0]
    assert cluster.supervisor.next_partition_id >= given[1]


@in_a_cluster
async def test_deleted_tables_and_old_wishes_go_and_the_rest_of_the_copy_stays(cluster):
    await cluster.create_table()
    copy = cluster.copy_record()
    copy.write([("meta", b"wanted/Music", b"delete it"), ("meta", b"account/x", b"a")], sync=True)
    ArchiveRecord(copy).save_owner("owner")
    await delete(cluster, "Music")
    await cluster.lose_record(copy)
    assert cluster.catalog.tables == {}
    assert copy.get_from("meta", b"wanted/Music") is None
    assert copy.get_from("meta", b"account/x") == b"a"
    assert ArchiveRecord(copy).is_lost


@in_a_cluster
async def test_a_current_record_is_left_as_it_is_though_a_node_is_away(cluster):
    await cluster.create_table()
    await cluster.pods[0].kill()
    await cluster.lose_record(cluster.store)
    await cluster.create_table("Next")
    assert cluster.catalog.tables["Next"].identifier == 2


@in_a_cluster
async def test_nothing_changes_while_the_nodes_are_away_and_then_the_copy_is_refused(cluster):
    copy = await copy_then_salaries(cluster)
    for pod in cluster.pods:
        await pod.kill()
    await cluster.lose_record(copy)
    await asyncio.sleep(3)
    with pytest.raises(ServiceUnavailable, match="record is current: n0, n1, n2"):
        await cluster.create_table("Scratch")
    assert "waits for nodes" in cluster.supervisor.reasons[0].text

    ended = asyncio.Event()
    cluster.supervisor.on_outdated = ended.set
    for pod in cluster.pods:
        await pod.start()
    await cluster.until(ended.is_set)
    with pytest.raises(ServiceUnavailable, match="is an old copy"):
        await cluster.execute("DeleteTable", TableName="Music")
    await cluster.lose_record(copy)
    await check_salaries_are_safe(cluster)


@in_a_cluster
async def test_a_node_refuses_to_make_describe_or_delete_for_another_table(cluster):
    await cluster.create_table()
    await cluster.execute("PutItem", TableName="Music", Item=ITEM)
    pod = cluster.leader()
    held = pod.partitions[1].state
    other = held.table.changed(table_id="another")

    def creation(table, **descriptor):
        state = replace(held, table=table, descriptor=replace(held.descriptor, **descriptor))
        return OperationCode.CREATE_PARTITION, partition_state.to_json(state)

    for code, body in (
        creation(other),
        creation(other, partition_id=2),
        creation(held.table, partition_id=2, table_name="Music/by-x"),
        creation(other.changed(identifier=9), table_identifier=9),
        (OperationCode.DESCRIBE, changes.describe_body(other, held.description_epoch)),
        (OperationCode.DESTROY_REPLICA, {"replica_id": 9, "table_id": "another"}),
    ):
        answer = await cluster.ask(pod.node_id, 1, code, body)
        assert answer.status is Status.UNAVAILABLE
        assert b"partition 1 of Music" in answer.body
    assert list(pod.partitions) == [1]
    assert await items(cluster, "Music") == [ITEM]


@in_a_cluster
async def test_the_counters_of_a_node_outlive_a_power_cut_and_never_go_back(cluster):
    await cluster.create_table()
    await asyncio.sleep(1)
    pod, known = cluster.pods[0], counters.read(cluster.store)
    lower = counters.Counters(1, 1, 1).to_json()
    answer = await cluster.ask(pod.node_id, 0, OperationCode.STORE_COUNTERS, lower)
    assert answer.status is Status.RESULT
    await pod.kill()
    assert counters.read(pod.store) == known
    assert (known.next_identifier, known.next_partition_id) == (2, 2)
    stored = known.operation()[2]
    assert b'{"version":1,"revision":%d,"next_identifier":2,' % known.revision in stored
