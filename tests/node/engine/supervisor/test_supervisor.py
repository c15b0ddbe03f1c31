"""The supervisor: tables get their partitions, lost replicas are made good, drained pods empty."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from operator import attrgetter

import pytest

from stator_core.engine.placement.types import CreatePartition, NodeState, Reason, SplitPartition
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor import record, supervisor
from stator_node.engine.supervisor.supervisor import Supervisor
from stator_node.engine.transport.links import Address
from stator_node.interfaces import StorageFailed
from support import virtual_hosts
from support.backups.restoring import Restoring
from support.small_cluster import CONFIGURATION, OF_TABLES, Pod, SmallCluster
from support.storage.slow_syncs import SlowSyncs
from support.table_bodies import attributes, index


def members_of(cluster: SmallCluster, partition_id: int) -> set[str]:
    """The nodes of the partition's voters, as its leader has it."""
    if not cluster.has_leader(partition_id):
        return set()
    hosted = cluster.leader(partition_id).partitions[partition_id]
    assert hosted.state is not None
    if hosted.state.descriptor.joint is not None:
        return set()
    return {replica.node_id for replica in hosted.state.descriptor.voters}


def test_a_new_table_has_a_replica_in_every_zone_and_a_leader_before_it_is_active() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            assert members_of(cluster, 1) == {"n0", "n1", "n2"}
            assert cluster.has_leader()
            assert cluster.view.tables["Music"] == cluster.catalog.tables["Music"]

    virtual_hosts.run(run())


@pytest.mark.long
def test_rounds_go_on_beside_a_long_plan_which_gives_no_id_twice(monkeypatch) -> None:
    monkeypatch.setattr(supervisor, "PLAN_IN_THREAD_REPLICAS", 0)

    async def run() -> None:
        loop, deciding = asyncio.get_running_loop(), asyncio.Event()
        in_executor = loop.run_in_executor

        async def slowly(decide):
            decision = decide()
            if any(isinstance(each, CreatePartition) for each in decision.actions):
                deciding.set()
                await asyncio.sleep(3)
            return decision

        loop.run_in_executor = lambda executor, work, *arguments: (
            slowly(work)
            if getattr(work, "func", None) is supervisor.placement.decide
            else in_executor(executor, work, *arguments)
        )
        async with SmallCluster() as cluster:
            await cluster.create_table("One")
            deciding.clear()
            creating = asyncio.create_task(cluster.create_table("Other"))
            await deciding.wait()
            await asyncio.sleep(2)
            assert set(cluster.supervisor.membership.states().values()) == {NodeState.ALIVE}
            one = cluster.leader(1).partitions[1].state.descriptor
            split = SplitPartition(1, one.table_identifier, one.epochs, 1 << 63, 2)
            assert await cluster.supervisor.carry_out(split)
            await creating

            held = cluster.pods[0].partitions
            names = {number: each.state.table.name for number, each in held.items()}
            assert names == {1: "One", 2: "One", 3: "Other"}

    virtual_hosts.run(run())


def test_an_idle_pool_is_planned_seldom_and_a_new_table_at_once(monkeypatch) -> None:
    monkeypatch.setattr(supervisor, "IDLE_SECONDS_EACH_REPLICA", 100.0)  # As if it were large.
    plans, decide = [], supervisor.placement.decide

    def counted(*seen):
        plans.append(seen)
        return decide(*seen)

    monkeypatch.setattr(supervisor.placement, "decide", counted)

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await asyncio.sleep(2)
            plans.clear()
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})
            await asyncio.sleep(2)
            assert plans == []

            began = cluster.clock.monotonic()
            await cluster.create_table("Other")
            assert cluster.clock.monotonic() - began < 2

    virtual_hosts.run(run())


def test_a_plan_that_waits_for_figures_is_soon_made_again(monkeypatch) -> None:
    monkeypatch.setattr(supervisor, "IDLE_SECONDS_EACH_REPLICA", 100.0)
    plans, decide = [], supervisor.placement.decide

    def waiting(*seen):
        plans.append(seen)
        return replace(decide(*seen), reasons=(Reason("partition 1", "its learner catches up"),))

    monkeypatch.setattr(supervisor.placement, "decide", waiting)

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await asyncio.sleep(2)
            plans.clear()
            await asyncio.sleep(2)
            assert len(plans) > 2

    virtual_hosts.run(run())


