"""Finds the last tags and policy of a table that only the archive has, for whoever restores it.

It is a table that this pool has deleted, or one of another pool. Invariants: every table that the
request may mean is judged; if the store cannot tell which those are, the request is refused.
"""

from __future__ import annotations

import orjson

from stator_core.errors import ServiceUnavailable, ValidationException
from stator_core.features.access.authorization.lookups import Resource
from stator_core.features.backups.requests import backup, recovery
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables.table import Table
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.jobs.context import BackupContext
from stator_node.features.backups.jobs.facts import RESTORE
from stator_node.features.backups.jobs.lookups import Lookups
from stator_node.features.backups.jobs.restore.pool_sources import PoolSources

# The caller is not authorized yet, so it is told nothing of the store.
UNKNOWN = "The policy of table {} cannot be read from the archive"


class ArchivedAccess:
    def __init__(self, context: BackupContext) -> None:
        self._context = context
        self._manager = context.archive_manager
        self._pools = PoolSources(context)
        # A request is authorized again with each retry, while it waits for its source to be read.
        self._lookups = Lookups(keeps_slow=True)

    async def resources(self, source: str) -> list[Resource]:
        """Answer the lookup `ARCHIVED_TABLE`. Raises DynamoDBError."""
        name, seconds, table_id, token = orjson.loads(source)
        if (job := self._context.jobs.get(RESTORE, token)) and job.ended is None:
            return []  # The request only asks for the progress, which needs no store.
        try:
            meant = await self._meant(name, seconds, table_id)
        except StoreFailed:
            raise ServiceUnavailable(f"{UNKNOWN.format(name)}: the store fails") from None
        except NotRestorable:
            raise ValidationException(
                f"{UNKNOWN.format(name)}, because its pool's record is damaged or needs another "
                "key: restore it as an administrator"
            ) from None
        return [Resource(each.arn, each.tags, each.policy_text(None)) for each in meant]

    async def _meant(self, name: str, seconds: float | None, table_id: str) -> list[Table]:
        own = self._context.catalog.tables.get(name)
        if own and (table_id == own.table_id if table_id else await self._covers(own, seconds)):
            return []
        known = [*await self._lookups.result(self._stored, name, table_id), *self._recorded()]
        known.sort(key=lambda each: each.revision)  # A record may lag behind a window.
        last = {each.table_id: each for each in known if _is_meant(each, name, table_id)}
        return [each for each in last.values() if own is None or each.table_id != own.table_id]

    async def _covers(self, own: Table, seconds: float | None) -> bool:
        """Return whether a restore to this time reads the living table, or else is refused."""
        if seconds is not None:
            await self._manager.refresh_windows([own], may_reuse=False)
        window = self._manager.window(own)
        return window is not None and (seconds is None or recovery.holds(window, seconds))

    def _recorded(self) -> list[Table]:
        """Return the tables of this pool's windows, and then those of its SYSTEM backups."""
        backups = backup.among(self._manager.retained_points.values())
        return self._manager.tables_with_windows() + [
            it.pin.table for it in backups if it.is_system
        ]

    async def _stored(self, name: str, table_id: str) -> list[Table]:
        """Return descriptions from the store. Among equal revisions, the newest is the last.

        A window that has ended misses later policies, but its pool's record has them.
        """
        timelines, _ = await self._context.reader.timelines()
        points, _ = await self._context.reader.retained_points()
        its = [each for each in timelines if each.days and _is_meant(each.table, name, table_id)]
        tables = [each.table for each in sorted(its, key=lambda each: each.earliest)]
        restorable = {each.table_id for each in tables}
        owners = {each.name.partition("/")[0] for each in its} - {self._manager.known_owner}
        for owner in sorted(owners):
            tables += (it for it in await self._pools.tables_of(owner) if it.table_id in restorable)
        return tables + [each.pin.table for each in backup.among(points) if each.is_system]


def _is_meant(table: Table, name: str, table_id: str) -> bool:
    return table.name == name and table_id in ("", table.table_id)
