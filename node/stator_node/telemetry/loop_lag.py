"""Measures how late the event loop runs a timer, which is how long a request waits to be read.

Reading the metric starts the timer, and it stops once the process is idle. So a process that is
idle, or whose metrics nobody reads, is not woken for this.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from typing import Final

from stator_core.exposition import Family, Histogram
from stator_node import periodic

SAMPLE_SECONDS: Final = 0.1
BUSY_SHARE_MIN: Final = 0.02  # of a CPU
BOUNDS: Final = (0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1.0)  # Timers count milliseconds.


class LoopLag:
    """`worked` gives the seconds of CPU time that the loop's thread has used."""

    def __init__(self, worked: Callable[[], float] = time.thread_time) -> None:
        self._loop = asyncio.get_running_loop()
        self._worked = worked
        self._lags = Histogram(BOUNDS)
        self._is_sampling = False

    def family(self) -> Family:
        if not self._is_sampling:
            self._set_timer()
        said = "how late the event loop runs a timer"
        return Family("stator_loop_lag_seconds", "histogram", said, self._lags.samples({}))

    def _set_timer(self) -> None:
        self._is_sampling, due_at = True, self._loop.time() + SAMPLE_SECONDS
        self._loop.call_later(SAMPLE_SECONDS, self._sample, due_at, self._worked())

    @periodic.timer
    def _sample(self, due_at: float, worked_before: float) -> None:
        lag, self._is_sampling = max(0.0, self._loop.time() - due_at), False
        self._lags.add(lag)
        is_busy = self._worked() - worked_before >= BUSY_SHARE_MIN * SAMPLE_SECONDS
        if is_busy or lag > BOUNDS[0]:  # A loop that waits for its disk uses no CPU.
            self._set_timer()
