"""Collects what all processes have counted, every few seconds. Runs in the control role."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any, Final

from stator_node import maintenance
from stator_node.engine.usage.deltas import ROUND_SECONDS, SAMPLES, Sinks, Sources
from stator_node.features.monitoring.usage.history import History
from stator_node.interfaces import Caller, Clock

# A round ends this long before the clock's next five seconds, so that every minute has twelve.
EARLY_SECONDS: Final = 0.5


class Collector:
    """`sources` are this process's own. `fetches` bring the counts of other processes."""

    def __init__(
        self,
        history: History,
        sources: Sources,
        sinks: Sinks,
        clock: Clock,
        loaded: Callable[[], Awaitable[None]],
    ) -> None:
        """`loaded` waits until the store has the past minutes."""
        self._loaded = loaded
        self.history = history
        self._sources, self._sinks = sources, sinks
        self._clock = clock
        self.fetches: list[Callable[[Sinks], Awaitable[None]]] = []
        sinks.add(SAMPLES, history.take)

    def receive(self, counts: dict[str, Any], _: Caller) -> bytes:
        """Take a gateway's deltas. This is the operation `delivery.PUSH_DELTAS`."""
        self._sinks.take(counts)
        return b"{}"

    async def gather(self) -> None:
        """Bring `history` up to date with this process and the storage nodes."""
        await self._loaded()
        await self._sources.drain_into(self._sinks)
        for fetch in self.fetches:
            await fetch(self._sinks)
        await self._sinks.settle()
        await self.history.settle()

    async def run(self) -> None:
        while True:
            left = -(self._clock.now() + EARLY_SECONDS) % ROUND_SECONDS
            await maintenance.sleep(max(left, EARLY_SECONDS))
            await self.gather()

    def close(self) -> None:
        """Store the last counts, while the store is open."""
        self._sinks.take(self._sources.drain())
        while self._sinks.take_waiting():
            pass
        self.history.close()
