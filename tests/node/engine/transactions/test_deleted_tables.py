"""A table that is deleted amid a transaction leaves the others whole, and nothing locked."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from functools import partial
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.state import place_key
from stator_core.engine.placement.types import MergePartitions, Reason
from stator_core.engine.transactions.messages import keys_body
from stator_core.errors import ServiceUnavailable
from stator_core.model.evidence.replicas import SupervisorOrdered
from stator_core.model.formats.transaction_format import DECISION, LOCK
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.deletion import Deletion
from stator_node.engine.cluster_client.node_report import NodeReport, WaitingLocks
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.missing_keys import MissingKeys
from stator_node.engine.transactions import deleted_tables, recovery
from stator_node.engine.transactions.deleted_tables import (
    LOST_SECONDS_MAX,
    WAITS_FOR_NODES,
    Copies,
    announce_gone,
    silent_of,
    until_settled,
)
from stator_node.engine.transactions.recovery import Recovery
from stator_node.memory import MemoryItemStore
from support.engine.scripted_calls import ScriptedCalls
from support.engine.scripted_links import NODES, ScriptedLinks, music, partition
from support.engine.two_tables import AWAY, BOTH, HOME, TwoTables, on_two_tables
from support.virtual_hosts import in_virtual_time


async def delete(cluster, name):
    await cluster.execute("DeleteTable", TableName=name)
    await cluster.until(lambda: name not in cluster.catalog.tables)


def lose_majority(cluster, partition_id):
    for pod in cluster.pods[:2]:
        order = SupervisorOrdered(1, pod.partitions[partition_id].replica_id)
        pod.node.host.lifecycle.destroy(order, lambda: None)


@on_two_tables
async def test_primary_stays_until_its_commit_has_reached_every_item(cluster, monkeypatch):
    with monkeypatch.context() as stalled:
        stalled.setattr(Recovery, "_look", lambda *_: None)
        await cluster.stop_before(OperationCode.FINISH, cluster.write(*BOTH))
        await cluster.execute("DeleteTable", TableName=HOME)
        await asyncio.sleep(3)
        await cluster.begin_supervisor_anew()
        await asyncio.sleep(3)
        assert cluster.records(DECISION)

    await cluster.until(lambda: HOME not in cluster.catalog.tables)
    assert await cluster.count(AWAY) == 1


@pytest.mark.parametrize("stalled", [{1}, {1, 2}])
@pytest.mark.parametrize("seconds", [2, 20])
@on_two_tables
async def test_a_primary_without_a_leader_keeps_its_commit_though_its_nodes_answer(
    cluster, monkeypatch, stalled, seconds
):
    """So it is while two of its disks hang. The lock's own partition may be on those disks too."""
    monkeypatch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 5)
    step = HostedReplica.step
    with monkeypatch.context() as stall:
        with monkeypatch.context() as late:
            late.setattr(Recovery, "_look", lambda *_: None)
            await cluster.stop_before(OperationCode.FINISH, call := cluster.write(*BOTH))
            await call
            stall.setattr(
                HostedReplica, "step", lambda it, sent: it.partition_id in stalled or step(it, sent)
            )
            await cluster.until(lambda: not cluster.has_leader(1))
        await cluster.execute("DeleteTable", TableName=HOME)
        await asyncio.sleep(seconds)

    await cluster.until(lambda: HOME not in cluster.catalog.tables)
    assert await cluster.count(AWAY) == 1


@pytest.mark.parametrize("locked_seconds", [0.3, 2])
@on_two_tables
async def test_a_primary_that_has_missed_its_deletion_commits_no_half(
    cluster, monkeypatch, locked_seconds
):
    """No lock needs it when the deletion's patience ends, but it stays to close its stream."""
    monkeypatch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 1)
    stream = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    await cluster.execute("UpdateTable", TableName=HOME, StreamSpecification=stream)
    await cluster.until(lambda: cluster.catalog.tables[HOME].status == "ACTIVE")
    step, stalled = HostedReplica.step, {1}
    monkeypatch.setattr(
        HostedReplica, "step", lambda it, sent: it.partition_id in stalled or step(it, sent)
    )
    await cluster.until(lambda: not cluster.has_leader(1))
    await cluster.execute("DeleteTable", TableName=HOME)
    await asyncio.sleep(20)
    call = cluster.write(*BOTH)
    await asyncio.sleep(locked_seconds)
    stalled.add(2)
    await cluster.until(lambda: not cluster.has_leader(2))

    stalled.remove(1)
    await call
    await asyncio.sleep(2)
    stalled.clear()

    await cluster.until(lambda: HOME not in cluster.catalog.tables)
    assert await cluster.count(AWAY) == 1


