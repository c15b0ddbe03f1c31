"""Passes a gateway's changes of tables to the supervisor a few at a time.

Hundreds at once would take one long iteration of the supervisor's loop, in which it loses its links
and its lease, and all of them would fail. The time that a change waits here counts towards no
timeout, as long as the changes ahead of it are answered.
"""

from __future__ import annotations

import asyncio
import math
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import Final

from stator_node.engine.tables.lifecycle import CHANGES

CHANGES_AT_ONCE: Final = 16


class ChangeQueue:
    def __init__(self) -> None:
        self._slots = asyncio.Semaphore(CHANGES_AT_ONCE)
        self._answered_at = -math.inf

    def slot(self, operation: str) -> AbstractAsyncContextManager[None]:
        """Return what to hold while the operation is under way. Only changes of tables wait."""
        return self._slots if operation in CHANGES else nullcontext()

    def note_answer(self, operation: str) -> None:
        if operation in CHANGES:
            self._answered_at = asyncio.get_running_loop().time()

    def waiting_since(self, arrived_at: float) -> float:
        """Return since when a request has waited without any change being answered."""
        return max(arrived_at, self._answered_at)
