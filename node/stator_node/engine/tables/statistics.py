"""Counts each table's items and bytes in the background, in one process.

    figures/IDENTIFIER   in the family "meta", in the item format, JSON: the last scans over a
                         large table and its indexes. Not synced: what is lost is scanned again.

DynamoDB refreshes these counts about every six hours. Here a small table is counted when it is
described. A large one is scanned seldom, in the background, and `range_count.py` estimates its size
in between. The tables that were there at the start are left alone for a while (`quiet_start.py`).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

import orjson

from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.model.tables.description import NOTHING_COUNTED, IndexStatistics, TableStatistics
from stator_core.model.tables.table import Index, Table
from stator_node.engine.commit.request_steps import STEP_BYTES, RequestSteps, in_steps
from stator_node.engine.disk_reads import background
from stator_node.engine.storage.worker.range_walks import Entries, Walker
from stator_node.engine.tables.quiet_start import QuietStart
from stator_node.engine.tables.range_count import (
    CountedRange,
    RangeSize,
    Sample,
    Walk,
    can_walk_wait,
    carried_on,
    is_walk_due,
)
from stator_node.engine.tables.recount_budget import RecountBudget
from stator_node.interfaces import Clock, ItemStore, StorageFailed, StorageLocked
from stator_node.pending import Pending

logger = logging.getLogger(__name__)

COUNTS_PREFIX = b"figures/"
TABLES_IN_A_STEP = 256
ROUND_SECONDS = 1.0
ROUND_ENTRIES = 4_000  # A table whose samples have more entries skips rounds in proportion.
ENTRY_BYTES = 2_048  # Sampling an entry takes about as long as this much of its value.

Moment = tuple[Table, int]  # a table's descriptor, and the number of writes to it so far


@dataclass(slots=True)
class _Counted:
    """One table's counts. The dictionaries are keyed by the table's or an index's identifier."""

    walks: dict[int, Walk]
    walked_writes: dict[int, int] = field(default_factory=dict)
    samples: dict[int, Sample] = field(default_factory=dict)
    sampled: Moment | None = None
    looked: Moment | None = None  # by the last round
    unreadable: Moment | None = None
    rests_until: float = 0.0  # the earliest next samples of a round, in the loop's time
    is_being_shown: bool = False  # `shown` was just sampled for the present request
    shown: TableStatistics = NOTHING_COUNTED
    budget: RecountBudget = field(default_factory=RecountBudget)


