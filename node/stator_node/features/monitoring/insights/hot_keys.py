"""Collects the sketches of all processes, and serves StatorListHotKeys and metrics from them.

The history is only in memory, so that users' keys reach no further disk. A restart empties it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from typing import Any, Final

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.exposition import Family, Labels
from stator_core.features.monitoring.insights import hot_keys, key_counter
from stator_core.features.monitoring.insights.history import History
from stator_core.features.monitoring.insights.key_counter import Subject, subjects_of
from stator_core.model.tables.table import Table
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import ApiOperation, Caller, Clock
from stator_node.pending import Pending, Tasks
from stator_node.scheduler import running_scheduler

METRICS_SECONDS: Final = 5.0
ANSWER_BYTES_MAX: Final = 4 << 20  # An answer ends with the table or index that exceeds this.
SHARE_HELP: Final = "the part that the hottest partition key had of the last five minutes"

ListUnsplittable = Callable[[list[Table]], Awaitable[list[dict[str, Any]]]]


class HotKeys:
    """Holds the history of hot keys. `gather` fetches the newest deltas into it."""

    def __init__(
        self, catalog: Catalog, clock: Clock, gather: Callable[[], Awaitable[None]]
    ) -> None:
        self.history = History()
        self.gather = gather
        self.unsplittable: ListUnsplittable | None = None  # set in a cluster
        self._catalog = catalog
        self._clock = clock
        self._tasks = Tasks()
        self._shares: list[tuple[Labels, float]] = []

    def take(self, deltas: list[Any]) -> None:
        for delta in map(key_counter.from_json, deltas):
            if delta is not None:
                self.history.take(delta, self._clock.now())

    def subjects(self, table_name: str | None = None) -> list[Subject]:
        """Return the tables and indexes with insights, sorted. Raises ResourceNotFoundException."""
        found = (it for table in self._catalog.selected(table_name) for it in subjects_of(table))
        return sorted(found, key=lambda each: each.name)

    def readable(self, subjects: list[Subject]) -> list[Subject]:
        """Leave out the tables whose encryption key is unavailable: rankings show their keys."""
        return [each for each in subjects if not self._catalog.lacks_key(each.table)]

    def operations(self) -> dict[str, ApiOperation]:
        return {"StatorListHotKeys": self._start}

    def families(self) -> Iterable[Family]:
        yield Family("stator_table_hottest_key_share", "gauge", SHARE_HELP, self._shares)

    async def run(self) -> None:
        while True:
            await asyncio.sleep(METRICS_SECONDS)
            await self.figure()

    async def figure(self) -> None:
        """Compute the metrics, one table or index in each slice of the scheduler."""
        now, shares = self._clock.now(), list[tuple[Labels, float]]()
        self.history.forget(now)
        for subject in self.subjects() if self.history.bytes else ():
            labels = {"table": subject.table.name, "index": subject.index_name or ""}
            found = hot_keys.hottest_shares(subject, self.history, now)
            shares += [({**labels, "kind": kind}, share) for kind, share in found.items()]
            await running_scheduler().next_slice(WorkClass.HOUSEKEEPING)
        self._shares = shares

    def _start(self, body: dict[str, Any], _: Caller) -> Pending[bytes]:
        return self._tasks.start(self._list(hot_keys.parse(body)))

    async def _list(self, request: hot_keys.ListHotKeys) -> bytes:
        if request.table_name is not None:
            self._catalog.check_key(*self._catalog.selected(request.table_name))
        subjects = self.readable(self.subjects(request.table_name))
        await self.gather()
        listed, room = [], ANSWER_BYTES_MAX
        for subject in subjects:
            if room <= 0:
                break
            written = orjson.dumps(request.entry(subject, self.history, self._clock.now()))
            listed.append(orjson.Fragment(written))
            room -= len(written)
            await running_scheduler().next_slice(WorkClass.PAGES)
        left_out = len(subjects) - len(listed)
        answer = {"Minutes": request.minutes, "Insights": listed, "LeftOut": left_out}
        tables = list(self._catalog.selected(request.table_name))
        if self.unsplittable is not None and (keys := await self.unsplittable(tables)):
            answer["Unsplittable"] = keys
        return orjson.dumps(answer)
