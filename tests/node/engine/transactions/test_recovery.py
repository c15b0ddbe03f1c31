"""What a gateway leaves behind is finished or undone without it."""

from __future__ import annotations

import asyncio
from types import SimpleNamespace

import pytest

from stator_core.engine.transactions.steps import attempt_id
from stator_core.errors import (
    ServiceUnavailable,
)
from stator_core.model.formats.transaction_format import (
    DECISION,
    LOCK,
    MEMO,
    Decision,
    Effect,
    bounds,
    decision_write,
    lock_write,
)
from stator_core.model.sizes import LARGE_VALUE_BYTES
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions import memo_sweep
from stator_node.engine.transactions.recovery import (
    BYTES_PER_FURTHER_SECOND,
    CLAIM_SECONDS,
    LOCK_SECONDS_MAX,
    Recovery,
)
from stator_node.pending import Pending, Tasks, as_pending
from support.engine.held_commit import HeldCommit, lock_on
from support.engine.scripted_links import LoopClock
from support.engine.two_tables import BOTH, on_two_tables
from support.virtual_hosts import in_virtual_time


@pytest.mark.parametrize("step, count", [(OperationCode.DECIDE, 0), (OperationCode.FINISH, 1)])
@on_two_tables
async def test_within_two_seconds_nothing_is_left(cluster, step, count):
    await cluster.stop_before(step, cluster.write(*BOTH))
    assert not cluster.is_at_rest()

    await asyncio.sleep(2)

    assert cluster.is_at_rest()
    assert await cluster.counts() == (count, count)


@on_two_tables
async def test_a_gateway_that_was_too_slow_tries_again(cluster):
    call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    await cluster.until(cluster.is_at_rest)

    cluster.go_on()
    await call

    assert await cluster.counts() == (1, 1)


@pytest.fixture
def quick_sweep(monkeypatch):
    monkeypatch.setattr(memo_sweep, "ROUND_SECONDS", 0.5)


@pytest.mark.parametrize("is_clock_set_back", [False, True])
@on_two_tables
async def test_a_gateway_that_wakes_after_an_hour_commits_nothing(
    cluster, quick_sweep, is_clock_set_back
):
    call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    await asyncio.sleep(8)
    assert cluster.records(MEMO)
    cluster.clock.now = lambda: LoopClock().now() + 3_600
    await cluster.until(lambda: not cluster.records(MEMO))
    if is_clock_set_back:
        del cluster.clock.now

    cluster.go_on()

    with pytest.raises(ServiceUnavailable, match="Nothing was written"):
        await call
    assert await cluster.counts() == (0, 0)


@pytest.mark.parametrize("partition_id", [1, 2])
@on_two_tables
async def test_a_leaders_disk_fills_before_the_decision(cluster, partition_id):
    call = await cluster.stop_before(
        OperationCode.DECIDE, cluster.write(*BOTH, ClientRequestToken="t")
    )
    full = cluster.leader(partition_id)
    full.store.fail_with = "No space left on device"

    cluster.go_on()
    await cluster.until(full.node.ended.is_set)
    await full.kill()
    await asyncio.gather(call, return_exceptions=True)
    await cluster.until(cluster.is_at_rest)

    assert await cluster.counts() in ((0, 0), (1, 1))
    await cluster.write(*BOTH, ClientRequestToken="t")
    assert await cluster.counts() == (1, 1)


@on_two_tables
async def test_a_damaged_lock_is_finished_from_the_other_copies(cluster):
    call = await cluster.stop_before(OperationCode.DECIDE, cluster.write(*BOTH))
    (lock,) = cluster.records(LOCK)
    cluster.leader(2).store.write([("transactions", lock, b"\0" * 100)], sync=True)

    cluster.go_on()
    await call
    await cluster.until(cluster.is_at_rest)

    assert await cluster.counts() == (1, 1)


class Watched:
    """A leader and its lock resolver, which confirms no finish of the attempts in `silent`."""

    def __init__(self, *writes):
        self.partition_id, self.may_write, self.commit = 1, True, HeldCommit()
        self.commit.apply(*writes)
        self.tasks, self.silent, self.settled, self.meanwhile = Tasks(), [], [], lambda: None
        self.partitions = {1: self}
        recovery = Recovery(SimpleNamespace(partitions=self.partitions, clock=LoopClock()), self)
        recovery.watch(self)
        self.running = asyncio.create_task(recovery.run())

    def settle(self, locks, *, abort):
        self.settled.append((locks, abort))
        return as_pending(True)

    async def finish(self, finishes):
        self.meanwhile()
        return [each for each in finishes if each.attempt_id in self.silent]

    async def decisions(self):
        await asyncio.sleep(0.3)
        self.commit.apply()
        return [key[-16:] for key, _ in self.commit.store.cursor("transactions", *bounds(DECISION))]


FIRST, SECOND, ANCHOR = b"1" * 16, b"2" * 16, bytes(12)
DECISIONS = [decision_write(ANCHOR, Decision(each, 5, [ANCHOR])) for each in (FIRST, SECOND)]


