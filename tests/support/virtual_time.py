"""An event loop whose time jumps: a test that sleeps an hour ends at once, and always alike.

`run(coroutine)` is asyncio.run on such a loop. When nothing is ready the loop does not wait for the
next timer, it moves its clock there. A real thread would race that clock, so a test in which one
calls the loop fails.
"""

from __future__ import annotations

import asyncio
import itertools
import threading
from collections.abc import Coroutine
from contextvars import copy_context
from dataclasses import dataclass
from heapq import heappop, heappush
from selectors import SelectSelector
from typing import Any

RESOLUTION_SECONDS = 1e-9
CLEANUP_SECONDS = 60.0


@dataclass(slots=True)
class JumpingTime:
    """A test may add to `now`: that is time in which no callback has run."""

    now: float = 0.0


class Call:
    """A cheaper asyncio.TimerHandle. It has the same fields, because both kinds share a queue."""

    __slots__ = ("_args", "_callback", "_cancelled", "_context", "_when")

    def __init__(self, callback, arguments, context, when=0.0):
        self._callback = callback
        self._args = arguments
        self._context = copy_context() if context is None else context
        self._when = when
        self._cancelled = False

    def cancel(self):
        self._cancelled = True
        self._callback = self._args = None

    def cancelled(self):
        return self._cancelled

    def when(self):
        return self._when


class VirtualTimeLoop(asyncio.SelectorEventLoop):
    """A turn is asyncio's: what was ready, then what has arrived, then the timers that are due.

    The tests make millions of turns, so a turn asks the system only if something real is watched.
    """

    turn_seconds = 0.0

    def __init__(self) -> None:
        self.jumping = JumpingTime()
        self._scheduled = []  # A heap. Timers of one moment run in the order of their setting.
        self._numbers = itertools.count()
        self._arrivals = []
        self._own_thread = threading.current_thread()
        self._other_threads = set()
        super().__init__(SelectSelector())
        self._watched = self._selector._fd_to_key  # One of them is the loop's own, for signals.

    def call_soon(self, callback, *arguments, context=None):
        if self._closed:
            raise RuntimeError("Event loop is closed")
        self._ready.append(call := Call(callback, arguments, context))
        return call

    def call_later(self, delay, callback, *arguments, context=None):
        return self._set(Call(callback, arguments, context, self.jumping.now + delay))

    def call_at(self, when, callback, *arguments, context=None):
        return self._set(Call(callback, arguments, context, when))

    def _set(self, timer):
        if self._closed:
            raise RuntimeError("Event loop is closed")
        heappush(self._scheduled, (timer._when, next(self._numbers), timer))
        return timer

    def call_as_reader(self, call):
        """Run it in the next turn, where the reader of a socket would run."""
        self._arrivals.append(call)

    def _run_once(self):
        ready, timers, time = self._ready, self._scheduled, self.jumping
        time.now += self.turn_seconds
        while timers and timers[0][2]._cancelled:
            heappop(timers)
        if self._arrivals:
            ready += self._arrivals
            self._arrivals.clear()
        if not (ready or timers or self._stopping):
            self._process_events(self._selector.select(None))
        elif len(self._watched) > 1 or self._signal_handlers:
            self._process_events(self._selector.select(0))
        if not (ready or self._stopping) and timers and timers[0][0] > time.now:
            time.now = float(timers[0][0])
        due = time.now + RESOLUTION_SECONDS
        while timers and timers[0][0] <= due:
            ready.append(heappop(timers)[2])
        for _ in range(len(ready)):
            call = ready.popleft()
            if call._cancelled:
                continue
            try:
                call._context.run(call._callback, *call._args)
            except SystemExit, KeyboardInterrupt:
                raise
            except BaseException as error:  # noqa: BLE001  # The handler gets it, as in asyncio.
                message = f"Exception in callback {call._callback!r}"
                self.call_exception_handler({"message": message, "exception": error})

    def call_soon_threadsafe(self, *arguments, **options):
        if threading.current_thread() is not self._own_thread:
            self._other_threads.add(threading.current_thread().name)
        return super().call_soon_threadsafe(*arguments, **options)

    def close(self) -> None:
        super().close()
        self._arrivals.clear()
        assert not self._other_threads, f"real threads raced virtual time: {self._other_threads}"

    def time(self) -> float:
        return self.jumping.now


def run[T](main: Coroutine[Any, Any, T], loop_factory=VirtualTimeLoop) -> T:
    """Run a coroutine to its end in virtual time. Tasks that it leaves behind are cancelled."""
    with asyncio.Runner(loop_factory=loop_factory) as runner:
        try:
            return runner.run(main)
        finally:
            loop = runner.get_loop()
            loop.call_later(CLEANUP_SECONDS, _cancel_again, loop, asyncio.all_tasks(loop))


def _cancel_again(loop, tasks):
    """asyncio cancels each leftover task once, in any order, and then waits for it without limit.

    A task whose cleanup waits for one that was cancelled first would so hang the test.
    """
    if left := [each for each in tasks if each.cancel()]:
        loop.call_later(CLEANUP_SECONDS, _cancel_again, loop, left)
