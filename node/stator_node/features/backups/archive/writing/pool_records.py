"""Writes the catalog and the features' records to the archive, whenever they have changed.

Invariants: a pool writes and removes only under its own owner, so a new pool hides no records of
earlier ones; a replaced record stays for 35 days, and while a window reaches into its time. A
record lags the changes that it holds, so it says when they were made, and the nodes are told how
far the stored records are complete. A restore then takes no items that are newer than its settings.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass

import orjson

from stator_core.clock import last_stamp_at, milliseconds_of
from stator_core.features.backups.archive import pool_objects, pool_plan
from stator_core.features.backups.archive.pool_objects import Changed, PoolRecord
from stator_core.features.backups.evidence import object_superseded
from stator_core.limits import RECOVERY_DAYS_MAX
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables.table import Table
from stator_node import maintenance, periodic
from stator_node.engine.storage.pool_key import PoolKey, PoolKeyRefused
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.backups.archive.management.removal import remove_objects
from stator_node.features.backups.archive.management.timeline_maintenance import DAY, TIDY_SECONDS
from stator_node.features.backups.archive.reading.walk import get_object
from stator_node.roles.archived_records import ArchivedRecords, ByName

LOOK_SECONDS = 1.0
WORK = "storing the control records"

Snapshot = tuple[list[Table], dict[str, ByName]]


@dataclass(frozen=True, slots=True)
class ControlRecords:
    """A pool's state other than its tables. `kinds` is `ControlRole.archived`.

    `account` is the account number. `region` is set if the pool is one of several Regions.
    """

    kinds: Mapping[str, ArchivedRecords]
    key: PoolKey
    account: str
    label: str
    region: str | None = None

    def sealed(self, kind: str, records: ByName) -> bytes:
        text = orjson.dumps(records)
        return self.key.seal(_sealed_as(kind), text) if self.kinds[kind].is_secret else text

    def opened(self, kind: str, part: bytes) -> ByName | None:
        """Decode a part, or return None if its key is declared lost. Raises PoolKeyRefused."""
        text = self.key.open(_sealed_as(kind), part) if self.kinds[kind].is_secret else part
        return None if text is None else dict(orjson.loads(text))


class RecordArchiver:
    """Stores a `PoolRecord` after each change.

    Unless the user has named an archive (`is_asked_for`), it waits for a first backup or recovery.
    """

    def __init__(
        self, manager: ArchiveManager, records: ControlRecords, *, is_asked_for: bool
    ) -> None:
        self._manager = manager
        self._shared = manager.shared
        self._records = records
        self._is_asked_for = is_asked_for
        self._stored: Snapshot | None = None
        self._stamps: list[int] = []
        self._listed_at: float | None = None
        self._unstored: Changed | None = None  # the changes that no stored record is known to have
        self._later: Changed | None = None  # those of them since the last snapshot
        # What this process began with, and when, until that is compared with the store.
        self._inherited: tuple[Snapshot, int] | None = None

    async def run(self) -> None:
        await self._shared.until_serving()
        self._inherited = self._snapshot(), self._shared.now()
        self._shared.catalog.on_changed = self._note_change
        for watch in filter(None, (each.watch for each in self._records.kinds.values())):
            watch(self._note_change)
        self._shared.partitions.records_until = self._complete_until
        while True:
            await periodic.tick(LOOK_SECONDS)
            if self._is_asked_for or self._shared.record.owner:
                with self._shared.problems.noted(WORK):
                    await self._round()

    def _note_change(self) -> None:
        now = self._shared.now()
        self._unstored, self._later = _including(self._unstored, now), _including(self._later, now)

    def _complete_until(self) -> int:
        """Return the timestamp up to which the stored records have all changes, or 0 if unknown."""
        if self._inherited is not None:
            return 0
        if self._unstored is not None:
            return self._unstored.first - 1
        now = last_stamp_at(milliseconds_of(self._shared.now()))
        return max(now, self._manager.newest_stamp())  # A node's clock may be ahead.

    async def _round(self) -> None:
        shared = self._shared
        if not (shared.record.owner or any(self._snapshot())):
            return
        owner, now = self._manager.owner(), maintenance.now(shared.clock)
        if self._listed_at is None or now - self._listed_at >= TIDY_SECONDS:
            await self._tidy(owner)
            self._listed_at = now
        if self._inherited is not None:
            await self._compare_inherited(owner, *self._inherited)
        snapshot, self._later = self._snapshot(), None
        if snapshot != self._stored:
            await self._store(owner, snapshot)
        self._unstored = self._later

    async def _compare_inherited(self, owner: str, snapshot: Snapshot, began: int) -> None:
        """Allow for changes that the process before has not stored. Their times are unknown."""
        if self._stamps and not await self._is_stored(owner, self._stamps[-1], snapshot):
            self._unstored = _including(_including(self._unstored, began), self._stamps[-1] + 1)
        self._inherited = None

    async def _is_stored(self, owner: str, stamp: int, snapshot: Snapshot) -> bool:
        """Return whether a record has a snapshot's tables, and its records that guard items."""
        (tables, offered), records = snapshot, self._records
        with suppress(NotRestorable, PoolKeyRefused):
            stored = await get_object(self._shared.archive, pool_objects.record_name(owner, stamp))
            record = pool_objects.read_record(owner, stamp, stored)
            guarding = {kind for kind, each in records.kinds.items() if each.watch}
            had = {it: records.opened(it, record.parts[it]) for it in guarding & {*record.parts}}
            has = {it: orjson.loads(orjson.dumps(offered[it])) for it in guarding & {*offered}}
            return had == has and _by_name(record.tables) == _by_name(tables)
        return False

    async def _store(self, owner: str, snapshot: Snapshot) -> None:
        shared, records, (tables, offered) = self._shared, self._records, snapshot
        # The new record must sort last, even if the previous supervisor's clock was ahead.
        least = max(self._stamps, default=0) + 1
        stamp = max(shared.now(), least)
        changed = self._unstored and Changed(*(max(each, least) for each in self._unstored))
        parts = {kind: records.sealed(kind, each) for kind, each in offered.items()}
        of_pool = records.account, records.label, shared.interval.default_seconds
        former = shared.record.former_owners
        record = PoolRecord(
            owner,
            stamp,
            tuple(tables),
            parts,
            *of_pool,
            changed,
            is_covered=True,
            former_owners=former,
        )
        self._stored = None  # A put that fails may have been done.
        name = pool_objects.record_name(owner, stamp)
        await shared.archive.put(name, pool_objects.encode_record(record))
        self._stored = snapshot
        self._stamps.append(stamp)
        self._manager.watermark.advance()

    def _snapshot(self) -> Snapshot:
        tables = [it for it in self._shared.catalog.tables.values() if pool_plan.is_lasting(it)]
        offered = {kind: each.offer() for kind, each in self._records.kinds.items()}
        return tables, {kind: each for kind, each in offered.items() if each}

    async def _tidy(self, owner: str) -> None:
        shared = self._shared
        listed = await shared.archive.listed(pool_objects.records_of(owner))
        stamps = pool_objects.stamps_in(each.name for each in listed)
        if stamps[-1:] != self._stamps[-1:]:  # The archive was emptied, or a copy writes to it.
            self._stored = None
        windows = [each.earliest for each in shared.record.timelines.values() if each.days]
        horizon = min([shared.now() - RECOVERY_DAYS_MAX * DAY, *windows])
        evidence = object_superseded(shared.record, pool_objects.records_of(owner))
        if evidence and (old := pool_objects.outdated(stamps, horizon)):
            names = [pool_objects.record_name(owner, each) for each in old]
            await remove_objects(shared.archive, names, evidence)
        self._stamps = stamps


def _including(changed: Changed | None, stamp: int) -> Changed:
    first, last = changed or (stamp, stamp)
    return Changed(min(first, stamp), max(last, stamp))


def _by_name(tables: Iterable[Table]) -> dict[str, Table]:
    return {each.name: each for each in tables}


def _sealed_as(kind: str) -> bytes:
    return f"archive/{kind}".encode()
