"""Reports when something has been silent for a while, such as a transfer whose sender died."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Hashable


class SilenceTimers[K: Hashable]:
    """`on_silent` is called with a key so many `seconds` after its last `restart`."""

    def __init__(self, seconds: float, on_silent: Callable[[K], object]) -> None:
        self._seconds = seconds
        self._on_silent = on_silent
        self._timers: dict[K, asyncio.TimerHandle] = {}

    def restart(self, key: K) -> None:
        self.cancel(key)
        self._timers[key] = asyncio.get_running_loop().call_later(self._seconds, self._end, key)

    def cancel(self, key: K) -> None:
        if (timer := self._timers.pop(key, None)) is not None:
            timer.cancel()

    def _end(self, key: K) -> None:
        del self._timers[key]
        self._on_silent(key)
