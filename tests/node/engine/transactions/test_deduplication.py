"""A write that an SDK sends again is done once."""

from __future__ import annotations

import asyncio
import copy
from dataclasses import replace
from types import SimpleNamespace

import orjson
import pytest

from stator_core.engine.full_disk import Space
from stator_core.errors import (
    ConditionalCheckFailedException,
    TransactionConflictException,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions.deduplication import Repeatable
from stator_node.engine.transport.frame_format import Status
from support.engine.held_executor import HeldExecutor
from support.engine.lone_pod import HIGH, LOW, TABLE, on_lone_pod, settled, status, stored_key
from support.engine.two_tables import AWAY, BOTH, add, on_two_tables
from support.small_cluster import CALLER


async def update(cluster, invocation, access_key="key", **members):
    caller = replace(CALLER, invocation=invocation, access_key=access_key)
    body = add(AWAY, ReturnValues="ALL_NEW", **members)["Update"]
    answer = await cluster.router.execute("UpdateItem", body, caller)
    return int(orjson.loads(answer)["Attributes"]["n"]["N"])


@on_two_tables
async def test_a_repeat_is_answered_as_before_by_the_next_leader_and_under_a_lock(cluster):
    assert [await update(cluster, each) for each in "xy"] == [1, 2]
    await cluster.leader(2).kill()
    await asyncio.sleep(1)
    await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))

    assert await update(cluster, "x") == 1
    with pytest.raises(TransactionConflictException):
        await update(cluster, "z")


@on_two_tables
async def test_a_refusal_another_body_and_another_key_make_no_repeat(cluster):
    exists = {"ConditionExpression": "attribute_exists(pk)"}
    with pytest.raises(ConditionalCheckFailedException):
        await update(cluster, "x", **exists)

    assert await update(cluster, "x") == 1
    assert await update(cluster, "x", **exists) == 2
    assert await update(cluster, "x", "another key") == 3


@on_lone_pod
async def test_a_full_disk_refuses_a_write_that_may_be_a_repeat_like_any_other(pod):
    pod.hosted.commit.space, put = Space.FULL, {"TableName": "Music", "Item": {"pk": {"S": LOW}}}

    answer = pod.ask(OperationCode.WRITE_ONCE, ["PutItem", put, "call"])
    await settled()

    assert status(answer) is Status.REFUSED and pod.store.get(stored_key(LOW)) is None


@on_lone_pod
async def test_a_repeat_is_answered_only_by_the_partition_that_has_its_item_now(pod):
    write = ["PutItem", {"TableName": "Music", "Item": {"pk": {"S": HIGH}}}, "call"]
    pod.ask(OperationCode.WRITE_ONCE, write)
    await settled()
    await pod.split()

    assert status(pod.ask(OperationCode.WRITE_ONCE, write)) is Status.REDIRECT


def test_a_strong_tables_write_goes_to_its_log_of_regions_like_any_other():
    strong, put = copy.copy(TABLE), {"TableName": "Music", "Item": {"pk": {"S": LOW}}}
    object.__setattr__(strong, "strong", "a log")
    write = Repeatable("PutItem", put, "call", lambda _: strong)

    assert write.write(SimpleNamespace(write=lambda *asked: asked)) == (strong, write.request)


def test_a_write_announces_its_reads_and_that_of_a_strong_table_is_guarded_too():
    executor, guarded = HeldExecutor(), []
    executor.reads_of, executor.write = lambda *_: [("items", b"key")], lambda *_: None
    write = Repeatable(
        "PutItem", {"TableName": "Music", "Item": {"pk": {"S": LOW}}}, "call", lambda _: TABLE
    )
    for write.table in (TABLE, SimpleNamespace(strong=True)):
        write.write(executor, SimpleNamespace(check=guarded.append))
    assert [family for family, _ in executor.needed] == ["transactions", "items"]
    assert guarded == [stored_key(LOW)] * 2
