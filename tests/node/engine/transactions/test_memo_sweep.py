"""A memo is deleted only after its end, by an entry whose stamp is past that end."""

import asyncio
from functools import partial
from types import SimpleNamespace

import pytest

from stator_core.clock import HybridClock, stamp_at
from stator_core.engine.scheduling import WorkClass
from stator_core.model.formats.transaction_format import MEMO, Memo, bounds, memo_write
from stator_node.engine.transactions import memo_sweep
from stator_node.engine.transactions.memo_sweep import ROUND_SECONDS, run, sweep
from stator_node.interfaces import StorageLocked
from stator_node.memory import MemoryItemStore
from stator_node.scheduler import running_scheduler
from support.encrypted_stores import Encryption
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


@pytest.mark.parametrize("seconds, last", [(300, WorkClass.HOUSEKEEPING), (700, WorkClass.PAGES)])
@in_virtual_time
async def test_a_sweep_that_has_fallen_behind_takes_a_larger_share(monkeypatch, seconds, last):
    commit, scheduler, classes = HeldCommit(), running_scheduler(), []
    commit.apply(*(memo_write(OVER + b"%03d" % number, EARLY) for number in range(200)))
    commit._propose_soon = lambda: commit.collecting.operations and loop.call_soon(commit.apply)
    loop, next_slice = asyncio.get_running_loop(), scheduler.next_slice
    scheduler.next_slice = lambda work_class: classes.append(work_class) or next_slice(work_class)
    monkeypatch.setattr(memo_sweep, "SLICE_MEMOS", 1)

    assert await left_at(commit, seconds, HybridClock()) == []
    assert (classes[0], classes[-1]) == (WorkClass.HOUSEKEEPING, last)


@in_virtual_time
async def test_a_table_without_its_key_does_not_keep_the_memos_of_others(monkeypatch):
    commit = HeldCommit()
    store = commit.store = Encryption()(MemoryItemStore())
    commit.apply(memo_write(OVER, EARLY), memo_write(RUNNING, EARLY))
    value = store.entries.value

    def unless_locked(family, key, encrypted):
        if key == OVER:
            raise StorageLocked("the key is disabled", key)
        return value(family, key, encrypted)

    with monkeypatch.context() as patch:
        patch.setattr(store.entries, "value", unless_locked)
        store.entries._ciphers.clear()
        clock = SimpleNamespace(now=lambda: 10)
        sweeping = asyncio.create_task(sweep(commit, partial(bounds, MEMO), clock, HybridClock()))
        await asyncio.sleep(0.1)
        commit.apply()
        await sweeping

    assert [key for key, _ in store.cursor("transactions", *bounds(MEMO))] == [OVER]
    assert commit.open.may_have_memos
