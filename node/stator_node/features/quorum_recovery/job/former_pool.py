"""The control store of a lost pool, read from its survivors, and what its successor takes of it.

It takes what a pool's restore takes from the archive. The records are read by a control role that
never starts, so no feature has to know where they come from. The survivors may have missed a
revocation, so the archive's later ones are laid over them, as over the instant of a restore.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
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
from stator_node.features.quorum_recovery.job.decided_settings import Decision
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


def own_records(role: ControlRole) -> ControlRecords:
    settings = role.settings
    region = settings.regions.own if settings.regions else None
    return ControlRecords(role.archived, role.pool_key, settings.account, settings.label, region)


async def decide(
    role: ControlRole,
    store: MemoryItemStore,
    surveys: Sequence[Survey],
    serving: Sequence[Table],
    pools: PoolSources | None,
) -> Decision:
    """Return the survivors' settings without what the archive's later records refuse.

    `serving` are the planned tables. No recovery waits for the store, so a second call may decide
    otherwise. Raises NotRestorable if this pool cannot take the records.
    """
    assert role.over_records is not None
    former, own = role.over_records(store), own_records(role)
    offered = {name: kind.offer() for name, kind in former.archived.items()}
    parts = {name: own.sealed(name, its) for name, its in offered.items() if its}
    tables = former.catalog.tables | {table.name: table for table in serving}
    stamp = min(source.logged_until for source in _sources_in(surveys))
    record = PoolRecord(ArchiveRecord(store).owner, stamp, tuple(tables.values()), parts)
    descriptions = dict.fromkeys(tables, Descriptions(None, ()))
    history = survived = History(record, [], descriptions, [], is_whole=True)
    try:
        if pools is not None and record.owner:
            async with asyncio.timeout(ARCHIVE_SECONDS):
                history = await pools.history(StoredPool(record, [], []), ())
        settings = await pool_settings.settings_of(history, (), own)
    except (StoreFailed, NotRestorable, PoolKeyRefused, TimeoutError) as error:
        settings = await pool_settings.settings_of(survived, (), own)
        settings.warnings.append(UNREAD.format(str(error) or "it does not answer"))
    narrowed = {it.table_id: it for it in settings.record.tables if it != tables[it.name]}
    return Decision(settings.opened, narrowed, settings.warnings)


class FormerRecords:
    """Its methods are safe to repeat, and raise StorageFailed."""

    def __init__(self, role: ControlRole, store: MemoryItemStore, decision: Decision) -> None:
        self.store = store
        self.decision = decision
        self._kinds, self._inherits = role.archived, role.inherits

    def check(self) -> None:
        """Raise NotRestorable if this pool has records that are in the way."""
        for name, kind in self._kinds.items():
            if why := kind.obstacle(self.decision.records.get(name, {})):
                raise NotRestorable(why)

    def restore(self) -> None:
        """Restore the records that must be there before any table is."""
        for name, its in self.decision.records.items():
            self._kinds[name].restore(its)
        for inherit in self._inherits:
            inherit(self.store)

    async def finish(self) -> None:
        """Restore the records that have waited for their tables."""
        for kind in self._kinds.values():
            if kind.finish is not None:
                await kind.finish()
