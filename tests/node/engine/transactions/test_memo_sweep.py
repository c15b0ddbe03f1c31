"""A memo is deleted only after its end, by an entry whose stamp is past that end."""

import asyncio
from functools import partial
from types import SimpleNamespace

import pytest

from stator_core.clock import HybridClock, stamp_at
from stator_core.model.formats.transaction_format import MEMO, Memo, bounds, memo_write
from stator_node.engine.transactions.memo_sweep import ROUND_SECONDS, run, sweep
from support.engine.held_commit import HeldCommit
from support.virtual_hosts import in_virtual_time

OVER, RENEWED, RUNNING = (MEMO + letter * 28 for letter in (b"a", b"b", b"c"))
EARLY, LATE = Memo(stamp_at(9_000)), Memo(stamp_at(11_000))


async def left_at(commit, seconds, stamps):
    clock = SimpleNamespace(now=lambda: seconds)
    sweeping = asyncio.create_task(sweep(commit, partial(bounds, MEMO), clock, stamps))
    await asyncio.sleep(0.1)
    commit.apply()
    await asyncio.wait_for(sweeping, 1)
    return [key for key, _ in commit.store.cursor("transactions", *bounds(MEMO))]


@in_virtual_time
async def test_a_memo_that_runs_or_is_being_renewed_is_left_to_a_later_round():
    commit, stamps = HeldCommit(), HybridClock()
    commit.apply(memo_write(OVER, EARLY), memo_write(RENEWED, EARLY), memo_write(RUNNING, LATE))
    commit.stage_together([memo_write(RENEWED, LATE)])

    assert await left_at(commit, 10, stamps) == [RENEWED, RUNNING]
    assert stamps.last > EARLY.until, "also if the wall clock now goes back"
    assert await left_at(commit, 12, stamps) == []


@in_virtual_time
async def test_a_pod_sweeps_only_the_partitions_that_it_leads():
    state = SimpleNamespace(item_bounds=lambda: (b"", b"z"))
    led, followed = (
        SimpleNamespace(commit=HeldCommit(), state=state, may_write=it) for it in (True, False)
    )
    for each in (led, followed):
        each.commit.apply(memo_write(OVER, EARLY))
    clock = SimpleNamespace(now=lambda: 10)
    sweeping = asyncio.create_task(run({1: followed, 2: led}, clock, HybridClock()))

    await asyncio.sleep(ROUND_SECONDS + 1)

    assert [each.commit.record(OVER) is None for each in (led, followed)] == [True, False]
    sweeping.cancel()


@in_virtual_time
async def test_a_partition_without_memos_is_not_read_again():
    commit = HeldCommit()
    await left_at(commit, 10, HybridClock())

    await sweep(commit, pytest.fail, None, None)


@in_virtual_time
async def test_a_sweep_that_could_not_run_is_made_up_for():
    commit = HeldCommit()
    commit.apply(memo_write(OVER, EARLY))
    await sweep(commit, lambda: None, None, None)
    assert await left_at(commit, 10, HybridClock()) == []
