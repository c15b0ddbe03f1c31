"""Deltas: what a process has counted since its last report, as lists of JSON by topic.

Each process has `Sources`; the one with the catalog has `Sinks` too. Invariant: a delta is sent at
most once. A lost message or process loses a few seconds of metrics, and none is counted twice.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable, Iterable
from typing import Any, Final, Protocol

from stator_core.engine.scheduling import WorkClass
from stator_core.model import samples
from stator_core.model.samples import Point, Sample, Series
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

Deltas = dict[str, list[Any]]
SAMPLES: Final = "samples"
ROUND_SECONDS: Final = 5.0
SAMPLES_AT_ONCE: Final = 500  # in one iteration of the loop: a few milliseconds


class MinuteHistory(Protocol):
    """The samples of all processes, by minute."""

    def minutes(self, series: Series, start: float, end: float) -> list[tuple[int, Point]]:
        """Return the minutes in [start, end) that have a point, oldest first, in epoch seconds."""


class Sources:
    """The counters of one process, which are drained into deltas."""

    def __init__(self) -> None:
        self._drains: list[tuple[str, Callable[[], Iterable[Any]]]] = []

    def add(self, topic: str, drain: Callable[[], Iterable[Any]]) -> None:
        """`drain` gives what is new since it was last called."""
        self._drains.append((topic, drain))

    def add_samples(self, drain: Callable[[], Iterable[Sample]]) -> None:
        self.add(SAMPLES, lambda: map(samples.to_json, drain()))

    def drain(self) -> Deltas:
        deltas: Deltas = {}
        for topic, drain in self._drains:
            if encoded := list(drain()):
                deltas.setdefault(topic, []).extend(encoded)
        return deltas

    async def drain_into(self, sinks: Sinks) -> None:
        """Drain one counter in each iteration of the loop, since each looks at all tables."""
        for topic, drain in self._drains:
            if encoded := list(drain()):
                sinks.take({topic: encoded})
            await asyncio.sleep(0)


class Sinks:
    """The receivers of deltas, by topic. An unknown topic is a later release's, and ignored."""

    def __init__(self) -> None:
        self._takers: list[tuple[str, Callable[[list[Any]], None]]] = []
        self._waiting: deque[list[Any]] = deque()

    def add(self, topic: str, take: Callable[[list[Any]], None]) -> None:
        self._takers.append((topic, take))

    def add_samples(self, take: Callable[[list[Sample]], None]) -> None:
        self.add(SAMPLES, lambda encoded: take([samples.from_json(each) for each in encoded]))

    def take(self, deltas: Deltas) -> None:
        """Hand out deltas. Samples beyond SAMPLES_AT_ONCE wait for `settle`."""
        encoded, most = deltas.get(SAMPLES), SAMPLES_AT_ONCE
        if isinstance(encoded, list) and len(encoded) > most:
            self._waiting.extend(encoded[at : at + most] for at in range(most, len(encoded), most))
            deltas = deltas | {SAMPLES: encoded[:most]}
        self._hand_out(deltas)

    def take_waiting(self) -> bool:
        """Hand out one portion of the waiting samples, and return whether there was one."""
        if not self._waiting:
            return False
        self._hand_out({SAMPLES: self._waiting.popleft()})
        return True

    async def settle(self) -> None:
        while self.take_waiting():
            await running_scheduler().next_slice(WorkClass.HOUSEKEEPING)

    def _hand_out(self, deltas: Deltas) -> None:
        for topic, take in self._takers:
            if topic in deltas:
                try:
                    take(deltas[topic])
                except Exception:  # Metrics must not end the process that keeps the tables.
                    logger.exception("the deltas of %s were dropped", topic)
