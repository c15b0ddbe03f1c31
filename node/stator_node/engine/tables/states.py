"""Stores the states of tables, and drives each table through them.

A task for each table has `TableWork` do what its state asks for: activate it, fill or remove an
index, or delete it. After a crash, `resume` finds unfinished work by the stored states.
Invariants: a state is shown only after it is durable; only `drop` takes a table into DELETING,
and only `purge` lets its items go.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine
from typing import Any

from stator_core.evidence import NoEvidence
from stator_core.model.evidence.indexes import IndexDeletionRequested, dropped_indexes
from stator_core.model.evidence.purges import NoPeriod, PurgeEvidence, PurgeRequested, no_period
from stator_core.model.evidence.tables import DropEvidence, deletion_of, table_dropped
from stator_core.model.feeds.stream_shards import with_form_of_ids
from stator_core.model.tables import status as table_status
from stator_core.model.tables.deleted import awaits_kinesis, table_deleted, table_purged
from stator_core.model.tables.deletion import Cause
from stator_core.model.tables.table import Table
from stator_node import periodic
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.deletion_log import DeletionLog
from stator_node.engine.tables.work import TableWork
from stator_node.interfaces import Clock, StorageFailed
from stator_node.pending import Tasks, doubling_pauses

logger = logging.getLogger(__name__)
RETRY_SECONDS = 1.0
COLLECT_SECONDS_MIN, COLLECT_SECONDS_MAX = 0.05, 2.0  # between two looks at a table that is due
LAST_CHANGES = "its last changes get a few seconds to reach Kinesis"
NO_LAST_BACKUP = (
    "its last backup is not whole yet, which needs the object store and the table's key;"
    " `stator archive status` says more, and `stator purge` does without it"
)


class TableStates:
    """The part of `TableLifecycle` that knows nothing of requests and callers."""

    def __init__(
        self, catalog: Catalog, work: TableWork, clock: Clock, delay_seconds: float
    ) -> None:
        """`delay_seconds` is the least time for which a table stays in a transitional state."""
        self._catalog = catalog
        self._work = work
        self._clock = clock
        self._delay_seconds = delay_seconds
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._due: dict[str, float] = {}  # when the delay of a table's change ends: loop time
        self._collections = Tasks()  # of the kept tables with a period of 0
        self.deletions = DeletionLog()
        # Each is called just before a table gives up its name. They raise StorageFailed.
        self.before_deletion: list[Callable[[Table], None]] = []
        self.kept_seconds: Callable[[Cause], int] = lambda _: 0
        self.awaited_partitions = work.awaited_partitions
        self.storage_failed = work.storage_failed

    def resume(self) -> None:
        """Resume the work that the stored states ask for, after a start."""
        for name in list(self._catalog.tables):
            self._work_on(name)
        for table in list(self._catalog.deleted.values()):
            if not table.is_kept:
                self._work.purge(table)
            elif no_period(table):
                self._collections.start(self._collect_soon(table))

    def save(self, table: Table, *, refilled: frozenset[str] = frozenset()) -> None:
        """Make a change durable and have its work done. Raises StorageFailed.

        `refilled` names the indexes that it begins anew, under other identifiers.
        """
        self._check_drops_only(table, refilled)
        self._store(table)

    def drop(self, table: Table, evidence: DropEvidence) -> None:
        """Begin to delete a table. Raises ValidationException if it is protected, StorageFailed."""
        present = self._catalog.tables[table.name]
        if present.status == "DELETING":
            return
        dropped = table_dropped(present, table, evidence)
        now, seconds = self._clock.now(), self.kept_seconds(evidence.cause)
        dropped = dropped.changed(deletion=deletion_of(present, evidence, now, seconds))
        self.deletions.of_table("TableDropped", table, evidence)
        outdated = self._tasks.get(table.name)
        self._store(dropped)
        if outdated is not None:  # The deletion waits for no other change.
            self._tasks.pop(table.name).cancel()
            self._work_on(table.name)

    def drop_indexes(self, table: Table, evidence: IndexDeletionRequested) -> None:
        """Save a change that begins to delete indexes. Raises StorageFailed."""
        self._check_drops_only(table, evidence.index_names)
        for name in sorted(evidence.index_names):
            self.deletions.of_table("IndexDropped", table, evidence, IndexName=name)
        self._store(table)

    def hand_over(self, copy: Table, source: Table | None) -> None:
        """See `Catalog.hand_over`. Raises ResourceInUseException, StorageFailed."""
        holder = self._catalog.tables.get(copy.name)
        if not copy.is_kept and (
            source is None or holder is None or holder.table_id != source.table_id
        ):
            table_status.check_absent(holder)
        named = None if source is None else self._catalog.tables.get(source.name)
        if source is not None and named is not None and named.identifier == source.identifier:
            if (task := self._tasks.pop(source.name, None)) is not None:
                del self._due[source.name]
                task.cancel()
            self._announce_deletion(source)
        self._catalog.hand_over(with_form_of_ids(copy, None), source)

    def why_not_collected(self, kept: Table) -> str | None:
        """Say what keeps a kept table's items, apart from its period. None: nothing does."""
        last_backup = None if kept.archive_timeline is None else NO_LAST_BACKUP
        kinesis = LAST_CHANGES if awaits_kinesis(kept, self._clock.now()) else None
        return self.awaited_partitions(kept) or last_backup or kinesis

    def purge(self, kept: Table, evidence: PurgeEvidence) -> None:
        """Collect a table, whose items and indexes then go for good. Raises StorageFailed.

        Only a person's request does without the partitions' word and the last backup. It may also
        be for a table that is stuck in DELETING.
        """
        named = self._catalog.tables.get(kept.name)
        if named is not None and named.identifier == kept.identifier and named.is_kept:
            present = table_deleted(evidence.checked(named))
        else:
            named, present = None, evidence.checked(self._catalog.deleted.get(kept.identifier))
        if not present.is_kept:
            return
        if not isinstance(evidence, PurgeRequested) and (why := self.why_not_collected(present)):
            raise NoEvidence(f"table {present.name} cannot be collected: {why}")
        if named is not None:
            self._announce_deletion(named)
        if not isinstance(evidence, NoPeriod):  # The event of its deletion has said all.
            self.deletions.of_table("TablePurged", present, evidence)
        collected = self._catalog.save_deleted(table_purged(present))
        if named is not None and (task := self._tasks.pop(named.name, None)) is not None:
            del self._due[named.name]
            if task is not asyncio.current_task():
                task.cancel()
        self._work.purge(collected)

    async def stop(self) -> None:
        """Cancel the work under way. The stored states say where to resume."""
        self._collections.cancel()
        tasks = list(self._tasks.values())
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _check_drops_only(self, table: Table, index_names: frozenset[str]) -> None:
        present = self._catalog.tables.get(table.name)
        if table.status == "DELETING" and (present is None or present.status != "DELETING"):
            raise NoEvidence(f"only `drop` deletes table {table.name}")
        if present is not None and (others := dropped_indexes(present, table) - index_names):
            raise NoEvidence(f"nobody has asked to delete {sorted(others)} of table {table.name}")

    def _store(self, table: Table) -> None:
        table = with_form_of_ids(table, self._catalog.tables.get(table.name))
        try:
            self._catalog.save(table)
        except StorageFailed as error:
            self._work.storage_failed(error)
            raise
        self._work_on(table.name)

    # The work behind the states.

    def _work_on(self, name: str) -> None:
        """Start a task for this table, if it has work and no task yet."""
        if not _has_work(self._catalog.tables[name]):
            return
        loop = asyncio.get_running_loop()
        self._due[name] = loop.time() + self._delay_seconds
        if name not in self._tasks:
            self._tasks[name] = loop.create_task(self._settle(name))

    async def _settle(self, name: str) -> None:
        """Take steps until the table has no more work."""
        try:
            while name in self._catalog.tables and _has_work(self._catalog.tables[name]):
                await asyncio.sleep(self._delay_seconds)
                try:
                    await self._step(self._catalog.tables[name])
                except StorageFailed as error:
                    logger.error("table %s waits for storage: %s", name, error)
                    self._work.storage_failed(error)
                    await asyncio.sleep(RETRY_SECONDS)
                except Exception as error:  # noqa: BLE001  # Its state says what is left to do.
                    periodic.report(f"the change of table {name}", error)
                    await asyncio.sleep(periodic.RETRY_SECONDS_MAX)
        finally:
            # No await since the last check of the state, so new work is sure to get a new task.
            if self._tasks.get(name) is asyncio.current_task():
                del self._tasks[name], self._due[name]

    def _step(self, table: Table) -> Coroutine[Any, Any, None]:
        """Return the next piece of work of a table."""
        if table.status == "DELETING":
            return self._delete(table)
        if table_status.awaits_table_active(table):
            return self._work.activate(table)
        for index in table.global_indexes:
            if index.status == "DELETING":
                return self._work.remove_index(table, index)
            if index.status == "CREATING":
                return self._work.fill_index(table, index)
        raise AssertionError("a table at rest was worked on")

    async def _delete(self, table: Table) -> None:
        """Free the name. If nothing is left to wait for, the same write collects the table."""
        await self._work.close(table)
        table = self._catalog.tables[table.name]
        kept = table_deleted(table)
        evidence = no_period(kept)
        if evidence is not None and self.why_not_collected(kept) is None:
            self.purge(table, evidence)
            return
        self._announce_deletion(table)
        self._catalog.save_deleted(kept)
        if evidence is not None:
            self._collections.start(self._collect_soon(kept))

    def _announce_deletion(self, table: Table) -> None:
        for note in self.before_deletion:
            note(table)

    async def _collect_soon(self, kept: Table) -> None:
        for pause in doubling_pauses(COLLECT_SECONDS_MIN, COLLECT_SECONDS_MAX):
            await asyncio.sleep(pause)
            present = self._catalog.deleted.get(kept.identifier)
            if present is None or present.table_id != kept.table_id:
                return
            if (evidence := no_period(present)) is None:
                return
            if self.why_not_collected(present) is None:
                try:
                    self.purge(present, evidence)
                except StorageFailed as error:
                    self._work.storage_failed(error)


def _has_work(table: Table) -> bool:
    """Return whether the table or an index is in a transitional state that ends by itself."""
    return not table.is_being_filled and (
        table.status == "DELETING"
        or table_status.awaits_table_active(table)
        or any(index.status in ("CREATING", "DELETING") for index in table.global_indexes)
    )
