"""The control store of a lost pool, read from its survivors, and what its successor takes of it.

It takes what a pool's restore takes from the archive. The records are read by a control role that
never starts, so no feature has to know where they come from. The survivors may have missed a
revocation, so the archive's later ones are laid over them, as over the instant of a restore.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import aclosing
from dataclasses import replace

from stator_core.engine.system_partition import records
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, Section
from stator_core.features.backups.archive.pool_objects import PoolRecord
from stator_core.features.backups.archive.restored_settings import Descriptions
from stator_core.features.quorum_recovery import sources
from stator_core.features.quorum_recovery.sources import Source
from stator_core.features.quorum_recovery.survey import Survey
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables.table import Table
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.engine.storage.pool_key import PoolKeyRefused
from stator_node.features.backups.archive.management.record import ArchiveRecord
from stator_node.features.backups.archive.writing.pool_records import ControlRecords
from stator_node.features.backups.jobs.restore import pool_settings
from stator_node.features.backups.jobs.restore.pool_sources import History, PoolSources, StoredPool
from stator_node.features.quorum_recovery.job.reading import Survivors
from stator_node.features.quorum_recovery.reach import Reach
from stator_node.interfaces import Operation
from stator_node.memory import MemoryItemStore
from stator_node.roles.control import ControlRole

DAMAGED = (
    "a record of the control store is damaged on every survivor, and it may be a policy. Cancel, "
    "and restore the pool from the archive, or recover with --accept-empty and check all policies"
)
ARCHIVE_SECONDS = 10.0
UNREAD = "The archive cannot be read, so repeat the last changes that took access away: {}"


def _sources_in(surveys: Sequence[Survey]) -> list[Source]:
    start, end = records.bounds(Section.ACCOUNT)[0].hex(), records.bounds(Section.RECORDS)[1].hex()
    held = sources.by_identifier(surveys)[SYSTEM_IDENTIFIER]
    return [
        replace(source, start=max(start, source.start), end=min(end, source.end))
        for source in sources.sources_of(SYSTEM_IDENTIFIER, held)
        if source.start < end
    ]


async def read_store(
    reach: Reach, surveys: Sequence[Survey], role: ControlRole, *, accepts_damage: bool
) -> MemoryItemStore:
    """Raises ServiceUnavailable, NotRestorable and PoolKeyRefused."""
    found = _sources_in(surveys)
    survivors, loaded = Survivors(reach, found, ()), list[Operation]()
    async with aclosing(survivors.items(b"", lambda read: read())) as batches:
        async for batch in batches:
            for key, record, _ in batch:
                name = records.name_of(key)
                is_sealed = records.section_of(name) is Section.ACCOUNT
                loaded.append(
                    ("meta", name, role.pool_key.open(name, record) if is_sealed else record)
                )
    is_lacking = not all(source.newest for source in found)
    if is_lacking or (
        not accepts_damage and not all(was_read for *_, was_read in survivors.damage)
    ):
        raise NotRestorable(DAMAGED)
    store = MemoryItemStore()
    store.write(loaded, sync=False)
    return store


class FormerRecords:
    """Its methods are safe to repeat, and raise StorageFailed."""

    def __init__(
        self,
        role: ControlRole,
        store: MemoryItemStore,
        surveys: Sequence[Survey],
        serving: Iterable[Table],
    ) -> None:
        """`serving` are the planned tables. Raises NotRestorable if this pool cannot take them."""
        assert role.over_records is not None
        former, settings = role.over_records(store), role.settings
        self.store = store
        self._kinds, self._inherits = role.archived, role.inherits
        region = settings.regions.own if settings.regions else None
        own = ControlRecords(role.archived, role.pool_key, settings.account, settings.label, region)
        offered = {name: kind.offer() for name, kind in former.archived.items()}
        parts = {name: own.sealed(name, its) for name, its in offered.items() if its}
        tables = former.catalog.tables | {table.name: table for table in serving}
        stamp = min(source.logged_until for source in _sources_in(surveys))
        record = PoolRecord(ArchiveRecord(store).owner, stamp, tuple(tables.values()), parts)
        self._own, self._record = own, record
        descriptions = dict.fromkeys(tables, Descriptions(None, ()))
        self._take(History(record, [], descriptions, [], is_whole=True))

    def _take(self, history: History) -> None:
        fitted, self._records, self.notes = pool_settings.settings_of(history, (), self._own)
        self.tables = {table.table_id: table for table in fitted.tables}

    async def revoke(self, pools: PoolSources | None) -> None:
        """Take away what the archive's later records refuse. No recovery waits for the store."""
        if pools is None or not self._record.owner:
            return
        try:
            async with asyncio.timeout(ARCHIVE_SECONDS):
                self._take(await pools.history(StoredPool(self._record, [], []), ()))
        except (StoreFailed, NotRestorable, PoolKeyRefused, TimeoutError) as error:
            self.notes.append(UNREAD.format(str(error) or "it does not answer"))

    def check(self) -> None:
        """Raise NotRestorable if this pool has records that are in the way."""
        for name, kind in self._kinds.items():
            if why := kind.obstacle(self._records.get(name, {})):
                raise NotRestorable(why)

    def restore(self) -> None:
        """Restore the records that must be there before any table is."""
        for name, its in self._records.items():
            self._kinds[name].restore(its)
        for inherit in self._inherits:
            inherit(self.store)

    async def finish(self) -> None:
        """Restore the records that have waited for their tables."""
        for kind in self._kinds.values():
            if kind.finish is not None:
                await kind.finish()
