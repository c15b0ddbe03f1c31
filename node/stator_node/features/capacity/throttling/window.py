"""A window: while more requests under way only make each other slower, the others wait here.

`fairness.py` has one for each table and operation while several tables are in use. So the queue of
a table that saturates the pool stands at the gateway, where its neighbours do not stand in it.
Requests that are slow even alone, as on a slow disk or across Regions, are not held back: now and
then one is sent alone, and the window is narrow only while the others take several times as long.

Invariants: nothing is refused; requests begin in order; none waits for answers that stay away.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable
from functools import partial
from math import inf
from typing import Final

from stator_node import periodic
from stator_node.pending import Pending, as_pending, pass_on

UNDER_WAY: Final = 20  # so many may always be, and still share their syncs
SLOWDOWN: Final = 2.5  # a group commit alone makes it two
WEIGHT: Final = 0.02  # of the newest latency in the mean
MEASURE_SECONDS: Final = 10.0  # from one request that is sent alone to the next
STALL_SECONDS: Final = 0.05  # without an answer: they wait for something else than each other

Begin = Callable[[float], bytes | Pending[bytes]]  # is told the time, and does not raise


class Window:
    """The requests of one operation on one table."""

    def __init__(self, now: Callable[[], float]) -> None:
        self.waiting: deque[tuple[Begin, Pending[bytes]]] = deque()
        self._now = now
        self._under_way = 0
        self._least, self._mean = inf, 0.0  # latencies
        self._measure_at = -inf
        self._is_measuring = False  # until one that began alone is answered
        self._answered_at = -inf
        self._is_watched = self._is_releasing = False

    def submit(self, begin: Begin) -> bytes | Pending[bytes]:
        """Call `begin` now or when there is room, and return its answer."""
        if not self.waiting and self._has_room():
            return self._begin(begin)
        if self._now() >= self._measure_at:
            self._measure()
        answer: Pending[bytes] = Pending()
        self.waiting.append((begin, answer))
        self._watch_later()
        return answer

    def _has_room(self) -> bool:
        if self._is_measuring:
            return not self._under_way
        return self._under_way < UNDER_WAY or (
            self._mean <= SLOWDOWN * self._least and self._now() < self._measure_at
        )

    def _measure(self) -> None:
        self._measure_at = self._now() + MEASURE_SECONDS
        self._least, self._is_measuring = inf, True

    def _begin(self, begin: Begin) -> bytes | Pending[bytes]:
        found = begin(began := self._now())
        if isinstance(found, bytes) or found.done:
            return found
        self._under_way += 1
        found.listen(partial(self._ended, began, self._is_measuring))
        return found

    def _ended(self, began: float, is_measured: bool, found: Pending[bytes]) -> None:
        self._under_way -= 1
        self._answered_at = self._now()
        if found.error is None:
            seconds = self._answered_at - began
            self._least = min(self._least, seconds)
            self._mean += (seconds - self._mean) * WEIGHT
        if is_measured:
            self._is_measuring = False
        if self.waiting and not self._is_releasing:
            self._is_releasing = True
            asyncio.get_running_loop().call_soon(self._release)

    def _release(self, *, all_of_them: bool = False) -> None:
        self._is_releasing = False
        while self.waiting and (all_of_them or self._has_room()):
            begin, answer = self.waiting.popleft()
            as_pending(self._begin(begin)).listen(partial(pass_on, answer))

    def _watch_later(self) -> None:
        if self.waiting and not self._is_watched:
            self._is_watched = True
            asyncio.get_running_loop().call_later(STALL_SECONDS, self._watch, self._answered_at)

    @periodic.timer
    def _watch(self, answered_at: float) -> None:
        self._is_watched = False
        if self._answered_at == answered_at:
            self._mean, self._is_measuring = 0.0, False
            self._release(all_of_them=True)
        self._watch_later()
