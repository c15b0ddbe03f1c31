"""A table that is deleted amid a transaction leaves the others whole, and nothing locked."""

from __future__ import annotations

import asyncio
import contextlib

import pytest

from stator_core.engine.placement.types import MergePartitions
from stator_core.errors import ResourceInUseException, ServiceUnavailable
from stator_core.evidence import NoEvidence
from stator_core.features.global_tables.membership.deletion import StrongTableEnded
from stator_core.model.evidence.purges import no_period, purge_requested
from stator_core.model.evidence.replicas import SupervisorOrdered
from stator_core.model.formats.transaction_format import DECISION, LOCK
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.replication import Replication
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.supervisor.deleted_tables import DeletedTables
from stator_node.engine.supervisor.partition_words import NO_LEADER, NO_MAJORITY, OPEN_TRANSACTION
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transactions import fan_out, recovery
from stator_node.engine.transactions.open_transactions import OpenTransactions
from stator_node.engine.transactions.recovery import Recovery
from stator_node.memory import MemoryItemStore
from support.engine.two_tables import AWAY, BOTH, HOME, TwoTables, on_two_tables
from support.small_cluster import CALLER
from support.table_bodies import create_body
from support.virtual_hosts import in_virtual_time

STREAM = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}


async def delete(cluster, name):
    await cluster.execute("DeleteTable", TableName=name)
    await cluster.until(lambda: name not in cluster.catalog.tables)


async def until_gone(cluster, identifier):
    await cluster.until(lambda: identifier not in cluster.catalog.deleted)
    await cluster.until(
        lambda: not any(identifier in it.partitions for it in cluster.pods if it.node)
    )


async def purge(cluster, table):
    await cluster.supervisor.deleted_tables.words.check_purge(table)
    cluster.tables.purge(table, purge_requested(table))


def reasons(cluster):
    return [each.text for each in cluster.supervisor.deleted_tables.reasons(cluster.clock.now())]


def lose_majority(cluster, partition_id):
    for pod in cluster.pods[:2]:
        order = SupervisorOrdered(partition_id, pod.partitions[partition_id].replica_id)
        pod.node.host.lifecycle.destroy(order, lambda: None)


@contextlib.asynccontextmanager
async def without_leaders(cluster, *stalled):
    """These partitions hear no Raft message."""
    step = HostedReplica.step
    with pytest.MonkeyPatch.context() as stall:
        stall.setattr(
            HostedReplica, "step", lambda it, sent: it.partition_id in stalled or step(it, sent)
        )
        for pod in cluster.pods:  # Also a leader without work notices that it is alone.
            for each in set(stalled) & pod.partitions.keys():
                pod.partitions[each].step_down()
        await cluster.until(lambda: not any(map(cluster.has_leader, stalled)))
        yield


@contextlib.asynccontextmanager
async def answered_with_a_lock_left(cluster, *stalled):
    """Home has committed, Away is locked, and these partitions have no leaders."""
    async with contextlib.AsyncExitStack() as stack:
        with pytest.MonkeyPatch.context() as late:
            late.setattr(Recovery, "_look", lambda *_: None)
            await cluster.stop_before(OperationCode.FINISH, call := cluster.write(*BOTH))
            await call
            await stack.enter_async_context(without_leaders(cluster, *stalled))
        yield


@on_two_tables
async def test_a_primary_frees_its_name_but_stays_until_its_commit_is_everywhere(cluster):
    async with answered_with_a_lock_left(cluster, 2):
        await delete(cluster, HOME)
        await asyncio.sleep(3)
        await cluster.begin_supervisor_anew()
        await asyncio.sleep(3)
        (kept,) = cluster.catalog.kept()
        assert cluster.records(DECISION) and OPEN_TRANSACTION in str(reasons(cluster))
        with pytest.raises(NoEvidence):
            cluster.tables.purge(kept, no_period(kept))
        with pytest.raises(ResourceInUseException, match="with Away has not ended"):
            await purge(cluster, kept)

    await until_gone(cluster, 1)
    assert await cluster.count(AWAY) == 1


@pytest.mark.parametrize("stalled", [(1,), (1, 2)])
@on_two_tables
async def test_a_primary_without_a_leader_is_sealed_and_keeps_its_commit(cluster, stalled):
    async with answered_with_a_lock_left(cluster, *stalled):
        await delete(cluster, HOME)
        await asyncio.sleep(10)
        assert cluster.catalog.kept() and "no leader" in str(reasons(cluster))

    await until_gone(cluster, 1)
    assert await cluster.count(AWAY) == 1
    await cluster.until(lambda: not any(it.node.host.seals.revisions for it in cluster.pods))


