"""Says when a database's next flush or compaction may begin."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from stator_core.engine.housekeeping import rest_seconds
from stator_node.scheduler import running_scheduler


class Pace:
    """Steps run one at a time, rest while clients are served, and keep to their zone's slots."""

    def __init__(self) -> None:
        self.seconds_until_slot: Callable[[int], float] = lambda _: 0.0
        self.seconds = 0.0  # that all steps have taken
        self.is_running = False
        # Whoever needs the set of table files to stay as it is for a moment may hold this too.
        self.lock = asyncio.Lock()
        self._unrested_seconds = 0.0
        self._ended_at = 0.0

    async def rest(self) -> None:
        """Wait in proportion to the steps since the last rest, if clients are being served."""
        now, clients = asyncio.get_running_loop().time(), running_scheduler().clients
        if clients is not None:
            clients.look(now)
        worked, self._unrested_seconds = self._unrested_seconds, 0.0
        rest = rest_seconds(worked, beside_clients=clients is not None and clients.are_served)
        await asyncio.sleep(max(0.0, self._ended_at + rest - now))

    async def slot(self, written_bytes: int) -> None:
        await asyncio.sleep(self.seconds_until_slot(written_bytes))

    @asynccontextmanager
    async def step(self) -> AsyncIterator[None]:
        time = asyncio.get_running_loop().time
        async with self.lock:
            began, self.is_running = time(), True
            try:
                yield
            finally:
                # Steps that nobody rested after are paid for by the time that has passed since.
                idle = max(0.0, began - self._ended_at)
                self._ended_at, self.is_running = time(), False
                took = self._ended_at - began
                self._unrested_seconds = max(0.0, self._unrested_seconds - idle) + took
                self.seconds += took
