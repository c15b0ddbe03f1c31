"""Stores two weeks of all processes' samples by minute, beside the catalog (`history_format.py`).

A sample counts for the minute in which it arrives. That minute is in memory, and is stored when it
is over: in slices, without a sync, and only while the store is not behind. So a crash loses the
last minute or two, and writes of items never wait for metrics.
Invariants: a point is in memory or in the store, never in both; memory and disk are bounded; hours
are removed by their number and size, never by their age, so a clock that jumps empties nothing.

The control role stores them because auto scaling and alarms act there, and a laptop has no
Prometheus to ask.
"""

from __future__ import annotations

import logging
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from itertools import islice
from math import isfinite
from typing import Any, Final

from stator_core.engine.scheduling import WorkClass
from stator_core.features.monitoring.cloudwatch import history_format
from stator_core.features.monitoring.cloudwatch.history_format import SERIES, SIZES
from stator_core.model import samples
from stator_core.model.formats.item_format import Damaged
from stator_core.model.keys.key_format import successor
from stator_core.model.samples import Point, Series
from stator_node import maintenance
from stator_node.interfaces import Clock, ItemStore, Operation, StorageDamaged, StorageFailed
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

MINUTE: Final = 60
HOUR: Final = 3_600
SLICE: Final = 250  # rows in one iteration of the loop: a few milliseconds
LISTED_BYTES: Final = 64  # A series' entry takes about so much besides its name.


@dataclass(frozen=True, slots=True)
class Bounds:
    hours: int = 15 * 24 + 1  # CloudWatch keeps points of one minute for 15 days
    stored_bytes: int = 256 * 1024 * 1024  # before compression; a new leading supervisor loads them
    series: int = 100_000  # in one minute
    unstored_minutes: int = 5  # So many wait in memory while the store refuses writes.