async def kill_majority_of_home(cluster):
    majority = [pod for pod in cluster.pods if set(pod.partitions) & {1, 2} == {1}][:2]
    assert len(majority) == 2
    for pod in majority:
        await pod.kill()
    await asyncio.sleep(6)
    return majority


@in_virtual_time
async def test_a_primary_whose_majority_is_away_is_not_deleted_before_it_returns(monkeypatch):
    """Gateways serve it from its nodes' last reports, so a transaction may begin at any time."""
    monkeypatch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 3)
    async with TwoTables(nodes=9) as cluster:
        await cluster.create_table(HOME)
        await cluster.create_table(AWAY)
        await asyncio.sleep(1)
        majority = await kill_majority_of_home(cluster)
        await cluster.execute("DeleteTable", TableName=HOME)
        await asyncio.sleep(6)
        assert Reason(f"table {HOME}", WAITS_FOR_NODES) in cluster.supervisor.reasons
        call = cluster.write(*BOTH)
        await asyncio.sleep(2)

        for pod in majority:
            await pod.start()
        await call

        await cluster.until(lambda: HOME not in cluster.catalog.tables)
        assert await cluster.count(AWAY) == 1


@in_virtual_time
async def test_the_survivor_of_removed_nodes_keeps_a_decision_for_a_recovery(monkeypatch):
    monkeypatch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 3)
    async with TwoTables(nodes=9) as cluster:
        await cluster.create_table(HOME)
        await cluster.create_table(AWAY)
        await asyncio.sleep(1)
        with monkeypatch.context() as late:
            late.setattr(Recovery, "_look", lambda *_: None)
            await cluster.stop_before(OperationCode.FINISH, call := cluster.write(*BOTH))
            await call
            majority = await kill_majority_of_home(cluster)
        for pod in majority:
            cluster.supervisor.membership.give_up(pod.node_id)
        await asyncio.sleep(5)

        await cluster.execute("DeleteTable", TableName=HOME)
        await asyncio.sleep(10)

        assert any(1 in pod.partitions for pod in cluster.pods if pod not in majority)
        assert Reason(f"table {HOME}", WAITS_FOR_NODES) in cluster.supervisor.reasons


@on_two_tables
async def test_a_lost_partition_takes_no_decision_of_a_sound_one_with_it(cluster, monkeypatch):
    await cluster.split(HOME)
    await asyncio.sleep(1)
    step = HostedReplica.step
    with monkeypatch.context() as stall:
        with monkeypatch.context() as late:
            late.setattr(Recovery, "_look", lambda *_: None)
            await cluster.stop_before(OperationCode.FINISH, call := cluster.write(*BOTH))
            await call
            held = cluster.pods[0].partitions
            (sound,) = (each for each in (1, 3) if held[each].commit.open.decisions)
            stall.setattr(
                HostedReplica, "step", lambda it, sent: it.partition_id == sound or step(it, sent)
            )
            await cluster.until(lambda: not cluster.has_leader(sound))
        lose_majority(cluster, 3 if sound == 1 else 1)
        await cluster.execute("DeleteTable", TableName=HOME)
        await asyncio.sleep(LOST_SECONDS_MAX + 3)

    await cluster.until(lambda: HOME not in cluster.catalog.tables)
    assert await cluster.count(AWAY) == 1


@on_two_tables
async def test_a_lock_that_comes_when_its_primary_is_gone_is_released(cluster):
    call = await cluster.stop_before(OperationCode.PREPARE, cluster.write(*BOTH))
    await delete(cluster, HOME)
    cluster.go_on()
    await cluster.stop_before(OperationCode.DECIDE, call)
    assert cluster.records(LOCK)

    await asyncio.sleep(2)

    assert cluster.is_at_rest()
    assert await cluster.count(AWAY) == 0


@on_two_tables
async def test_a_decision_does_not_wait_for_a_table_that_is_gone(cluster, monkeypatch):
    monkeypatch.setattr(recovery, "LOCK_SECONDS_MAX", 100)
    call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    await delete(cluster, AWAY)

    cluster.go_on()
    await call

    assert await cluster.count(HOME) == 1
    await cluster.until(cluster.is_at_rest)


