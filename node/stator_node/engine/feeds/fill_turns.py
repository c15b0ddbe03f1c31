"""Lets only a few of a process' partitions send their existing items to one target at a time.

If all began at once, their batches would reach the target together and hold its loop for as long
as all of them take. Each would also load ahead what it reads only much later.
"""

from __future__ import annotations

import asyncio
from itertools import islice
from typing import Final

AT_ONCE: Final = 2  # One reads its next batch while the other waits for the target.


class FillTurns:
    """A queue for each target. A consumer gives its name and the event that wakes it."""

    def __init__(self) -> None:
        self._queues: dict[str, dict[asyncio.Event, None]] = {}  # in the order of arrival

    def is_turn(self, name: str, news: asyncio.Event) -> bool:
        """Queue up, and return whether this consumer has a slot; if not, `news` is set later."""
        queue = self._queues.setdefault(name, {})
        queue[news] = None
        return news in islice(queue, AT_ONCE)

    def leave(self, name: str, news: asyncio.Event) -> None:
        """End a consumer's slot, or take it out of the queue if it is there."""
        queue = self._queues.get(name, {})
        queue.pop(news, None)
        for waiting in islice(queue, AT_ONCE):
            waiting.set()
        if not queue:
            self._queues.pop(name, None)
