"""Spreads a burst of urgent work over several iterations of the event loop.

One transaction can cause thousands of index entries, and one batch can ask for 25 large items at
once. Such work must not wait for the scheduler's slices, because it has to keep up with clients.
So it runs at once, but only until it has used its share of the current iteration.

A steady load must not be held back like a burst, or indexes would fall ever further behind. So the
share grows once work has had to wait for longer than one request can explain, and until it waits
for only half of the time.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable
from contextvars import copy_context
from functools import partial
from typing import Final

from stator_node.scheduler import scheduler_of

SHARE_SECONDS: Final = 0.001_5
BURST_SECONDS: Final = 0.75  # Work may wait for this much CPU time before the share grows.
GROWTH: Final = 0.1  # the part of any further waiting that is added to the share
PAUSE_SECONDS: Final = 0.2  # After so long without work, the share is small again.
WAITING_BYTES_MAX: Final = 8 << 20  # Beyond this, the oldest work runs regardless of the share.
WORK_BYTES: Final = 8 << 10  # Each piece of work counts this much more than its size.


class IterationShare:
    """The share of one kind of work. It is measured in CPU time, from the first such work on."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self.is_running = False  # whether such work was done in this iteration
        self._was_used_up = False  # in the last iteration with work
        self._began_at = self._paused_at = 0.0
        self._waited_seconds = 0.0  # less the CPU time in which nothing waited
        self._waiting: deque[tuple[Callable[[], object], int]] = deque()
        self._waiting_bytes = 0

    def begin(self) -> None:
        if self.is_running:
            return
        before, self._began_at = self._began_at, scheduler_of(self._loop).cpu_time()
        if self._loop.time() - self._paused_at < PAUSE_SECONDS:
            self._waited_seconds = max(0.0, self._waited_seconds - (self._began_at - before))
        else:
            self._waited_seconds = 0.0
        self.is_running, self._was_used_up = True, False
        self._loop.call_soon(self._next_iteration)

    def run(self, work: Callable[[], object], size: int) -> None:
        """Call `work`, which holds `size` bytes, now or in a later iteration. The order is kept."""
        self._waiting.append((partial(copy_context().run, work), WORK_BYTES + size))
        self._waiting_bytes += WORK_BYTES + size
        self._run_waiting()

    async def give_way(self) -> None:
        """Return in an iteration that has some of the share left."""
        while self.is_used_up():  # noqa: ASYNC110  # It waits for iterations, not for an event.
            await asyncio.sleep(0)

    def is_used_up(self) -> bool:
        """Return whether further work must wait. The first of an iteration never does."""
        if self.is_running:
            share = SHARE_SECONDS + GROWTH * max(0.0, self._waited_seconds - BURST_SECONDS)
            self._was_used_up = scheduler_of(self._loop).cpu_time() - self._began_at >= share
        self.begin()
        return self._was_used_up

    def _next_iteration(self) -> None:
        if self._was_used_up:
            now = scheduler_of(self._loop).cpu_time()
            self._waited_seconds += now - self._began_at
            self._began_at = now
        self.is_running, self._paused_at = False, self._loop.time()
        self._run_waiting()

    def _run_waiting(self) -> None:
        while self._waiting and (not self.is_used_up() or self._waiting_bytes > WAITING_BYTES_MAX):
            work, size = self._waiting.popleft()
            self._waiting_bytes -= size
            work()