@on_two_tables
async def test_a_table_that_has_lost_its_majority_is_deleted_all_the_same(cluster):
    lose_majority(cluster, 1)

    await delete(cluster, HOME)

    assert [1 in pod.partitions for pod in cluster.pods] == [False] * 3


@in_virtual_time
async def test_a_table_whose_nodes_were_all_removed_is_deleted():
    async with TwoTables(nodes=6) as cluster:
        await cluster.create_table(HOME)
        await asyncio.sleep(1)
        for pod in [each for each in cluster.pods if 1 in each.partitions]:
            await pod.kill()
            cluster.supervisor.membership.give_up(pod.node_id)

        await delete(cluster, HOME)

        await cluster.until(lambda: len(cluster.view.nodes) == 3)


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

    assert not any(right.partition_id in pod.partitions for pod in cluster.pods)
    await merging


@on_two_tables
async def test_a_replaced_supervisor_does_not_call_its_successors_table_gone(cluster):
    """It was paused before the tables were created, and the nodes have not seen a later epoch."""
    outdated = Catalog(MemoryItemStore())
    next(outdated.identifiers())  # for a CreateTable that it refused, and so never stored
    # A node reports the primary's table from when it asks for an outcome until it has the answer.
    for node in cluster.view.fresh():
        node.report = missing([cluster.catalog.tables[HOME].identifier])

    announce_gone(cluster.view, outdated, (), set())

    call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    assert await cluster.count(AWAY) == 0  # The read meets the lock, and must leave it.
    cluster.go_on()
    await call
    assert await cluster.counts() == (1, 1)


LOWER, UPPER = partition(music(), 1, 0, 9), partition(music(), 2, 9, HASH_SPACE)


def missing(identifiers):
    return NodeReport(transactions=WaitingLocks(tuple(identifiers)))


def calls_to(partitions, answer, copies=3, heard=3, rebuilding=False):
    calls = ScriptedCalls(answer)
    not_frozen = SimpleNamespace(frozen_for=None)
    calls.view.partitions_of = lambda *_: partitions
    calls.view.replicas_of = lambda _: [
        SimpleNamespace(node_id=node, descriptor=it, rebuilding=rebuilding, merged_by=not_frozen)
        for it in partitions
        for node in NODES[-copies:]
    ]
    calls.view.links = ScriptedLinks()
    calls.view.nodes = {it: SimpleNamespace(node_id=it, report=NodeReport()) for it in NODES}
    calls.view.fresh = lambda: list(calls.view.nodes.values())[:heard]
    return calls


def no_leader(*_):
    raise ServiceUnavailable("no leader")


async def seconds_until_settled(calls, table=None, catalog=None, given_up=(), is_recovering=False):
    """Return None if the deletion still waits after 20 seconds."""
    catalog = catalog or Catalog(MemoryItemStore())
    copies = Copies(calls.view, catalog, table or music(), set(given_up))
    answers = (partial(asyncio.sleep, 0, each) for each in (True, is_recovering))
    waiting = until_settled(calls, lambda: copies, *answers)
    try:
        await asyncio.wait_for(waiting, 20)
    except TimeoutError:
        return None
    return pytest.approx(calls.clock.monotonic(), abs=0.2)


@pytest.mark.parametrize(
    "known, answer, seconds",
    [
        ([LOWER, UPPER], b"true", 0),
        ([LOWER, UPPER], b"false", None),
        ([LOWER], b"true", None),
        ([UPPER], b"true", None),
        ([partition(music(), 3, 0, 1), partition(music(), 1, 2, 9), UPPER], b"true", None),
    ],
)
@in_virtual_time
async def test_a_table_is_settled_only_if_partitions_of_all_hashes_say_so(known, answer, seconds):
    assert await seconds_until_settled(calls_to(known, lambda *_: answer, heard=2)) == seconds


@in_virtual_time
async def test_each_partition_is_asked_for_its_whole_range():
    calls = calls_to([], lambda *_: b"true")
    assert await silent_of(calls, [partition(music(), 1, 2, 9)]) == []
    assert calls.sent[0][2] == keys_body([place_key(1, 2), place_key(1, 8)])


