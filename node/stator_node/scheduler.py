"""Runs the background work of an event loop in slices, when `scheduling.Schedule` says so.

    scheduler = running_scheduler()
    for entry in entries:
        await scheduler.give_way(WorkClass.HOUSEKEEPING)
        ...  # one small step

A slice ends when its work next awaits anything. Requests never call the scheduler: it learns of
them from how long the loop's iterations take. It does nothing while no work waits.

Work that writes batches, which cost the disk and other nodes, uses `Batches` instead.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Iterator
from contextvars import copy_context
from functools import partial

from stator_core.engine.scheduling import Clients, Schedule, Slice, WorkClass, is_batch
from stator_core.exposition import Family
from stator_node import periodic
from stator_node.processor_waits import ProcessorWaits

LONG_STEP_PAUSE_SECONDS = 0.02
REST_SECONDS_MIN = 0.001  # uvloop takes a shorter time for none.


class Scheduler:
    """An event loop has one: see `scheduler_of`."""

    def __init__(self, loop: asyncio.AbstractEventLoop, now: Callable[[], float]) -> None:
        self._loop = loop
        self._long_steps = asyncio.Lock()
        self._now = now
        self._schedule = Schedule(now())
        # Each is called to put its work into the loop's next iteration, and has waited since then.
        self._waiting: dict[WorkClass, deque[tuple[Callable[[], object], float]]] = {
            each: deque() for each in WorkClass
        }
        self._is_active = False  # whether `_decide` will be called
        self._rest: asyncio.TimerHandle | None = None  # until a class that waits has credit again
        # While these are served and those are long, the CPUs are left to other processes.
        self.clients: Clients | None = None
        self.waits: ProcessorWaits | None = None
        self.cpu_time: Callable[[], float] = float  # the loop's thread's, in a server process
        self._began_at = self._ends_at = 0.0
        self._steps_left = 0  # none between slices
        self._seconds = dict.fromkeys(WorkClass, 0.0)
        self._waited_seconds = dict.fromkeys(WorkClass, 0.0)

    def is_used_up(self, steps: int = 1) -> bool:
        """Count so many steps of work. True: the slice is over, or the caller is in none."""
        self._steps_left -= steps
        return self._steps_left < 0 or self._now() >= self._ends_at

    async def give_way(self, work_class: WorkClass, steps: int = 1) -> None:
        """Call it before each step of work. It waits for the next slice if this one is used up."""
        if self.is_used_up(steps):
            await self.next_slice(work_class)

    async def next_slice(self, work_class: WorkClass) -> None:
        """Let the loop serve others, and return at the start of a slice."""
        begun: asyncio.Future[None] = self._loop.create_future()
        self._enqueue(work_class, lambda: None if begun.cancelled() else begun.set_result(None))
        await begun

    async def long_step(self) -> None:
        """Call it before a step that may take far longer than a slice, such as on a large item.

        Such steps take turns, with a pause in which the loop answers its peers. Twenty indexes that
        each parsed one large item in a row would cost a node its leaderships.
        """
        async with self._long_steps:
            await asyncio.sleep(LONG_STEP_PAUSE_SECONDS)

    def call_in_slice(self, work_class: WorkClass, work: Callable[[], object]) -> None:
        """`next_slice` for work that is no coroutine."""
        self._enqueue(work_class, partial(self._loop.call_soon, work, context=copy_context()))

    async def after_batch(self, work_class: WorkClass, seconds: float) -> None:
        """Charge a class for a batch while clients are served. Return when its next may begin."""
        debt = self._schedule.charge_batch(work_class, self._loop.time(), seconds)
        self._waited_seconds[work_class] += debt
        await asyncio.sleep(debt)
        await self.next_slice(work_class)

    def is_scarce_for(self, clients: Clients) -> bool:
        """Return whether these are served, and the loop has lately had to wait for a CPU."""
        if self.waits is None:
            return False
        clients.look(self._loop.time())
        return clients.are_served and self.waits.were_long(self._now())

    def families(self) -> Iterator[Family]:
        said = "time of the event loop that background work has taken"
        yield Family("stator_background_seconds_total", "counter", said, _by_class(self._seconds))
        said, waited = "time that background work has waited for its slices", self._waited_seconds
        yield Family("stator_background_waited_seconds_total", "counter", said, _by_class(waited))

    def _enqueue(self, work_class: WorkClass, wake: Callable[[], object]) -> None:
        self._waiting[work_class].append((wake, self._now()))
        self._activate()

    def _activate(self) -> None:
        if self._rest is not None:
            self._rest.cancel()
            self._rest = None
        if not self._is_active:
            self._is_active = True
            self._loop.call_soon(self._time_a_turn)

    def _time_a_turn(self) -> None:
        self._is_active = any(self._waiting.values())
        if self._is_active:
            self._loop.call_soon(self._decide, self._now())

    @periodic.timer
    def _decide(self, turn_began_at: float) -> None:
        now, call_soon = self._now(), self._loop.call_soon
        waiting = {each: len(queue) for each, queue in self._waiting.items() if queue}
        is_scarce = self._is_scarce(now)
        slices = self._schedule.slices(now, now - turn_began_at, waiting, is_scarce=is_scarce)
        if not slices:
            if is_scarce and (seconds := self._schedule.seconds_to_rest(waiting)) > 0:
                # Timing empty iterations would use the CPU that others wait for.
                self._is_active = False
                self._rest = self._loop.call_later(max(seconds, REST_SECONDS_MIN), self._activate)
            else:
                self._time_a_turn()
            return
        for each in slices:
            wake, since = self._waiting[each.work_class].popleft()
            self._waited_seconds[each.work_class] += now - since
            # The loop calls these three in this order, with nothing between them.
            call_soon(self._begin, each)
            wake()
            call_soon(self._end, each.work_class)
        call_soon(self._time_a_turn)

    def _is_scarce(self, now: float) -> bool:
        if self.clients is None or self.waits is None or not self.waits.are_long(now):
            return False
        self.clients.look(now)
        return self.clients.are_served

    def _begin(self, granted: Slice) -> None:
        self._began_at = self._now()
        self._ends_at, self._steps_left = self._began_at + granted.seconds, granted.steps

    def _end(self, work_class: WorkClass) -> None:
        seconds, self._steps_left = self._now() - self._began_at, 0
        self._seconds[work_class] += seconds
        self._schedule.charge(work_class, seconds)


class Batches:
    """The batches that one piece of work writes. With `clients` None it gives way to nobody."""

    def __init__(self, work_class: WorkClass, clients: Clients | None) -> None:
        self._work_class = work_class
        self._clients = clients
        self._began_at: float | None = None  # The first batch has waited for its source too.

    @property
    def is_at_full_speed(self) -> bool:
        return self._clients is None

    @property
    def are_clients_served(self) -> bool:
        return self._clients is not None and self._clients.are_served

    def is_full(self, items: int, size: int) -> bool:
        return is_batch(items, size, beside_clients=self.are_clients_served)

    async def give_way(self) -> None:
        """Call it after each batch. The next one begins on return."""
        now = asyncio.get_running_loop().time()
        if self._clients is not None:
            self._clients.look(now)
        if self._clients is not None and self._clients.are_served:
            seconds = 0.0 if self._began_at is None else now - self._began_at
            await running_scheduler().after_batch(self._work_class, seconds)
        else:
            await asyncio.sleep(0)  # A batch without a valid item has awaited nothing.
        self.begin()

    def begin(self) -> None:
        """The next batch begins only now: the work has waited for something else meanwhile."""
        self._began_at = asyncio.get_running_loop().time()


def scheduler_of(loop: asyncio.AbstractEventLoop, now: Callable[[], float] = float) -> Scheduler:
    """Return the loop's scheduler. The first call makes it, with the clock `now`.

    A server process gives it the machine's clock. Elsewhere its clock stands still, so a slice is a
    number of steps, and a test runs alike on every machine.
    """
    kept = vars(loop)  # In the loop itself, so that the two are freed together.
    if "stator_scheduler" not in kept:
        kept["stator_scheduler"] = Scheduler(loop, now)
    scheduler: Scheduler = kept["stator_scheduler"]
    return scheduler


def running_scheduler() -> Scheduler:
    return scheduler_of(asyncio.get_running_loop())


def _by_class(seconds: dict[WorkClass, float]) -> list[tuple[dict[str, str], float]]:
    return [({"class": each.value}, value) for each, value in seconds.items()]
