"""Ends a long scan before the files that it keeps fill the disk.

A worker's view and a cursor keep every table file of their moment, also after compactions have
replaced it. So a scan beside heavy writes can hold a second copy of the whole database.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from stator_node import periodic

logger = logging.getLogger(__name__)

LOOK_SECONDS: Final = 1.0


class RoomWatch:
    """Calls `give_up` once half of the room is gone that was free at the start, unless closed."""

    def __init__(self, free_bytes: Callable[[], int], give_up: Callable[[], object]) -> None:
        """`free_bytes` may raise OSError."""
        self._free_bytes, self._give_up = free_bytes, give_up
        self._at_start = 0
        self._look()

    def close(self) -> None:
        self._timer.cancel()

    @periodic.timer
    def _look(self) -> None:
        with suppress(OSError):
            free = self._free_bytes()
            self._at_start = self._at_start or free
            if free < self._at_start // 2:
                logger.warning("a scan is ended, because the files that it keeps fill the disk")
                self._give_up()
                return
        self._timer = asyncio.get_running_loop().call_later(LOOK_SECONDS, self._look)