@on_two_tables
async def test_a_word_of_an_earlier_revision_collects_nothing(cluster):
    """A migrated partition may be DELETED with an open decision. Its record is revised."""
    async with answered_with_a_lock_left(cluster, 2):
        cluster.tables.kept_seconds = lambda _: 60
        with pytest.MonkeyPatch.context() as earlier:
            earlier.setattr(OpenTransactions, "must_wait", lambda *_: False)
            await delete(cluster, HOME)
            (kept,) = cluster.catalog.kept()
            await cluster.until(lambda: cluster.supervisor.descriptions.is_acknowledged(kept))
        kept = cluster.catalog.save_deleted(kept)
        await asyncio.sleep(3)

        assert cluster.records(DECISION)
        assert cluster.tables.why_not_collected(kept) == OPEN_TRANSACTION

    await cluster.until(lambda: cluster.tables.why_not_collected(kept) is None)
    assert await cluster.count(AWAY) == 1


@on_two_tables
async def test_a_sealed_partition_names_the_table_that_its_lock_waits_for(cluster):
    """It never gets DELETING, and refuses DELETED while it has the lock."""
    async with answered_with_a_lock_left(cluster, 1):
        async with without_leaders(cluster, 2):
            await delete(cluster, AWAY)
        await cluster.until(lambda: cluster.has_leader(2))

        with pytest.raises(ResourceInUseException, match="with Home has not ended"):
            await purge(cluster, *cluster.catalog.kept())

    await until_gone(cluster, 2)


@on_two_tables
async def test_a_sealed_partition_expires_nothing(cluster):
    expiring = {"Enabled": True, "AttributeName": "until"}
    await cluster.execute("UpdateTimeToLive", TableName=AWAY, TimeToLiveSpecification=expiring)
    await cluster.until(lambda: all(it.partitions[2].state.table.expires_by for it in cluster.pods))
    item = {"pk": {"S": "b"}, "until": {"N": str(int(cluster.clock.now()) + 30)}}
    await cluster.execute("PutItem", TableName=AWAY, Item=item)

    def stored():
        ends = (each.to_bytes(4) for each in (2, 3))
        return len([*cluster.pods[0].store.cursor("items", *ends)])

    async with answered_with_a_lock_left(cluster, 1):
        async with without_leaders(cluster, 2):
            await delete(cluster, AWAY)
        await asyncio.sleep(40)

        assert cluster.has_leader(2) and stored() == 1


@on_two_tables
async def test_a_purge_gives_up_no_leader_that_is_merely_slow(cluster, monkeypatch):
    async def too_late(*_):
        raise ServiceUnavailable("no answer in time")

    async with answered_with_a_lock_left(cluster, 2):
        await delete(cluster, HOME)
        with monkeypatch.context() as slow:
            slow.setattr(fan_out, "send", too_late)
            with pytest.raises(ResourceInUseException, match="Try again"):
                await purge(cluster, *cluster.catalog.kept())

    await until_gone(cluster, 1)
    assert await cluster.count(AWAY) == 1


@on_two_tables
async def test_a_replica_that_leaves_before_it_has_partitions_waits_for_nothing(cluster):
    await cluster.pods[0].kill()
    new = cluster.tables.new_table(create_body(), CALLER)
    cluster.tables.save(new.changed(replication=Replication("eu", is_closed=True)))

    cluster.tables.drop(new, StrongTableEnded(new.table_id))

    await cluster.until(lambda: new.name not in cluster.catalog.tables)
    await until_gone(cluster, new.identifier)


@pytest.mark.long
@on_two_tables
async def test_a_stream_ends_after_its_transaction_however_long_that_takes(cluster):
    await cluster.execute("UpdateTable", TableName=AWAY, StreamSpecification=STREAM)
    await cluster.active(AWAY)
    async with answered_with_a_lock_left(cluster, 1):
        await delete(cluster, AWAY)
        await asyncio.sleep(70)
        assert cluster.leader(2).partitions[2].state.shards[-1].is_open

    await cluster.until(lambda: cluster.leader(2).partitions[2].state.is_purged)
    assert len(cluster.leader(2).store.cursor("changes", b"", b"\xff").take(9)) == 1


