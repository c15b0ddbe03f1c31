"""Writes the catalog and the features' records to the archive, whenever they have changed.

Invariants: a pool writes and removes only under its own owner, so a new pool hides no records of
earlier ones; a replaced record stays for 35 days, and while a window reaches into its time.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

import orjson

from stator_core.features.backups.archive import pool_objects, pool_plan
from stator_core.features.backups.archive.pool_objects import PoolRecord
from stator_core.features.backups.evidence import object_superseded
from stator_core.limits import RECOVERY_DAYS_MAX
from stator_core.model.tables.table import Table
from stator_node import maintenance, periodic
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.backups.archive.management.removal import remove_objects
from stator_node.features.backups.archive.management.timeline_maintenance import DAY, TIDY_SECONDS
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

    async def run(self) -> None:
        while True:
            await periodic.tick(LOOK_SECONDS)
            if self._is_asked_for or self._shared.record.owner:
                with self._shared.problems.noted(WORK):
                    await self._round()

    async def _round(self) -> None:
        shared, (tables, offered) = self._shared, self._snapshot()
        if not (tables or offered or shared.record.owner):
            return
        owner, now = self._manager.owner(), maintenance.now(shared.clock)
        if self._listed_at is None or now - self._listed_at >= TIDY_SECONDS:
            await self._tidy(owner)
            self._listed_at, (tables, offered) = now, self._snapshot()
        if (tables, offered) == self._stored:
            return
        # The new record must sort last, even if the previous supervisor's clock was ahead.
        stamp, records = max(shared.now(), max(self._stamps, default=0) + 1), self._records
        parts = {kind: records.sealed(kind, each) for kind, each in offered.items()}
        of_pool = records.account, records.label, shared.interval.default_seconds
        record = PoolRecord(owner, stamp, tuple(tables), parts, *of_pool)
        self._stored = None  # A put that fails may have been done.
        name = pool_objects.record_name(owner, stamp)
        await shared.archive.put(name, pool_objects.encode_record(record))
        self._stored = tables, offered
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


def _sealed_as(kind: str) -> bytes:
    return f"archive/{kind}".encode()
