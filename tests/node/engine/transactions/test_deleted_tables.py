"""A table that is deleted amid a transaction leaves the others whole, and nothing locked."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.model.formats.transaction_format import DECISION, LOCK
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import TRANSACTIONS
from stator_node.engine.transactions import recovery
from stator_node.engine.transactions.deleted_tables import announce_gone, is_settled
from stator_node.engine.transactions.recovery import Recovery
from support.scripted_calls import ScriptedCalls
from support.scripted_links import ScriptedLinks, music, partition
from support.two_tables import AWAY, BOTH, HOME, on_two_tables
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
        pod.node.host.lifecycle.destroy(1, pod.partitions[1].replica_id, lambda: None)

    await delete(cluster, HOME)

    assert [1 in pod.partitions for pod in cluster.pods] == [False] * 3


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


def test_a_table_that_only_does_not_answer_is_not_called_gone():
    node = SimpleNamespace(node_id="n1", report={TRANSACTIONS: {"missed": [1, 2, 3]}})
    view = SimpleNamespace(fresh=lambda: [node], links=ScriptedLinks())

    announce_gone(view, SimpleNamespace(tables={"living": music(1), "leaving": music(2)}), {2})

    assert [each.members for each in view.links.asked] == [[2, 3]]