@in_virtual_time
async def test_a_decision_stays_until_every_partition_has_confirmed_the_end_of_its_locks():
    leader = Watched(*DECISIONS)
    leader.silent = [SECOND]
    assert await leader.decisions() == [SECOND]

    leader.silent = []

    assert await leader.decisions() == []


@pytest.mark.parametrize("change", ["split", "frozen", "removed"])
@in_virtual_time
async def test_a_decision_is_deleted_only_by_the_partition_that_may_write_it(change):
    leader = Watched(*DECISIONS)
    if change == "split":
        leader.meanwhile = leader.commit.open.decisions.clear
    elif change == "removed":
        leader.partitions.clear()
    else:
        leader.may_write = False

    assert await leader.decisions() == [FIRST, SECOND]


@in_virtual_time
async def test_a_lock_is_given_its_time_and_one_in_flight_is_not_forgotten():
    leader = Watched(lock_write(lock := lock_on(b"an applied lock")))
    leader.commit.stage_together([lock_write(lock_on(b"a lock in flight"))])
    await asyncio.sleep(LOCK_SECONDS_MAX - 0.1)
    assert leader.settled == []

    await asyncio.sleep(0.4)

    assert leader.settled[0] == ([lock], True) and len(leader.commit.open.locks) == 2


@pytest.mark.parametrize(
    "is_loaded, size, seconds",
    [(True, 0, 0), (False, BYTES_PER_FURTHER_SECOND - 1, 1), (False, BYTES_PER_FURTHER_SECOND, 2)],
)
@in_virtual_time
async def test_a_lock_is_aborted_once_at_a_time_and_the_later_the_larger_it_is(
    is_loaded, size, seconds
):
    await asyncio.sleep(100)
    it, times = Watched(lock_write(lock_on(ANCHOR)._replace(size=size))), []
    it.commit.open.locks[ANCHOR] = is_loaded
    it.settle = lambda *_, **__: times.append(LoopClock().monotonic()) or Pending()
    await asyncio.sleep(4)
    assert times == [pytest.approx(100 + seconds, abs=0.3)]


@in_virtual_time
async def test_decisions_are_confirmed_by_one_task_which_ends_with_the_recovery():
    it, asked = Watched(*DECISIONS), []
    it.finish = lambda finishes: asked.append(finishes) or asyncio.sleep(60)
    await asyncio.sleep(1)
    it.running.cancel()
    await asyncio.sleep(1)
    assert len(asked) == len(asyncio.all_tasks()) == 1


@in_virtual_time
async def test_a_key_without_a_record_is_dropped_and_then_its_partition_is_left_alone():
    it = Watched()
    for left in ({}, {ANCHOR: False}):
        it.commit.open.locks[ANCHOR] = False
        await asyncio.sleep(1)
        assert it.commit.open.locks == left


@in_virtual_time
async def test_a_replica_with_a_damaged_lock_is_rebuilt():
    it, rebuilt = Watched(("transactions", LOCK + ANCHOR, b"damaged" * 9)), []
    it.running.cancel()
    it.clock, it.guard = LoopClock(), lambda _, work, *given: work(*given)
    it.repair = lambda hosted, _: rebuilt.append(hosted)
    (recovery := Recovery(it, it)).watch(it)
    it.running = asyncio.create_task(recovery.run())
    await asyncio.sleep(0.1)
    assert rebuilt == [it]


@pytest.mark.parametrize(
    "effect, lock_seconds, seconds", [(Effect.CLAIM, 1, CLAIM_SECONDS), (Effect.PUT, 3, 3)]
)
@in_virtual_time
async def test_a_claim_and_a_slow_attempts_lock_are_given_longer(effect, lock_seconds, seconds):
    lock = lock_on(ANCHOR)._replace(effect=effect)
    attempt = lock.attempt._replace(id=attempt_id(1, 7, lock_seconds))
    it = Watched(lock_write(lock._replace(attempt=attempt)))
    await asyncio.sleep(seconds - 0.1)
    assert not it.settled
    await asyncio.sleep(0.4)
    assert it.settled


@pytest.mark.parametrize("has_ended", [False, True])
@in_virtual_time
async def test_a_large_lock_is_read_once_until_it_has_ended_and_its_image_is_not_kept(has_ended):
    lock = lock_on(ANCHOR)._replace(effect=Effect.PUT, image=bytes(LARGE_VALUE_BYTES))
    it, reads, settled = Watched(lock_write(lock)), [], []
    applied_record = it.commit.applied_record
    it.commit.applied_record = lambda key: reads.append(key) or applied_record(key)
    it.settle = lambda locks, **_: settled.append(locks) or as_pending(has_ended)
    await asyncio.sleep(LOCK_SECONDS_MAX - 0.1)
    assert len(reads) == 1

    await asyncio.sleep(1)

    assert settled[0] == [lock._replace(image=b"")] and (len(reads) > 1) is has_ended