class History:
    """A `deltas.MinuteHistory`. Raises StorageFailed where the store cannot be read."""

    def __init__(
        self,
        store: ItemStore,
        clock: Clock,
        storage_failed: Callable[[StorageFailed], None],
        bounds: Bounds | None = None,
    ) -> None:
        self._store = store
        self._clock = clock
        self._storage_failed = storage_failed
        self._bounds = bounds or Bounds()
        self._unstored: dict[int, dict[Series, Point]] = {}
        self._sizes: dict[int, int] = {}  # by hour
        self._is_list_stale = False
        self.dropped = 0  # samples that met a bound
        try:
            for key, stored in store.cursor("meta", SIZES, successor(SIZES)):
                self._sizes[history_format.hour_of_size(key)] = _number(key, stored, "bytes")
        except StorageDamaged as error:
            logger.error("stored metrics are passed over: %s", error)

    @property
    def stored_bytes(self) -> int:
        return sum(self._sizes.values())

    def take(self, encoded: list[Any]) -> None:
        """Add encoded samples to the present minute. Readers see them at once."""
        minute = self._minute()
        points = self._unstored.setdefault(minute, {})
        if len(self._unstored) > self._bounds.unstored_minutes + 1:
            self.dropped += len(self._unstored.pop(next(iter(self._unstored))))
        for each in encoded:
            try:
                series, point = samples.from_json(each)
                if not isfinite(point.total + point.least + point.most):
                    self.dropped += 1
                elif series in points:
                    points[series] = points[series].plus(point)
                elif len(points) < self._bounds.series:
                    points[series] = point
                else:
                    self.dropped += 1
            except ValueError, TypeError:
                self.dropped += 1

    async def settle(self) -> None:
        """Store the minutes that are over, and remove the hours that exceed the bounds."""
        try:
            while self._store_some(self._minute()):
                self._remove_excess()
                await running_scheduler().next_slice(WorkClass.HOUSEKEEPING)
            if self._is_list_stale:
                await self._unlist_removed()
        except StorageDamaged as error:
            logger.error("stored metrics cannot be read: %s", error)
        except StorageFailed as error:
            logger.warning("metrics are not stored: %s", error)
            self._storage_failed(error)

    def close(self) -> None:
        """Store the present minute too."""
        try:
            while self._store_some(None):
                pass
        except StorageFailed as error:
            logger.warning("the last metrics are not stored: %s", error)

    def minutes(self, series: Series, start: float, end: float) -> list[tuple[int, Point]]:
        name = history_format.name_of(series)
        start = max(start, self._clock.now() - (self._bounds.hours - 1) * HOUR)
        first, last = int(start // HOUR), int(end // HOUR)
        hours = range(first, last + 1) if last - first < len(self._sizes) else self._sizes
        parts = [(at, its[series]) for at, its in self._unstored.items() if series in its]
        for hour in hours:
            if first <= hour <= last and hour in self._sizes:
                parts += self._stored(hour, name)
        found: dict[int, Point] = {}
        for at, point in parts:
            if start <= at < end:
                found[at] = found[at].plus(point) if at in found else point
        return sorted(found.items())

    async def listed(
        self, since: float, prefix: bytes = b"", after: bytes = b""
    ) -> AsyncIterator[tuple[bytes, Series]]:
        """Yield the names and series that have a point in or after the hour of `since`, in order.

        Only names that begin with `prefix` and are greater than `after` are included.
        """
        fresh: dict[bytes, Series] = {}
        unstored = [each for at, its in self._unstored.items() if at >= since for each in its]
        for at in range(0, len(unstored), 4 * SLICE):
            named = ((history_format.name_of(each), each) for each in unstored[at : at + 4 * SLICE])
            fresh.update(each for each in named if each[0] > after and each[0].startswith(prefix))
            await running_scheduler().next_slice(WorkClass.PAGES)
        waiting = sorted(fresh, reverse=True)
        async for rows in self._list(prefix, after, WorkClass.PAGES):
            for name, hour in rows:
                while waiting and waiting[-1] <= name:
                    yield waiting[-1], fresh[waiting.pop()]
                if name not in fresh and hour >= since // HOUR and hour in self._sizes:
                    yield name, history_format.series_of(name)
        for name in reversed(waiting):
            yield name, fresh[name]

    def _minute(self) -> int:
        return int(self._clock.now() // MINUTE) * MINUTE

    def _stored(self, hour: int, name: bytes) -> list[tuple[int, Point]]:
        key = history_format.points_prefix(hour) + name
        try:
            stored = self._store.get_from("meta", key)
            found = [] if stored is None else history_format.minutes_of(key, stored)
        except (Damaged, StorageDamaged) as error:
            logger.warning("an hour of metrics is passed over: %s", error)
            return []
        return [(hour * HOUR + minute * MINUTE, point) for minute, point in found]

    def _store_some(self, present: int | None) -> bool:
        """Store a slice of a past minute. Return False if none is left or the store is behind."""
        minute = next((each for each in self._unstored if each != present), None)
        if minute is None:
            return False
        points, hour = self._unstored[minute], minute // HOUR
        some = list(islice(reversed(points), SLICE))
        size = self._sizes.get(hour, 0)
        if size >= self._bounds.stored_bytes:  # This hour alone has reached the bound.
            self.dropped += len(some)
        elif some:
            operations: list[Operation] = []
            for series in some:
                size += self._append(operations, minute, series, points[series])
            key = history_format.size_key(hour)
            operations.append(("meta", key, history_format.number_row(key, "bytes", size)))
            if not self._store.offer(operations, sync=False):
                return False
            self._sizes[hour] = size
        for _ in some:
            points.popitem()
        if not points:
            del self._unstored[minute]
            maintenance.count("metrics_minute")
        return True

    def _append(self, operations: list[Operation], at: int, series: Series, point: Point) -> int:
        """Add the writes of one point to `operations`, and return the bytes that the hour gains."""
        hour, minute, name = at // HOUR, at % HOUR // MINUTE, history_format.name_of(series)
        key = history_format.points_prefix(hour) + name
        try:
            before = self._store.get_from("meta", key)
            row = history_format.appended(key, before, minute, point)
        except Damaged, StorageDamaged:
            before, row = None, history_format.appended(key, None, minute, point)
        operations.append(("meta", key, row))
        if before is not None:
            return len(row) - len(before)
        listed = SERIES + name
        operations.append(("meta", listed, history_format.number_row(listed, "hour", hour)))
        return len(key) + len(row) + len(name) + LISTED_BYTES

    def _remove_excess(self) -> None:
        """Remove the hours farthest from now, also future ones that a wrong clock has left."""
        present, bounds = self._minute() // HOUR, self._bounds
        while len(self._sizes) > bounds.hours or (
            len(self._sizes) > 1 and self.stored_bytes > bounds.stored_bytes
        ):
            hour = max(self._sizes, key=lambda each: abs(each - present))
            prefix = history_format.points_prefix(hour)
            self._store.delete_range("meta", prefix, successor(prefix))
            self._store.write([("meta", history_format.size_key(hour), None)], sync=False)
            del self._sizes[hour]
            self._is_list_stale = True

    async def _unlist_removed(self) -> None:
        self._is_list_stale = False
        async for rows in self._list(b"", b"", WorkClass.HOUSEKEEPING):
            gone: list[Operation] = [
                ("meta", SERIES + name, None) for name, hour in rows if hour not in self._sizes
            ]
            if gone and not self._store.offer(gone, sync=False):
                self._is_list_stale = True
                return

    async def _list(
        self, prefix: bytes, after: bytes, work_class: WorkClass
    ) -> AsyncIterator[list[tuple[bytes, int]]]:
        """Yield names and last hours in slices, each by a new cursor, so none pins the store."""
        start, end = SERIES + max(prefix, after + b"\0"), successor(SERIES + prefix)
        while start < end and (rows := self._store.cursor("meta", start, end).take(SLICE)):
            yield [(key[len(SERIES) :], _number(key, stored, "hour")) for key, stored in rows]
            start = rows[-1][0] + b"\0"
            await running_scheduler().next_slice(work_class)


def _number(key: bytes, stored: bytes, member: str) -> int:
    try:
        return history_format.number_of(key, stored, member)
    except Damaged as error:
        logger.warning("a record of metrics is passed over: %s", error)
        return 0