def test_a_node_that_is_gone_for_good_is_replaced_and_its_data_is_whole_again() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            for number in range(30):
                item = {"pk": {"S": f"key-{number}"}}
                await cluster.execute("PutItem", TableName="Music", Item=item)
            lost = next(pod for pod in cluster.pods if pod is not cluster.leader())
            await lost.kill()
            new = Pod("n9", lost.zone, cluster.clock)
            await new.start()
            cluster.pods.append(new)
            cluster.view.join("n9", lost.zone, Address("127.0.0.1", new.port))
            cluster.supervisor.membership.give_up(lost.node_id)
            wanted = {"n0", "n1", "n2", "n9"} - {lost.node_id}
            await cluster.until(lambda: members_of(cluster, 1) == wanted)
            leader = cluster.leader().store
            await cluster.until(
                lambda: (
                    list(new.store.cursor("items", *OF_TABLES))
                    == list(leader.cursor("items", *OF_TABLES))
                )
            )
            read = await cluster.execute("Scan", TableName="Music", ConsistentRead=True)
            assert read["Count"] == 30

    virtual_hosts.run(run())


def test_a_drained_node_ends_with_nothing() -> None:
    async def run() -> None:
        async with SmallCluster(nodes=4) as cluster:
            await cluster.create_table()
            drained = cluster.leader().node_id
            cluster.supervisor.membership.drain(drained)
            await cluster.until(
                lambda: members_of(cluster, 1) == {pod.node_id for pod in cluster.pods} - {drained}
            )
            pod = next(pod for pod in cluster.pods if pod.node_id == drained)
            await cluster.until(lambda: not pod.partitions)
            assert list(pod.store.cursor("items", *OF_TABLES)) == []

    virtual_hosts.run(run())


def test_a_deleted_table_leaves_nothing_on_any_node() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})
            await cluster.execute("DeleteTable", TableName="Music")
            await cluster.until(lambda: not any(each.partitions for each in cluster.pods))
            assert not cluster.catalog.tables and not cluster.catalog.deleted
            for pod in cluster.pods:
                assert list(pod.store.cursor("items", *OF_TABLES)) == []
            await cluster.create_table()  # The name is free again, under another identifier.
            read = await cluster.execute("Scan", TableName="Music", ConsistentRead=True)
            assert read["Count"] == 0

    virtual_hosts.run(run())


def test_what_the_supervisor_has_on_record_is_there_after_a_restart() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            cluster.supervisor.membership.drain("n2")
            cluster.supervising.cancel()
            view = ClusterView(cluster.links, cluster.clock, "z0")
            leadership = cluster.supervisor.leadership
            again = Supervisor(leadership, cluster.catalog, view, cluster.clock, CONFIGURATION)
            assert again.membership.draining == {"n2"}
            assert again.observation().next_partition_id == 2
            _system, table = again.specification().tables
            assert [each.partition_id for each in table.recorded] == [1]

    virtual_hosts.run(run())


def test_a_table_is_made_while_a_zone_is_away_and_that_gets_its_copy_later(monkeypatch) -> None:
    monkeypatch.setattr("support.small_cluster.CONFIGURATION", supervisor.Configuration())

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table("One")
            away = cluster.pods[0]
            await away.kill()
            await asyncio.sleep(3)
            async with asyncio.timeout(5):
                await cluster.create_table()
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})

            await away.start()
            applied = cluster.leader(2).partitions[2].log.applied
            await cluster.until(
                lambda: 2 in away.partitions and away.partitions[2].log.applied >= applied
            )
            assert away.partitions[2].state.table.status == "ACTIVE"

    virtual_hosts.run(run())


@pytest.mark.long
def test_a_restore_begun_just_after_a_zone_died_does_not_wait_for_it(monkeypatch) -> None:
    monkeypatch.setattr("support.small_cluster.CONFIGURATION", supervisor.Configuration())

    async def run() -> None:
        async with SmallCluster() as cluster:
            music = await Restoring(cluster).make_music()
            await cluster.pods[0].kill()
            await asyncio.sleep(3)
            async with asyncio.timeout(10):
                await music.restore(BackupArn=music.arn)
                await music.check_copy()

    virtual_hosts.run(run())


@virtual_hosts.in_virtual_time
async def test_partitions_are_not_given_up_before_the_record_says_so(monkeypatch):
    def refuse(*_, **__):
        raise StorageFailed("the store is away")

    async with SmallCluster() as cluster:
        await cluster.create_table()
        with monkeypatch.context() as away:
            away.setattr(cluster.store, "write", refuse)
            with pytest.raises(StorageFailed):
                cluster.supervisor.record_gone([1])

        assert not cluster.supervisor.specification().deleted_tables


@virtual_hosts.in_virtual_time
async def test_a_replica_that_has_no_state_yet_goes_with_its_table():
    async with SmallCluster(4) as cluster:
        await cluster.create_table()
        spare = next(pod for pod in cluster.pods if not pod.partitions)
        spare.node.host.lifecycle.begin_empty(1, 4)
        await cluster.until(lambda: cluster.view.nodes[spare.node_id].report.empty)

        await cluster.execute("DeleteTable", TableName="Music")
        await cluster.until(lambda: not cluster.view.replicas_of(1))

        assert not spare.partitions