class TableCounter:
    """The counts of all tables of one process."""

    def __init__(self, store: ItemStore, clock: Clock, walker: Walker | None = None) -> None:
        self._store = store
        self._walker = walker or Walker(store)
        self._quiet = QuietStart(clock)
        # The tables and indexes that were there at the start, and have not been scanned since.
        self._inherited: set[int] = set()
        self._clock = clock
        self._known: dict[int, _Counted] = {}
        # Writes since the start, by table identifier; counted up by `ItemExecutor`.
        self.writes: dict[int, int] = {}

    def statistics(self, table: Table) -> TableStatistics:
        """Return the counts, which are exact if the table is small or unchanged since its scan.

        If a new sample would wait for the disk, the last counts are returned while it is loaded.
        """
        counted = self._counted(table)
        if not counted.is_being_shown:
            for _ in self._refresh(table, counted):
                pass
        return counted.shown

    def when_counted(self, table: Table, answer: Callable[[], bytes]) -> bytes | Pending[bytes]:
        """Sample the table in steps, and then call `answer`, for which `statistics` is free."""

        def steps() -> RequestSteps[bytes]:
            counted, size = self._counted(table), 0
            for entries in self._refresh(table, counted):
                size += sum([ENTRY_BYTES + len(value) for _, value in entries])
                if size >= STEP_BYTES:
                    yield None
                    size = 0
            counted.is_being_shown = True
            try:
                return answer()
            finally:
                counted.is_being_shown = False

        return in_steps(steps())

    def forget(self, table: Table) -> None:
        """Forget the counts of a deleted table. Raises StorageFailed."""
        self._store.write([("meta", _key(table), None)], sync=False)
        self._known.pop(table.identifier, None)
        self.writes.pop(table.identifier, None)

    async def run(self, tables: dict[str, Table]) -> None:
        """Scan the tables that are due, until cancelled. `tables` is the catalog's own dict."""
        for each in tables.values():
            if each.identifier not in self.writes:
                self._inherited |= {each.identifier, *(it.identifier for it in each.indexes)}
        while True:
            await asyncio.sleep(ROUND_SECONDS)
            for number, name in enumerate(list(tables), 1):
                if number % TABLES_IN_A_STEP == 0:  # Looking at an idle table never waits.
                    await asyncio.sleep(0)
                if (table := tables.get(name)) is None:
                    continue
                if table.identifier in self._inherited and not self._quiet.is_over:
                    continue
                counted = self._counted(table)
                try:
                    if self._moment(table) != counted.unreadable:
                        await self._look(table, counted)
                except StorageFailed as error:
                    self._give_up(table, counted, error)

    async def _look(self, table: Table, counted: _Counted) -> None:
        moment = self._moment(table)
        is_busy = counted.looked not in (None, moment)
        if counted.looked != moment:
            if (began := asyncio.get_running_loop().time()) < counted.rests_until:
                return
            is_routine = counted.looked is not None and counted.looked[0] is table
            if is_routine and not counted.budget.allows(self._clock.monotonic(), moment[1]):
                return
            samples: dict[int, Sample] = {}
            for index in (None, *table.indexes):
                sampled = _range_of(table, index)
                samples[(index or table).identifier] = await sampled.sample_in_turns(self._store)
            self._show(table, counted, samples)
            counted.budget.charge(samples.values())
            counted.looked = counted.sampled = moment
            rounds = sum(each.seen.entries for each in samples.values()) // ROUND_ENTRIES
            counted.rests_until = began + rounds * ROUND_SECONDS
        if table.is_being_filled:
            return  # A restore or import would outdate a scan at once.
        for index in (None, *table.indexes):
            identifier = (index or table).identifier
            sample = counted.samples.get(identifier)
            if sample is None or sample.is_whole or (index and index.backfilling is not None):
                continue
            walk, writes = counted.walks.get(identifier), self.writes.get(table.identifier, 0)
            # Writes between a stored scan and the start are unknown, so assume one.
            changes = writes - counted.walked_writes.get(identifier, -1)
            now = self._clock.now()
            if not is_walk_due(walk, sample, changes, now, is_busy=is_busy, writes=changes):
                continue
            size_bytes = max(sample.stored_bytes, carried_on(walk, sample).size)
            can_wait = identifier in self._inherited and can_walk_wait(walk, sample)
            if can_wait and not self._quiet.admits_first_walk(size_bytes):
                continue
            self._inherited.discard(identifier)
            counted.walks[identifier] = await self._walk(_range_of(table, index), size_bytes)
            counted.walked_writes[identifier], counted.sampled = writes, None
            if table.identifier not in self._known:
                return  # Deleted meanwhile.
            self._keep(table, counted)

    async def _walk(self, walked: CountedRange, size_bytes: int) -> Walk:
        sample = await walked.sample_in_turns(self._store)
        count = await self._walker.recent(walked.job(size_bytes))
        return Walk(count.found, sample.estimate, self._clock.now())

    def _refresh(self, table: Table, counted: _Counted) -> Iterator[Entries]:
        """Sample a table that has changed, and yield each slice that is read."""
        if (moment := self._moment(table)) in (counted.sampled, counted.unreadable):
            return
        walks = (_range_of(table, index).sample_walk() for index in (None, *table.indexes))
        if counted.samples and background.loading(self._store, walks=walks) is not None:
            return
        try:
            own = yield from _range_of(table, None).sample_in_steps(self._store)
            samples = {table.identifier: own}
            for index in table.indexes:
                sample = counted.samples.get(index.identifier)
                # The counts of a large index are estimates anyway, so they are left to the rounds.
                if sample is None or own.is_whole or index.identifier not in counted.walks:
                    sample = yield from _range_of(table, index).sample_in_steps(self._store)
                samples[index.identifier] = sample
        except StorageFailed as error:
            self._give_up(table, counted, error)
        else:
            self._show(table, counted, samples)
            counted.sampled = moment

    def _show(self, table: Table, counted: _Counted, samples: dict[int, Sample]) -> None:
        counted.samples = samples
        large = {each for each, sample in samples.items() if not sample.is_whole}
        for identifier in counted.walks.keys() - large:
            del counted.walks[identifier]
        own, *others = (carried_on(counted.walks.get(each), it) for each, it in samples.items())
        indexes = zip(table.indexes, others, strict=True)
        counted.shown = TableStatistics(
            *own, {index.name: IndexStatistics(*figures) for index, figures in indexes}
        )

    def _moment(self, table: Table) -> Moment:
        return table, self.writes.get(table.identifier, 0)

    def _give_up(self, table: Table, counted: _Counted, error: StorageFailed) -> None:
        """Keep the last counts of a table that cannot be read, until it changes again."""
        if isinstance(error, StorageLocked):
            return  # It is counted when its key is back.
        logger.error("the items of table %s cannot be counted: %s", table.name, error)
        counted.unreadable = self._moment(table)

    # What is on the disk.

    def _counted(self, table: Table) -> _Counted:
        if table.identifier not in self._known:
            self._known[table.identifier] = _Counted(self._kept(table))
        return self._known[table.identifier]

    def _keep(self, table: Table, counted: _Counted) -> None:
        key, payload = _key(table), orjson.dumps(list(counted.walks.items()), default=list)
        stored = item_format.encode_record(key, payload)
        self._store.write([("meta", key, stored)], sync=False)

    def _kept(self, table: Table) -> dict[int, Walk]:
        key = _key(table)
        try:
            stored = self._store.get_from("meta", key)
            walks = [] if stored is None else orjson.loads(item_format.payload_of(key, stored))
            return {
                identifier: Walk(RangeSize(*found), estimate and RangeSize(*estimate), ended)
                for identifier, (found, estimate, ended) in walks
            }
        except (StorageFailed, item_format.Damaged, ValueError, TypeError) as error:
            logger.warning("table %s is counted again: %s", table.name, error)
            return {}


def _key(table: Table) -> bytes:
    return COUNTS_PREFIX + str(table.identifier).encode()


def _range_of(table: Table, index: Index | None) -> CountedRange:
    ((start, end),) = keys.scan_bounds(table, index)
    if index is None or index.is_global:
        return CountedRange("items", start, end)
    return CountedRange("indexes", start, end, index, len(table.local_indexes) + 1)