async def kill_majority_of_home(cluster):
    majority = [pod for pod in cluster.pods if set(pod.partitions) & {1, 2} == {1}][:2]
    assert len(majority) == 2
    for pod in majority:
        await pod.kill()
    await asyncio.sleep(6)
    return majority


@pytest.mark.parametrize("returns", [True, False])
@in_virtual_time
async def test_a_table_without_a_majority_keeps_its_name_until_that_returns_or_a_purge(returns):
    """Gateways serve it from its nodes' last reports, so a transaction may begin at any time."""
    async with TwoTables(nodes=9) as cluster:
        await cluster.create_table(HOME)
        await cluster.create_table(AWAY)
        await asyncio.sleep(1)
        majority = await kill_majority_of_home(cluster)
        await cluster.execute("DeleteTable", TableName=HOME)
        await asyncio.sleep(4)
        assert any(NO_MAJORITY in each.text for each in cluster.supervisor.reasons)

        if not returns:
            await purge(cluster, cluster.catalog.tables[HOME])
            await cluster.create_table(HOME)
        for pod in majority:
            await pod.start()

        await cluster.until(lambda: not any(1 in each.partitions for each in cluster.pods))


@on_two_tables
async def test_a_lock_that_comes_when_its_primary_is_gone_is_released(cluster):
    call = await cluster.stop_before(OperationCode.PREPARE, cluster.write(*BOTH))
    await delete(cluster, HOME)
    await until_gone(cluster, 1)
    cluster.go_on()
    await cluster.stop_before(OperationCode.DECIDE, call)
    assert cluster.records(LOCK)

    await asyncio.sleep(2)

    assert cluster.is_at_rest()
    assert await cluster.count(AWAY) == 0


@on_two_tables
async def test_a_table_with_a_lock_is_collected_when_the_transaction_has_ended(
    cluster, monkeypatch
):
    monkeypatch.setattr(recovery, "LOCK_SECONDS_MAX", 100)
    call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    await delete(cluster, AWAY)
    await asyncio.sleep(2)
    assert cluster.catalog.kept()

    cluster.go_on()
    await call

    assert await cluster.count(HOME) == 1
    await until_gone(cluster, 2)
    await cluster.until(cluster.is_at_rest)


@on_two_tables
async def test_a_table_whose_replicas_are_lost_frees_its_name_and_waits_for_a_purge(cluster):
    lose_majority(cluster, 1)

    await delete(cluster, HOME)
    await asyncio.sleep(5)

    assert NO_LEADER in str(reasons(cluster)) and 1 in cluster.pods[2].partitions
    await purge(cluster, *cluster.catalog.kept())
    await until_gone(cluster, 1)


@on_two_tables
async def test_a_table_is_deleted_though_a_partition_is_frozen_for_a_lost_one(cluster, monkeypatch):
    await cluster.split(HOME)
    await asyncio.sleep(1)
    left, right = cluster.view.partitions_of(1, 0, HASH_SPACE)
    request = cluster.links.request

    def lose_left_at_freeze(node_id, partition_id, code, *rest, **options):
        if code == OperationCode.FREEZE and 1 in cluster.pods[0].partitions:
            lose_majority(cluster, 1)
        return request(node_id, partition_id, code, *rest, **options)

    monkeypatch.setattr(cluster.links, "request", lose_left_at_freeze)
    merge = MergePartitions(1, 1, left.epochs, right.partition_id, right.epochs)
    merging = asyncio.create_task(cluster.supervisor.carry_out(merge))
    await cluster.until(lambda: cluster.pods[0].partitions[right.partition_id].state.frozen_for)

    await delete(cluster, HOME)
    await purge(cluster, *cluster.catalog.kept())

    await cluster.until(lambda: not any(right.partition_id in it.partitions for it in cluster.pods))
    await merging


@on_two_tables
async def test_a_replaced_supervisor_does_not_call_its_successors_table_gone(cluster):
    """It was paused before the tables were created, and the nodes have not seen a later epoch."""
    outdated = Catalog(MemoryItemStore())
    next(outdated.identifiers())  # for a CreateTable that it refused, and so never stored
    async with answered_with_a_lock_left(cluster, 1):
        await cluster.until(
            lambda: any(it.report.transactions.missed for it in cluster.view.fresh())
        )
        DeletedTables(outdated, cluster.view, print).round(cluster.clock.now())
        await asyncio.sleep(2)

    await cluster.until(cluster.is_at_rest)
    assert await cluster.counts() == (1, 1)
