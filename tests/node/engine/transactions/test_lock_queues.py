"""Transactions on a contended item wait for it at its leader, for a bounded time."""

import asyncio
from collections import Counter
from types import SimpleNamespace

import pytest

from stator_core.engine.transactions.messages import step_body
from stator_core.engine.transactions.steps import attempt_id
from stator_core.errors import TransactionCanceledException, TransactionInProgressException
from stator_core.model.formats.transaction_format import LOCK, NO_DIGEST, Attempt
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions import lock_queues
from stator_node.engine.transactions.lock_queues import (
    CONTENDED_SECONDS,
    LONE_WAITS_MAX,
    WAIT_SECONDS_MAX,
    WAITER_BYTES,
    WOKEN_AT_ONCE,
    LockQueues,
)
from support.engine.held_commit import lock_on
from support.engine.two_tables import AWAY, HOME, add, codes_of, on_two_tables
from support.virtual_hosts import in_virtual_time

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


def attempt(began, token=NO_DIGEST):
    return Attempt(attempt_id(began, 7), bytes(12), token)


def prepare(began, token=NO_DIGEST, is_alone=False):
    body = step_body(attempt(began, token), is_alone=is_alone)
    return SimpleNamespace(name=began, operation=OperationCode.PREPARE, body=body, flags=0)


def single_write():
    return SimpleNamespace(name="put", operation=OperationCode.PUT_ITEM, body=b"", flags=0)


class Leader:
    """Its items a and b are contended, and held by an attempt that began at 1 with a token."""

    def __init__(self):
        self.handled, self.locks, self.on_handled = [], {}, lambda _: None
        self.queues, self.record = (
            LockQueues(asyncio.get_running_loop(), self._handle),
            self.locks.get,
        )
        assert not self.meet(prepare(2), b"a") and not self.meet(prepare(2), b"b")

    def _handle(self, request):
        self.handled.append(request.name)
        self.on_handled(request)

    def meet(self, request, key=b"a"):
        return self.queues.add(request, [lock_on(key)._replace(attempt=attempt(1, b"t" * 16))])

    def unlock(self, is_locked_again=False):
        self.queues.unlocked(self, b"a")
        self.locks[LOCK + b"a"] = b"a lock" if is_locked_again else None
        self.queues.wake()


@in_virtual_time
async def test_only_younger_attempts_of_other_tokens_wait_and_single_writes_behind_them():
    it = Leader()
    for request in (single_write(), prepare(0), prepare(1), prepare(2, b"t" * 16)):
        assert not it.meet(request)
    for request in (prepare(5, b"o" * 16), prepare(3), prepare(4), single_write(), prepare(6)):
        assert it.meet(request)

    it.unlock()
    await asyncio.sleep(1)

    assert it.handled == [3, 4, 5, "put", 6]


@in_virtual_time
async def test_waiters_are_woken_a_few_at_a_time_until_one_has_the_lock():
    it, last = Leader(), 2 + WOKEN_AT_ONCE
    it.on_handled = lambda request: request.name == last and it.locks.update({LOCK + b"a": b"its"})
    assert all(it.meet(prepare(began)) for began in range(2, last + 5))

    it.unlock()
    assert it.handled == [*range(2, last)]
    await asyncio.sleep(0.01)
    assert it.handled == [*range(2, last + 1)]


@pytest.mark.parametrize(
    "is_alone, moves, waits",
    [(False, 1, 1), (True, 0, 1), (True, 2, 3), (True, 20, LONE_WAITS_MAX)],
)
@in_virtual_time
async def test_a_wait_is_renewed_only_for_who_holds_no_lock_in_a_queue_that_moves(
    is_alone, moves, waits
):
    it, waited = Leader(), 0
    it.meet(prepare(2, is_alone=is_alone))
    await asyncio.sleep(0.01)
    while not it.handled:
        if waited < moves:
            it.unlock(is_locked_again=True)
        await asyncio.sleep(WAIT_SECONDS_MAX)
        waited += 1
    assert waited == waits


@in_virtual_time
async def test_who_is_woken_and_meets_another_lock_waits_on_only_until_its_first_deadline():
    it, waits = Leader(), []
    it.meet(request := prepare(2))
    it.on_handled = lambda _: waits.append(it.meet(request, b"b"))
    await asyncio.sleep(WAIT_SECONDS_MAX - 0.01)

    it.unlock()
    await asyncio.sleep(0.02)

    assert waits == [True, False]


@in_virtual_time
async def test_waiting_requests_are_bounded_in_bytes(monkeypatch):
    monkeypatch.setattr(lock_queues, "WAITING_BYTES_MAX", 2 * (len(prepare(2).body) + WAITER_BYTES))
    it = Leader()
    for _ in range(2):
        assert [it.meet(prepare(2)) for _ in range(3)] == [True, True, False]
        it.unlock()


@in_virtual_time
async def test_an_item_is_contended_for_a_while_and_only_the_latest_are_remembered(monkeypatch):
    monkeypatch.setattr(lock_queues, "CONTENDED_ITEMS_MAX", 2)
    it = Leader()
    contended = lambda: [key for key in (b"a", b"b", b"c") if it.queues.is_contended([key])]
    it.meet(prepare(2), b"a")
    it.meet(prepare(2), b"c")
    assert contended() == [b"a", b"c"]

    await asyncio.sleep(0.1)
    it.unlock()
    await asyncio.sleep(CONTENDED_SECONDS - 0.05)
    assert contended() == [b"a"]
