"""Lets the loading of vectors use the event loop in slices that requests hardly notice.

Searches wait for it, so unlike `Pace` it never rests. A slice lasts a quarter as long as all else
took in the turn before. So the loading has all of an idle loop, and a fifth of a busy one.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

SHARE_OF_OTHERS: Final = 0.25
SLICE_SECONDS_MIN: Final = 0.000_05
SLICE_SECONDS_MAX: Final = 0.002
SLICE_STEPS_MAX: Final = 64  # for a clock that stands still


class LoopShare:
    """Tasks that have the same one take turns."""

    def __init__(self, monotonic: Callable[[], float]) -> None:
        self._monotonic = monotonic
        self._turn = asyncio.Lock()
        self._ends_at = 0.0
        self._steps = 0

    def is_used_up(self) -> bool:
        """Ask after each small step of the work."""
        self._steps += 1
        return self._steps >= SLICE_STEPS_MAX or self._monotonic() >= self._ends_at

    async def next_slice(self) -> None:
        async with self._turn:
            left_at = self._monotonic()
            await asyncio.sleep(0)
            now = self._monotonic()
        seconds = min(SLICE_SECONDS_MAX, max(SLICE_SECONDS_MIN, SHARE_OF_OTHERS * (now - left_at)))
        self._ends_at, self._steps = now + seconds, 0
