"""Transactions on a contended item wait for it at its leader, for a bounded time."""

import asyncio
from collections import Counter

import pytest

from stator_core.errors import TransactionCanceledException, TransactionInProgressException
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions.lock_queues import WAIT_SECONDS_MAX
from support.engine.two_tables import AWAY, HOME, add, codes_of, on_two_tables

CONFLICT = ["None", "TransactionConflict"]


def order(cluster, name, **members):
    return cluster.write(add(HOME, name), add(AWAY), **members)


async def contend(cluster, **members):
    """One transaction holds the shared item until `go_on`, and another has met its lock."""
    await cluster.stop_before(OperationCode.DECIDE, order(cluster, "holder", **members))
    assert await codes_of(order(cluster, "first")) == CONFLICT


@on_two_tables
async def test_nearly_all_transactions_of_32_clients_on_one_item_succeed(cluster):
    log, succeeded = cluster.leader(2).partitions[2].log, Counter()
    before = log.applied

    async def client(name):
        for _ in range(3):
            try:
                await order(cluster, name)
            except TransactionCanceledException:
                continue
            succeeded[name] += 1

    await asyncio.gather(*(client(str(number)) for number in range(32)))

    assert await cluster.count(AWAY) == succeeded.total() >= 90
    assert log.applied - before < 1.2 * succeeded.total()


@on_two_tables
async def test_single_writes_and_decisions_take_their_turn_in_the_queue(cluster):
    await contend(cluster)
    update = add(AWAY)["Update"] | {"ReturnValues": "ALL_NEW"}
    waiting = []
    for call in (
        lambda: order(cluster, "b"),
        lambda: cluster.write(add(AWAY)),
        lambda: cluster.execute("UpdateItem", **update),
        lambda: order(cluster, "c"),
    ):
        waiting.append(asyncio.ensure_future(call()))
        await asyncio.sleep(0.02)

    cluster.go_on()

    assert (await asyncio.gather(*waiting))[2]["Attributes"]["n"] == {"N": "4"}
    assert await cluster.count(AWAY) == 5


@on_two_tables
async def test_a_transaction_is_cancelled_if_the_lock_does_not_end(cluster):
    await contend(cluster)
    began = cluster.clock.monotonic()
    assert await codes_of(order(cluster, "b")) == CONFLICT
    assert cluster.clock.monotonic() - began == pytest.approx(WAIT_SECONDS_MAX, abs=0.05)


@on_two_tables
async def test_neither_an_older_transaction_nor_a_retry_of_the_holder_waits(cluster):
    older = await cluster.stop_before(OperationCode.PREPARE, order(cluster, "older"))
    older_goes_on = cluster.go_on
    await contend(cluster, ClientRequestToken="t")

    async with asyncio.timeout(WAIT_SECONDS_MAX / 2):
        older_goes_on()
        assert await codes_of(older) == CONFLICT
        with pytest.raises(TransactionInProgressException):
            await order(cluster, "holder", ClientRequestToken="t")


@on_two_tables
async def test_transactions_without_other_locks_wait_longer_in_a_queue_that_moves(cluster):
    await contend(cluster)
    calls = asyncio.gather(*(order(cluster, name) for name in "bcdef"))
    for _ in range(5):
        await asyncio.sleep(WAIT_SECONDS_MAX / 2)
        cluster.go_on()
        await cluster.stop_before(OperationCode.DECIDE, None)
    cluster.go_on()

    await calls
    assert await cluster.count(AWAY) == 6
