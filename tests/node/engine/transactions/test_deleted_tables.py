"""A table that is deleted amid a transaction leaves the others whole, and nothing locked."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.state import place_key
from stator_core.engine.transactions.messages import keys_body
from stator_core.errors import ServiceUnavailable
from stator_core.model.evidence.replicas import SupervisorOrdered
from stator_core.model.formats.transaction_format import DECISION, LOCK
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import TRANSACTIONS
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transactions import deleted_tables, recovery
from stator_node.engine.transactions.deleted_tables import (
    LOST_SECONDS_MAX,
    announce_gone,
    is_settled,
    until_settled,
)
from stator_node.engine.transactions.recovery import Recovery
from stator_node.memory import MemoryItemStore
from support.engine.scripted_calls import ScriptedCalls
from support.engine.scripted_links import ScriptedLinks, music, partition
from support.engine.two_tables import AWAY, BOTH, HOME, on_two_tables
from support.virtual_hosts import in_virtual_time


async def delete(cluster, name):
    await cluster.execute("DeleteTable", TableName=name)
    await cluster.until(lambda: name not in cluster.catalog.tables)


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
    for pod in cluster.pods[:2]:
        pod.node.host.lifecycle.destroy(
            SupervisorOrdered(1, pod.partitions[1].replica_id), lambda: None
        )

    await delete(cluster, HOME)

    assert [1 in pod.partitions for pod in cluster.pods] == [False] * 3


@on_two_tables
async def test_a_replaced_supervisor_does_not_call_its_successors_table_gone(cluster):
    """It was paused before the tables were created, and the nodes have not seen a later epoch."""
    outdated = Catalog(MemoryItemStore())
    next(outdated.identifiers())  # for a CreateTable that it refused, and so never stored
    # A node reports the primary's table from when it asks for an outcome until it has the answer.
    for node in cluster.view.fresh():
        node.report[TRANSACTIONS] = {"missed": [cluster.catalog.tables[HOME].identifier]}

    announce_gone(cluster.view, outdated, ())

    call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    assert await cluster.count(AWAY) == 0  # The read meets the lock, and must leave it.
    cluster.go_on()
    await call
    assert await cluster.counts() == (1, 1)


LOWER, UPPER = partition(music(), 1, 0, 9), partition(music(), 2, 9, HASH_SPACE)


@pytest.mark.parametrize(
    "known, answer, verdict",
    [
        ([LOWER, UPPER], b"true", True),
        ([LOWER, UPPER], b"false", False),
        ([LOWER], b"true", None),
        ([UPPER], b"true", None),
    ],
)
@in_virtual_time
async def test_a_table_is_settled_only_if_partitions_of_all_hashes_say_so(known, answer, verdict):
    calls = ScriptedCalls(lambda *_: answer)
    calls.view.partitions_of = lambda *_: known

    assert await is_settled(calls, 1) is verdict


@pytest.mark.parametrize("pods, gone", [(1, [2, 3]), (2, [3])])
def test_a_table_that_only_does_not_answer_is_not_called_gone(pods, gone):
    node = SimpleNamespace(node_id="n1", report={TRANSACTIONS: {"missed": [1, 2, 3]}})
    view = SimpleNamespace(fresh=lambda: [node], nodes=[node] * pods, links=ScriptedLinks())
    view.replicas_of = lambda _: []
    catalog = SimpleNamespace(tables={"living": music(1), "leaving": music(2)}, next_identifier=4)
    catalog.kept, catalog.missing_keys = list, SimpleNamespace(is_locked=lambda _: True)

    announce_gone(view, catalog, {2})

    assert [each.members for each in view.links.asked] == [gone]


NO_OTHERS = SimpleNamespace(tables={})


def calls_to(partitions, answer, copies=3, heard=3):
    calls = ScriptedCalls(answer)
    calls.view.partitions_of = lambda _, start, end: [
        it for it in partitions if start < it.range.end
    ]
    calls.view.replicas_of = lambda _: (
        [SimpleNamespace(descriptor=it, said={}) for it in partitions] * copies
    )
    calls.view.nodes = [SimpleNamespace(report={}) for _ in range(3)]
    calls.view.fresh = lambda: calls.view.nodes[:heard]
    return calls


def no_leader(*_):
    raise ServiceUnavailable("no leader")


@pytest.mark.parametrize(
    "copies, heard, patience", [(2, 3, 3), (1, 2, 3), (1, 3, LOST_SECONDS_MAX)]
)
@in_virtual_time
async def test_a_silent_partition_is_given_up_early_only_if_its_majority_is_surely_lost(
    monkeypatch, copies, heard, patience
):
    monkeypatch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 3)
    calls = calls_to(
        [LOWER, UPPER],
        lambda *_: b"false" if calls.clock.monotonic() < 4 else no_leader(),
        copies,
        heard,
    )
    await asyncio.wait_for(
        until_settled(calls, music(), lambda _: asyncio.sleep(0, True), NO_OTHERS), 9
    )
    assert calls.clock.monotonic() == pytest.approx(4 + patience, abs=0.2)


@pytest.mark.parametrize("is_described, seconds", [(True, 0), (False, LOST_SECONDS_MAX)])
@in_virtual_time
async def test_beside_a_node_without_transactions_only_the_description_is_waited_for(
    is_described, seconds
):
    calls = calls_to([], no_leader)
    calls.view.all_know_transactions = lambda: False
    await asyncio.wait_for(
        until_settled(calls, music(), lambda _: asyncio.sleep(0, is_described), NO_OTHERS), 9
    )
    assert calls.clock.monotonic() == pytest.approx(seconds, abs=0.2)


@in_virtual_time
async def test_each_partition_is_asked_for_its_whole_range_and_an_early_gap_counts():
    calls = calls_to(
        [partition(music(), 3, 0, 1), partition(music(), 1, 2, 9), UPPER], lambda *_: b"true"
    )
    assert await is_settled(calls, 1) is None
    assert calls.sent[1][2] == keys_body([place_key(1, 2), place_key(1, 8)])


@pytest.mark.parametrize(
    "partitions, copies",
    [([UPPER], 3), ([replace(it, replicas=it.replicas[:2]) for it in (LOWER, UPPER)], 1)],
)
@in_virtual_time
async def test_a_table_is_lost_if_a_range_is_missing_or_has_only_half_of_its_voters(
    partitions, copies
):
    calls = calls_to(partitions, no_leader, copies)
    await asyncio.wait_for(
        until_settled(calls, music(), lambda _: asyncio.sleep(0, True), NO_OTHERS), 3
    )
    assert calls.clock.monotonic() > LOST_SECONDS_MAX


@pytest.mark.parametrize("missed, led", [([1], [LOWER, UPPER]), ([], [LOWER])])
@in_virtual_time
async def test_no_time_gives_up_a_decision_that_a_lock_may_need(monkeypatch, caplog, missed, led):
    monkeypatch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 1)
    calls, catalog = calls_to([LOWER, UPPER], no_leader, heard=1), Catalog(MemoryItemStore())
    catalog.tables["other"] = music(2).changed(status="ACTIVE")
    calls.view.nodes[0].report = {TRANSACTIONS: {"missed": missed}}
    calls.view.leaders_of = lambda _: [SimpleNamespace(descriptor=each) for each in led]
    waiting = asyncio.create_task(
        until_settled(calls, music(1), lambda _: asyncio.sleep(0, True), catalog)
    )

    await asyncio.sleep(20)
    assert not waiting.done() and caplog.text.count("stator recover") == 1

    calls.view.nodes[0].report, led = {}, [LOWER, UPPER]
    await asyncio.wait_for(waiting, 3)


@pytest.mark.parametrize("gone", ["key", "copies"])
@in_virtual_time
async def test_an_awaited_decision_is_given_up_if_its_nodes_cannot_read_it(monkeypatch, gone):
    monkeypatch.setattr(deleted_tables, "AWAY_SECONDS_MAX", 1)
    calls, catalog = calls_to([LOWER, UPPER], no_leader), Catalog(MemoryItemStore())
    calls.view.nodes[0].report = {TRANSACTIONS: {"missed": [1]}}
    replicas = calls.view.replicas_of(1)
    calls.view.replicas_of = lambda _: replicas
    waiting = asyncio.create_task(
        until_settled(calls, music(1), lambda _: asyncio.sleep(0, True), catalog)
    )
    await asyncio.sleep(20)
    assert not waiting.done()

    if gone == "key":
        catalog.missing_keys = SimpleNamespace(is_locked=lambda _: True)
    else:
        replicas[0].said["rebuilding"] = True  # The copies of one partition share this object.

    await asyncio.wait_for(waiting, 3)
