"""In one process a transaction is one batch, and nobody hears of it before its sync."""

from __future__ import annotations

import asyncio

import orjson
import pytest

from stator_core.engine.full_disk import Space
from stator_core.engine.transactions.invocations import Invocation
from stator_core.errors import (
    InternalServerError,
    ServiceUnavailable,
    TransactionCanceledException,
)
from stator_core.model.formats.transaction_format import MEMO, bounds
from stator_node.engine.transactions import memo_sweep
from stator_node.engine.transactions.one_process import PRIMARY, OneProcess
from support import virtual_time
from support.engine.held_executor import HeldExecutor, put_action
from support.engine.scripted_links import music
from support.engine.two_tables import add
from support.one_node import Node, item, key, table_body


def write(node, token="t"):
    actions = [add("Music", Key=key(sk=each)) for each in "12"]
    return node.send("TransactWriteItems", {"TransactItems": actions, "ClientRequestToken": token})


async def counts(node):
    return [int(each["n"]["N"]) for each in (await node.call("Scan", TableName="Music"))["Items"]]


async def started():
    node = Node()
    await node.create(table_body())
    return node


def test_items_and_token_are_one_synced_batch_and_the_token_lasts_ten_minutes():
    async def run():
        node = await started()
        node.store.done.clear()
        await write(node)
        ((_, _, synced),) = node.store.done
        assert synced

        node = Node(await node.crash())
        for seconds, count in ((599, 1), (2, 2)):
            node.clock.advance(seconds)
            await write(node)
            assert await counts(node) == [count, count]

    virtual_time.run(run())


def test_a_replay_and_a_read_wait_for_the_sync():
    async def run():
        node = await started()
        node.store.hold()
        calls = [write(node), write(node)]
        await asyncio.sleep(1)
        gets = [{"Get": {"TableName": "Music", "Key": key()}}]
        calls += [write(node), node.send("TransactGetItems", {"TransactItems": gets})]
        await asyncio.sleep(1)
        assert not any(each.done for each in calls)

        node.store.release()
        answers = [orjson.loads(await each) for each in calls]
        assert answers == [{}, {}, {}, {"Responses": [{"Item": item(n=1)}]}]

    virtual_time.run(run())


def test_a_full_disk_leaves_neither_items_nor_token():
    async def run():
        node = await started()
        node.store.fail_with = "No space left on device"
        with pytest.raises(InternalServerError):
            await write(node)
        assert await counts(node) == []

        node.store.fail_with = None
        await asyncio.sleep(2)
        await write(node)
        assert await counts(node) == [1, 1]

    virtual_time.run(run())


def test_tokens_leave_the_disk_when_their_time_is_over(monkeypatch):
    monkeypatch.setattr(memo_sweep, "SLICE_MEMOS", 2)

    async def run():
        node = await started()
        sweeping = asyncio.ensure_future(memo_sweep.run_alone(node.commit, node.clock))
        kept = []
        for tokens in ("abcde", "f", "", "g", ""):
            for token in tokens:
                await write(node, token)
            node.clock.advance(400)
            await asyncio.sleep(memo_sweep.ROUND_SECONDS + 1)
            kept.append(len(list(node.store.cursor("transactions", *bounds(MEMO)))))
        sweeping.cancel()
        assert kept == [5, 1, 0, 1, 0]

    virtual_time.run(run())


def test_a_read_is_announced_and_charged_by_size_unless_an_item_is_throttled():
    executor, items = HeldExecutor(), [(None, b"a"), (None, b"absent")]
    executor.keep(b"a", 5_000)
    assert OneProcess(executor, None).read(items).result() == [(b"{}", 5_000), None]
    assert executor.needed == [("items", b"a"), ("items", b"absent")]

    executor.throttled = [b"absent"]
    with pytest.raises(TransactionCanceledException, match="None, Throttling"):
        OneProcess(executor, None).read(items)
    assert executor.charged == [4, 2]


def test_a_write_tells_a_replay_and_a_cancellation_and_is_refused_by_a_full_disk():
    executor, token = HeldExecutor(), (b"t" * 16, b"f" * 16)
    actions = [
        put_action(music(), "a", ConditionExpression="attribute_not_exists(pk)"),
        put_action(music(), "b"),
    ]
    first, again, other = (
        OneProcess(executor, None).write(actions, each) for each in (token, token, None)
    )
    executor.commit.apply()
    assert (first.result().replayed, again.result().replayed) == (False, True)
    assert isinstance(other.error, TransactionCanceledException)
    assert [key for _, key in executor.needed[:3]] == [
        MEMO + PRIMARY + token[0],
        *(it.key for it in actions),
    ]

    executor.commit.space = Space.FULL
    with pytest.raises(ServiceUnavailable, match="disk is full"):
        OneProcess(executor, None).write(actions, None)


@pytest.mark.parametrize("is_resent", [False, True])
def test_only_a_resent_calls_cancellation_also_cancels_its_other_attempts(is_resent):
    executor, token = HeldExecutor(), (b"t" * 16, b"f" * 16)
    engine, call = OneProcess(executor, None), Invocation(b"n" * 16, 0, False)
    actions = [put_action(music(), "a", ConditionExpression="attribute_exists(pk)")]

    engine.write(actions, token, call._replace(is_resent=is_resent))
    engine.write([put_action(music(), "a")], None)
    late = engine.write(actions, token, call)
    executor.commit.apply()

    assert isinstance(late.error, TransactionCanceledException) is is_resent
