"""Slices of background work on an event loop, by a clock that only the work moves."""

from __future__ import annotations

import asyncio

import pytest
import uvloop

from stator_core.engine.scheduling import (
    BATCH_BYTES,
    BATCH_DEBT_SECONDS_MAX,
    BATCH_SHARE,
    LEAST_SHARES,
    Clients,
    WorkClass,
)
from stator_node.memory import ManualClock
from stator_node.scheduler import Batches, running_scheduler, scheduler_of
from support import virtual_time

STEP_SECONDS = 0.000_03

on_both_loops = pytest.mark.parametrize("run", [virtual_time.run, uvloop.run])


def timed() -> ManualClock:
    clock = ManualClock()
    scheduler_of(asyncio.get_running_loop(), clock.monotonic)
    return clock


async def work(clock: ManualClock, steps: int, work_class=WorkClass.JOBS) -> None:
    for _ in range(steps):
        await running_scheduler().give_way(work_class)
        clock.advance(STEP_SECONDS)


def figures(work_class: WorkClass) -> list[float]:
    return [
        value
        for family in running_scheduler().families()
        for labels, value in family.samples
        if labels == {"class": work_class}
    ]


@on_both_loops
def test_work_has_all_of_an_idle_loop_and_lets_it_turn_several_times_a_millisecond(run):
    async def main():
        clock = timed()
        working, longest = asyncio.create_task(work(clock, 1_000)), 0.0
        while not working.done():
            before = clock.monotonic()
            await asyncio.sleep(0)
            longest = max(longest, clock.monotonic() - before)
        assert 0 < longest < 0.000_25
        assert figures(WorkClass.JOBS)[0] == pytest.approx(1_000 * STEP_SECONDS)

    run(main())


@on_both_loops
@pytest.mark.parametrize("turn", [0.000_1, 0.01])
def test_beside_clients_that_fill_every_turn_work_gets_its_least_share(run, turn):
    async def main():
        clock = timed()
        await work(clock, 1)  # The scheduler sees what an empty turn takes.
        await asyncio.sleep(0)
        working = asyncio.create_task(work(clock, 500))
        while not working.done():
            clock.advance(turn)
            await asyncio.sleep(0)
        taken, waited = figures(WorkClass.JOBS)
        assert taken / clock.monotonic() == pytest.approx(LEAST_SHARES[WorkClass.JOBS], rel=0.15)
        assert waited > clock.monotonic() / 3
        assert figures(WorkClass.REPAIR) == [0, 0]

    run(main())


@on_both_loops
@pytest.mark.parametrize("turn", [0.000_2, 0.01])
def test_beside_such_clients_all_classes_get_their_least_shares_at_once(run, turn):
    async def main():
        clock = timed()
        await work(clock, 1)
        await asyncio.sleep(0)
        working = [asyncio.create_task(work(clock, 10**9, each)) for each in WorkClass]
        while clock.monotonic() < 1:
            clock.advance(turn)
            await asyncio.sleep(0)
        shares = {each: figures(each)[0] / clock.monotonic() for each in WorkClass}
        assert shares == pytest.approx(LEAST_SHARES, rel=0.15)
        for each in working:
            each.cancel()

    run(main())


def test_where_time_stands_still_a_slice_is_a_number_of_steps_and_all_take_turns():
    async def main():
        order = []

        async def steps(name, work_class):
            for _ in range(4):
                await running_scheduler().give_way(work_class, 150)
                order.append(name)

        jobs, repair = WorkClass.JOBS, WorkClass.REPAIR
        await asyncio.gather(steps("a", jobs), steps("b", jobs), steps("r", repair))
        return "".join(order)

    assert virtual_time.run(main()) == "rraarrbbaabb"


def test_work_that_is_cancelled_or_fails_holds_up_no_other():
    async def main():
        scheduler, errors = running_scheduler(), []
        asyncio.get_running_loop().set_exception_handler(lambda _, said: errors.append(said))
        cancelled = asyncio.create_task(scheduler.next_slice(WorkClass.JOBS))
        await asyncio.sleep(0)
        cancelled.cancel()
        scheduler.call_in_slice(WorkClass.JOBS, lambda: 1 / 0)
        await scheduler.next_slice(WorkClass.JOBS)
        assert [type(each["exception"]) for each in errors] == [ZeroDivisionError]

    virtual_time.run(main())


