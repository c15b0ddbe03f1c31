"""Finds another pool in the object store, and plans its restore from what the store alone has.

Everything raises DynamoDBError where that is not feasible, and StoreFailed. Invariants: where
several pools may be meant, none is guessed; all that a plan needs has been opened with this
process' keys; the settings are those of the instant.

The instant is chosen first, and the settings are the record in force then. That record may have
tables whose windows end earlier, so the choice goes back until both agree. If a wrong clock has
dated the newest record into the future, that record counts.

A recovery does not end a history. Tables are matched by `lineage_id`, a pool has the backups and
windows of its former owners, and the revocations of its successors hold for it too.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from typing import NamedTuple

from stator_core.clock import stamp_at
from stator_core.errors import ValidationException
from stator_core.features.backups.archive import objects, pool_objects, pool_plan
from stator_core.features.backups.archive.pool_objects import PoolRecord
from stator_core.features.backups.archive.pool_plan import PoolPlan, TablePlan
from stator_core.features.backups.archive.restored_settings import Descriptions, last_of
from stator_core.features.backups.archive.timelines import Moment, Timeline, Window, owner_of
from stator_core.features.backups.requests import backup
from stator_core.features.backups.requests.backup import Backup
from stator_core.features.backups.requests.members import shown_time
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables.table import Table
from stator_node.engine.object_store.bucket import KeyMissing
from stator_node.features.backups.archive.reading.walk import get_object
from stator_node.features.backups.jobs.context import BackupContext
from stator_node.pending import side_by_side

TABLES_AT_ONCE = 4
UNREAD_POOL = (
    "The pool {} in this archive is damaged, or needs another key. If it is a successor of the "
    "restored one, repeat its changes that took access away."
)


class StoredPool(NamedTuple):
    record: PoolRecord
    timelines: list[Timeline]
    backups: list[Backup]


class History(NamedTuple):
    """The record of the instant, and what the archive knows of other times."""

    record: PoolRecord
    newest: list[PoolRecord]  # of the pool, and of each successor
    descriptions: dict[str, Descriptions]  # by the names in `record`
    warnings: list[str]
    is_whole: bool  # The pool had stored a record by the instant, and its last one can be read.


class PoolSources:
    def __init__(self, context: BackupContext) -> None:
        self._archive = context.store.archive
        self._reader = context.reader
        self._clock = context.clock
        self._manager = context.archive_manager

    async def plan(self, owner: str | None, asked: int | None) -> tuple[PoolPlan, History]:
        """Plan a restore as of the timestamp `asked`, or of the latest instant for None."""
        try:
            owner = await self._chosen(owner)
            instant, stored, windows = await self._instant(owner, asked)
            await self._add_closed_windows(windows, stored, instant)
            plan = pool_plan.plan(stored.record, windows, stored.backups, asked, instant)
            moments = [Moment(each.timeline, each.stamp) for each in plan.tables if each.timeline]
            await _each(self._reader.check, moments)
            return plan, await self.history(stored, plan.tables)
        except NotRestorable as error:
            raise ValidationException(f"The archive cannot be read: {error}.") from None

    async def history(self, stored: StoredPool, plans: Sequence[TablePlan]) -> History:
        """Read what the archive knows after the instant, and of its items' other times.

        Raises NotRestorable.
        """
        record = stored.record
        stamps = [each for each in await self._stamps(record.owner) if each > record.stamp]
        newest, warnings = await self._newest(record, stamps)
        later = [await self._last_of(record.tables, stored._replace(record=newest), stamps)]
        successors, more = await self._successors(record.owner)
        unrevised = [each.changed(revision=0) for each in record.tables if successors]
        for each in successors:
            pool = StoredPool(each, *await self._stored_by(each.owner))
            later.append(await self._last_of(unrevised, pool, await self._stamps(each.owner)))
        planned, descriptions = {each.name: each for each in plans}, {}
        for table in record.tables:
            of_items = await self._of_items(stored, table, planned.get(table.name))
            last = [each for by_name in later for each in by_name[table.name]]
            descriptions[table.name] = Descriptions(of_items, last)
        more += pool_plan.of_later_tables(record, [newest, *successors])
        is_whole = bool(record.stamp) and not warnings
        return History(record, [newest, *successors], descriptions, warnings + more, is_whole)

    async def _last_of(
        self, tables: Sequence[Table], pool: StoredPool, stamps: list[int]
    ) -> dict[str, list[Table]]:
        """Return by name how one pool had these tables last. `pool` has its newest record."""
        newest, timelines, backups = pool
        others = [it.table for it in timelines if owner_of(it.name) == newest.owner]
        pins = (each.pin for each in backups)
        others += (it.table for it in pins if owner_of(it.moment.timeline) == newest.owner)
        deleted = _ids(tables) - _ids(newest.tables)
        others += await self._before_deletion(newest.owner, deleted, stamps)
        return {each.name: last_of(each, newest.tables, others) for each in tables}

    async def _successors(self, owner: str) -> tuple[list[PoolRecord], list[str]]:
        """Return the newest record of each pool that stems from this one, and warnings.

        A pool that cannot be read only gets a warning, since it may be a stranger with other keys.
        """

        async def newest_of(other: str) -> tuple[PoolRecord, list[str]]:
            unknown = PoolRecord(other, 0, ())
            try:
                record, warnings = await self._newest(unknown, await self._stamps(other))
                if record is not unknown or not warnings:
                    return record, warnings if owner in record.former_owners else []
            except NotRestorable:
                pass
            return unknown, [UNREAD_POOL.format(other)]

        found = await _each(newest_of, sorted(await self._owners(pool_objects.RECORDS) - {owner}))
        successors = [record for record, _ in found if owner in record.former_owners]
        return successors, [each for _, warnings in found for each in warnings]

    async def _instant(
        self, owner: str, asked: int | None
    ) -> tuple[int, StoredPool, dict[str, list[Window]]]:
        """Go back from record to record, until one is in force at the instant that it allows."""
        stamp, limit = await self._at(owner, asked), asked
        while True:
            stored = record, timelines, backups = await self.read(owner, stamp, asked)
            if limit == asked and not (record.tables or record.parts):
                when = "" if asked is None else f" as of {shown_time(pool_plan.seconds_of(asked))}"
                raise ValidationException(f"The archive has nothing of the pool {owner}{when}")
            windows = await self._windows(record, timelines, asked)
            holds_until = await self._holds_until(record)
            limit = pool_plan.instant_of(record, windows, backups, limit, holds_until)
            # A clock that was ahead has dated such a record, so its time says nothing.
            is_misdated = stamp > stamp_at(int(self._clock.now() * 1000)) + pool_plan.LATE
            if is_misdated or (in_force := await self._at(owner, limit)) >= stamp:
                return limit, stored, windows
            stamp = in_force

    async def _add_closed_windows(
        self, windows: dict[str, list[Window]], stored: StoredPool, instant: int
    ) -> None:
        """Add the instant for tables whose recovery has ended since, if a backup still keeps it."""
        fed = {it.archive_timeline: it for it in stored.record.tables if it.recovery_days}
        for each in stored.timelines:
            if each.name in fed and not each.days and each.earliest <= instant:
                with suppress(NotRestorable):
                    await self._reader.check_complete(Moment(each.name, instant))
                    windows[fed[each.name].table_id].append(each.window_until(instant))

    async def _newest(self, record: PoolRecord, stamps: list[int]) -> tuple[PoolRecord, list[str]]:
        """Return the newest record that is not damaged, and warnings of later ones."""
        warnings: list[str] = []
        for stamp in reversed(stamps):
            try:
                return await self._record(record.owner, stamp), warnings
            except NotRestorable as error:
                if isinstance(error.__cause__, KeyMissing):
                    raise
                warnings = [f"Repeat the last changes that took access away: {error}."]
        return record, warnings

    async def _before_deletion(self, owner: str, ids: set[str], stamps: list[int]) -> list[Table]:
        """Bisect the records for these tables' deletions. Return the descriptions that were met."""
        if not (ids and stamps):
            return []
        middle = len(stamps) // 2
        earlier, later = stamps[:middle], stamps[middle + 1 :]
        try:
            record = await self._record(owner, stamps[middle])
        except NotRestorable:  # An earlier time is the way past a damaged record.
            return await self._before_deletion(owner, ids, earlier + later)
        living = [each for each in record.tables if each.lineage_id in ids]
        return [
            *await self._before_deletion(owner, ids - _ids(living), earlier),
            *living,
            *await self._before_deletion(owner, _ids(living), later),
        ]

    async def _of_items(
        self, stored: StoredPool, table: Table, plan: TablePlan | None
    ) -> Table | None:
        """Return a table as it was at the time of its items, unless that is the instant."""
        if plan is None or not (plan.timeline and plan.message):
            return None
        if plan.backup_arn:
            return next((it.pin.table for it in stored.backups if it.arn == plan.backup_arn), None)
        tables = await self.tables_of(owner_of(plan.timeline), plan.stamp)
        return next((it for it in tables if it.lineage_id == table.lineage_id), None)

    async def read(self, owner: str, stamp: int, asked: int | None) -> StoredPool:
        """Read a pool with its record of this timestamp, or without one for 0.

        Raises NotRestorable.
        """
        record = await self._record(owner, stamp) if stamp else None
        timelines, backups = await self._stored_by(owner, *(record.former_owners if record else ()))
        record = record or pool_plan.without_record(owner, timelines, backups, asked)
        return StoredPool(record, timelines, backups)

    async def _stored_by(self, *owners: str) -> tuple[list[Timeline], list[Backup]]:
        timelines, backups = list[Timeline](), list[Backup]()
        for owner in owners:
            lines, unreadable = await self._reader.timelines(f"{owner}/")
            points, more = await self._reader.retained_points(f"{owner}/")
            if unreadable or more:
                raise NotRestorable([*unreadable, *more][0])
            timelines += lines
            backups += backup.among(points)
        return timelines, backups

    async def tables_of(self, owner: str, asked: int | None = None) -> tuple[Table, ...]:
        """Return a pool's tables as of `asked`, or the latest. Raises NotRestorable."""
        stamp = await self._at(owner, asked)
        return (await self._record(owner, stamp)).tables if stamp else ()

    async def _record(self, owner: str, stamp: int) -> PoolRecord:
        stored = await get_object(self._archive, pool_objects.record_name(owner, stamp))
        return pool_objects.read_record(owner, stamp, stored)

    async def _at(self, owner: str, asked: int | None) -> int:
        """Return the timestamp of the record in force at `asked` (None: the newest), or else 0."""
        stamps = await self._stamps(owner)
        if asked is not None and (later := await self._first_after(owner, stamps, asked)):
            if pool_plan.is_in_force(later, asked):
                return later.stamp
        return pool_plan.record_at(stamps, asked)

    async def _holds_until(self, record: PoolRecord) -> int | None:
        """Return how far a record is known to be complete, or None if the archive does not say.

        The records are listed last, because the pool may be running, and its cover speaks of all.
        """
        if not record.stamp:
            return None
        owner = record.owner
        covered = await self._reader.records_until(owner)
        if (stamps := await self._stamps(owner))[-1:] == [record.stamp]:
            return covered if covered and record.is_covered else None
        later = await self._first_after(owner, stamps, record.stamp)
        return later.changed.first - 1 if later and later.changed else None

    async def _stamps(self, owner: str) -> list[int]:
        listed = await self._archive.listed(pool_objects.records_of(owner))
        return pool_objects.stamps_in(each.name for each in listed)

    async def _first_after(self, owner: str, stamps: list[int], stamp: int) -> PoolRecord | None:
        if later := next((each for each in stamps if each > stamp), None):
            with suppress(NotRestorable):  # An earlier time is the way past a damaged record.
                return await self._record(owner, later)
        return None

    async def _chosen(self, named: str | None) -> str:
        self._manager.check_found()
        found = await self._owners(pool_objects.RECORDS) | await self._owners(objects.TIMELINES)
        others = sorted(found - {self._manager.known_owner})
        if named in others or (named is None and len(others) == 1):
            return named or others[0]
        if not others:
            raise ValidationException(
                "The archive has no other pool than this one: give it the lost pool's archive"
            )
        pools = dict(zip(others, await _each(self._described, others), strict=True))
        with_tables = [owner for owner, (_, has_tables) in pools.items() if has_tables]
        if named is None and len(with_tables) == 1:
            return with_tables[0]
        listed = ", ".join(f"{owner} ({text})" for owner, (text, _) in pools.items())
        begins = f"{len(pools)} other pools" if named is None else f"no other pool {named}"
        raise ValidationException(f"The archive has {begins}. Choose one by its owner: {listed}")

    async def _owners(self, folder: str) -> set[str]:
        """Return the owners under a directory. The listing skips the rest of each one's objects."""
        owners: set[str] = set()
        after = ""
        while names := (await self._archive.page(folder, after)).names:
            parts = (name.removeprefix(folder).partition("/") for name in names)
            owners.update(owner for owner, _, rest in parts if rest)
            after = max(names[-1], f"{folder}{max(owners, default='')}/z")
        return owners

    async def _described(self, owner: str) -> tuple[str, bool]:
        """Return a description of a pool for people, and whether it may have tables."""
        try:
            record = (await self.read(owner, await self._at(owner, None), None)).record
        except NotRestorable as error:
            return f"cannot be read: {error}", True
        text = f"tables: {len(record.tables)}"
        if record.stamp:
            changed = shown_time(pool_plan.seconds_of(record.stamp))
            text = f"{record.label}; {text}; settings of {changed}"
        return text, bool(record.tables)

    async def _windows(
        self, record: PoolRecord, timelines: list[Timeline], asked: int | None
    ) -> dict[str, list[Window]]:
        async def window_of(timeline: Timeline) -> Window | None:
            try:
                return await self._reader.dated_window(timeline, self._clock.now())
            except NotRestorable:
                if asked is None or asked < timeline.earliest:
                    raise
                # Its end cannot be read. `plan` finds out whether that time can.
                return timeline.window_until(asked)

        async def windows_of(table: Table) -> list[Window]:
            """Until a recovered table has a window of its own, it has those of its sources."""
            lines = by_lineage[table.lineage_id]
            own = [await window_of(it) for it in lines if it.table.table_id == table.table_id]
            if table.recovery_days and not any(own):
                sources = (it for it in lines if it.table.first_table_id != table.first_table_id)
                own = [await window_of(each) for each in sources]
            return [each for each in own if each is not None]

        by_lineage = defaultdict[str, list[Timeline]](list)
        for timeline in (each for each in timelines if each.days):
            by_lineage[timeline.table.lineage_id].append(timeline)
        found = await _each(windows_of, record.tables)
        return {table.table_id: its for table, its in zip(record.tables, found, strict=True)}


def _ids(tables: Iterable[Table]) -> set[str]:
    return {each.lineage_id for each in tables}


async def _each[T, R](work: Callable[[T], Awaitable[R]], things: Iterable[T]) -> list[R]:
    turns = asyncio.Semaphore(TABLES_AT_ONCE)

    async def in_turn(thing: T) -> R:
        async with turns:
            return await work(thing)

    return await side_by_side(map(in_turn, things))