@pytest.mark.parametrize("whole_table", [True, False], ids=["a table", "an index"])
@virtual_hosts.in_virtual_time
async def test_a_node_that_missed_a_deletion_catches_up_under_the_next_supervisor(whole_table):
    async def create_and_delete_another():
        await cluster.create_table("Other")
        await cluster.execute("DeleteTable", TableName="Other")
        await cluster.until(lambda: "Other" not in cluster.catalog.tables)
        await cluster.until(lambda: not cluster.catalog.deleted)

    async with SmallCluster() as cluster:
        definitions, indexes = attributes(pk="S", g="S"), [index("ByG", "g")]
        await cluster.create_table(AttributeDefinitions=definitions, GlobalSecondaryIndexes=indexes)
        await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})
        away, tables = cluster.pods[2], cluster.catalog.tables
        await asyncio.sleep(1)
        await away.kill()
        if whole_table:
            await cluster.execute("DeleteTable", TableName="Music")
        else:
            updates = [{"Delete": {"IndexName": "ByG"}}]
            await cluster.execute(
                "UpdateTable", TableName="Music", GlobalSecondaryIndexUpdates=updates
            )
        await cluster.until(lambda: not any(each.global_indexes for each in tables.values()))
        await create_and_delete_another()
        await cluster.begin_supervisor_anew()

        await away.start()
        assert len(away.partitions) == 2
        cluster.view.join(away.node_id, away.zone, Address("127.0.0.1", away.port))
        await asyncio.sleep(3)

        assert list(away.partitions) == ([] if whole_table else [1])
        assert len([*away.node.host.store.cursor("items", *OF_TABLES)]) == (not whole_table)
        await create_and_delete_another()
        assert record.read(cluster.store).gone.ranges == ((1 if whole_table else 2, 5),)


@virtual_hosts.in_virtual_time
async def test_a_replica_that_a_slow_disk_creates_after_its_tables_deletion_is_destroyed():
    async with SmallCluster() as cluster:
        syncs = SlowSyncs(slow := cluster.pods[2])
        await cluster.create_table()
        await cluster.execute("DeleteTable", TableName="Music")
        await cluster.until(lambda: not cluster.catalog.tables)

        syncs.seconds = 0
        await cluster.until(lambda: slow.partitions)
        await asyncio.sleep(3)

        assert not slow.partitions


@virtual_hosts.in_virtual_time
async def test_a_few_large_operations_bring_a_split_near():
    async with SmallCluster() as cluster:
        await cluster.create_table()
        assert not cluster.supervisor._is_split_near()
        extra = [0.0, CONFIGURATION.split_write_units]
        replicas = cluster.view.nodes["n0"].replicas
        replicas[1] = replace(replicas[1], operations_per_second=3.0, extra_units_per_second=extra)
        assert cluster.supervisor._is_split_near()


@pytest.mark.parametrize("kept", ["supervisor.ready", "supervisor.gone", "view.hints.by_partition"])
@virtual_hosts.in_virtual_time
async def test_a_deleted_table_leaves_nothing_in_memory(kept):
    async with SmallCluster() as cluster:
        await cluster.create_table("Kept")
        before = set(attrgetter(kept)(cluster))
        await cluster.create_table("Deleted")
        await cluster.execute("DeleteTable", TableName="Deleted")
        await cluster.until(lambda: "Deleted" not in cluster.catalog.tables)
        await asyncio.sleep(3)
        assert set(attrgetter(kept)(cluster)) == before


def test_an_action_that_is_sent_again_is_logged_once(caplog) -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            one = cluster.leader(1).partitions[1].state.descriptor
            outdated = replace(one.epochs, range_epoch=99)
            split = SplitPartition(1, one.table_identifier, outdated, 1 << 63, 2)
            for _ in range(3):
                assert not await cluster.supervisor.carry_out(split)

    caplog.set_level("INFO", supervisor.logger.name)
    virtual_hosts.run(run())

    assert caplog.text.count("is cut at") == 1


def test_a_long_plan_that_cannot_be_recorded_is_logged_and_made_again(monkeypatch, caplog) -> None:
    monkeypatch.setattr(supervisor, "PLAN_IN_THREAD_REPLICAS", 0)

    async def run() -> None:
        async with SmallCluster() as cluster:

            def failing_once(_actions):
                del cluster.supervisor._take_on
                raise StorageFailed("No space left on device")

            cluster.supervisor._take_on = failing_once
            await cluster.create_table()

    virtual_hosts.run(run())

    assert "a plan of the supervisor is not recorded: No space left" in caplog.text