def test_a_loop_without_work_is_not_woken():
    async def main():
        loop = asyncio.get_running_loop()
        await work(timed(), 100)
        for _ in range(3):
            await asyncio.sleep(0)
        assert not loop._ready and not loop._scheduled

    virtual_time.run(main())


@pytest.mark.parametrize("units_a_second", [None, 0, 10, 100])
def test_batches_are_small_and_charged_only_while_clients_are_served(units_a_second):
    async def main():
        now, gives_way = asyncio.get_running_loop().time, units_a_second == 100
        clients = None if units_a_second is None else Clients(lambda: units_a_second * now())
        await asyncio.sleep(1)
        writing, ends_at = 0.0, now() + 10

        async def write():
            nonlocal writing
            batches = Batches(WorkClass.JOBS, clients)
            while now() < ends_at:
                await asyncio.sleep(0.01)
                writing += 0.01
                await batches.give_way()
                assert batches.is_full(1, BATCH_BYTES // 2) is gives_way
                assert batches.is_full(1, BATCH_BYTES)

        await asyncio.gather(*(write() for _ in range(3)))
        # Three tasks share the time of their class. Each one's batch overlaps the others' debts.
        assert writing / 10 == pytest.approx(BATCH_SHARE if gives_way else 3, rel=0.3)

    virtual_time.run(main())


def test_a_batch_that_took_very_long_delays_the_next_little_and_slices_not_at_all():
    async def main():
        now, scheduler = asyncio.get_running_loop().time, running_scheduler()
        began, waiting = now(), asyncio.create_task(scheduler.after_batch(WorkClass.JOBS, 60))
        await asyncio.sleep(0)
        await scheduler.next_slice(WorkClass.JOBS)
        assert now() - began < 0.01
        await waiting
        assert now() - began == pytest.approx(BATCH_DEBT_SECONDS_MAX, abs=0.01)
        assert figures(WorkClass.JOBS)[1] == pytest.approx(BATCH_DEBT_SECONDS_MAX)

    virtual_time.run(main())


class Waits:
    """Stands for `ProcessorWaits`."""

    def __init__(self, are_long):
        self.are_long = lambda _: are_long


@pytest.mark.parametrize(
    "work_class, has_clients, waits_are_long, share",
    [
        (WorkClass.JOBS, True, True, LEAST_SHARES[WorkClass.JOBS]),
        (WorkClass.EXPIRY, True, True, LEAST_SHARES[WorkClass.EXPIRY]),
        (WorkClass.JOBS, False, True, 1),
        (WorkClass.JOBS, True, False, 1),
        (WorkClass.REPAIR, True, True, 1),
        (WorkClass.PAGES, True, True, 1),
    ],
)
def test_work_leaves_scarce_processors_to_clients(work_class, has_clients, waits_are_long, share):
    async def main():
        clock, loop = ManualClock(), asyncio.get_running_loop()

        def now():  # Work moves the one clock, and sleeping the other.
            return clock.monotonic() + loop.time()

        scheduler = scheduler_of(loop, now)
        scheduler.clients = Clients(lambda: 1_000 * now() * has_clients)
        scheduler.waits = Waits(waits_are_long)
        await asyncio.sleep(1)
        await work(clock, 1_000, work_class)  # It uses up what the class has saved.
        began_at = now()
        await work(clock, 1_000, work_class)
        assert 1_000 * STEP_SECONDS / (now() - began_at) == pytest.approx(share, rel=0.1)

    virtual_time.run(main())


def test_a_page_does_not_wait_for_the_rest_of_other_work():
    async def main():
        clock, loop = ManualClock(), asyncio.get_running_loop()
        scheduler = scheduler_of(loop, lambda: clock.monotonic() + loop.time())
        scheduler.clients, scheduler.waits = Clients(lambda: 1_000 * loop.time()), Waits(True)
        working = asyncio.create_task(work(clock, 10_000, WorkClass.EXPIRY))
        await asyncio.sleep(0.0505)
        began_at = loop.time()
        await work(clock, 20, WorkClass.PAGES)
        assert loop.time() == began_at
        working.cancel()

    virtual_time.run(main())


def test_long_steps_leave_the_loop_a_pause_between_them():
    async def step():
        await running_scheduler().long_step()
        return asyncio.get_running_loop().time()

    async def story():
        return await asyncio.gather(step(), step(), step())

    first, second, third = virtual_time.run(story())
    assert min(second - first, third - second) > 0.01