@pytest.mark.parametrize(
    "known, copies, heard, gone",
    [
        ([LOWER, UPPER], 1, 3, [2, 3]),
        ([LOWER], 3, 3, [2, 3]),
        ([LOWER, UPPER], 3, 3, [3]),
        ([LOWER, UPPER], 1, 2, [3]),
    ],
)
@in_virtual_time
async def test_a_table_that_only_does_not_answer_is_not_called_gone(known, copies, heard, gone):
    view = calls_to(known, no_leader, copies, heard).view
    view.nodes["n1"].report = missing([1, 2, 3])
    catalog = SimpleNamespace(tables={"living": music(1), "leaving": music(2)}, next_identifier=4)
    catalog.kept, catalog.missing_keys = list, MissingKeys()

    announce_gone(view, catalog, {2}, set())

    assert [each.members for each in view.links.asked] == [gone]


@pytest.mark.parametrize(
    "copies, heard, given_up, seconds",
    [
        (2, 3, (), 7),
        (1, 3, (), 4 + LOST_SECONDS_MAX),
        (1, 2, (), None),
        (3, 2, ["n3"], 7),
        (2, 2, ["n3"], 4 + LOST_SECONDS_MAX),
    ],
)
@in_virtual_time
async def test_a_silent_partition_is_given_up_only_if_all_nodes_answer_and_early_if_it_is_lost(
    monkeypatch, copies, heard, given_up, seconds
):
    def answer(*_):
        return b"false" if calls.clock.monotonic() < 4 else no_leader()

    monkeypatch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 3)
    calls = calls_to([LOWER, UPPER], answer, copies, heard)
    assert await seconds_until_settled(calls, given_up=given_up) == seconds


@pytest.mark.parametrize("missed, led", [([1], [LOWER, UPPER]), ([], [LOWER])])
@pytest.mark.parametrize("gone", ["nothing", "key", "copies"])
@in_virtual_time
async def test_a_decision_that_a_lock_may_need_is_given_up_only_if_its_nodes_cannot_read_it(
    monkeypatch, caplog, missed, led, gone
):
    monkeypatch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 3)
    calls = calls_to([LOWER, UPPER], no_leader, rebuilding=gone == "copies")
    calls.view.nodes["n1"].report = missing(missed)
    calls.view.leaders_of = lambda _: [SimpleNamespace(descriptor=each) for each in led]
    catalog = Catalog(MemoryItemStore())
    catalog.tables["other"] = music(2).changed(status="ACTIVE")
    catalog.missing_keys = SimpleNamespace(is_locked=lambda _: gone == "key")

    seconds = await seconds_until_settled(calls, music(1), catalog)

    assert seconds == (None if gone == "nothing" else 3)
    assert caplog.text.count("stator recover") == (gone == "nothing")


@pytest.mark.parametrize("is_kept", [True, False])
@in_virtual_time
async def test_a_table_that_is_kept_or_has_never_served_waits_only_for_a_time(monkeypatch, is_kept):
    monkeypatch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 3)
    deletion = Deletion(0, "JOB_ENDED", "", 9 if is_kept else None, is_unfinished=not is_kept)
    table = music().changed(status="DELETING", deletion=deletion)
    assert await seconds_until_settled(calls_to([LOWER, UPPER], no_leader, heard=1), table) == 3


@pytest.mark.parametrize("kept_until, seconds", [(None, None), (9, LOST_SECONDS_MAX)])
@in_virtual_time
async def test_no_survivor_is_given_up_during_a_recovery(kept_until, seconds):
    table = music().changed(status="DELETING", deletion=Deletion(0, "REQUESTED", "", kept_until))
    calls = calls_to([LOWER, UPPER], no_leader, copies=1)
    assert await seconds_until_settled(calls, table, is_recovering=True) == seconds


@pytest.mark.parametrize("frozen, is_lost", [(1, False), (2, True)])
@in_virtual_time
async def test_one_copy_that_still_reports_an_old_freeze_loses_no_partition(frozen, is_lost):
    view = calls_to([UPPER], no_leader).view
    replicas = view.replicas_of(1)
    view.replicas_of = lambda _: replicas
    for each in replicas[:frozen]:
        each.merged_by = SimpleNamespace(frozen_for=LOWER.generation)
    assert Copies(view, None, music(), set()).are_lost([UPPER]) is is_lost


@pytest.mark.parametrize(
    "partitions, answer, copies",
    [
        ([UPPER], lambda *_: b"true", 3),
        ([replace(it, replicas=it.replicas[:2]) for it in (LOWER, UPPER)], no_leader, 1),
    ],
)
@in_virtual_time
async def test_a_range_is_lost_if_it_is_missing_or_has_only_half_of_its_voters(
    partitions, answer, copies
):
    assert await seconds_until_settled(calls_to(partitions, answer, copies)) == LOST_SECONDS_MAX
