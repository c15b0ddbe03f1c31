"""Creates a table for a restore or import, and keeps it CREATING while the job loads its items.

The job is started first, with a new UUID as `facts["table_id"]`. Then: `begin`, `divide`, its
tasks, and `finish` or `abandon`; after a restart, `table_of`. Invariants: the table is ACTIVE only
when its indexes have all that was written; one whose job has ended or is lost is taken away,
unless it has served or is protected.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from operator import itemgetter
from typing import Any, cast

from stator_core.engine.placement.first_partitions import partitions_for
from stator_core.engine.placement.readiness import power_of_two
from stator_core.errors import DynamoDBError
from stator_core.json_types import Json
from stator_core.model.evidence.tables import DropEvidence, is_unserved, job_cancelled, never_served
from stator_core.model.keys.key_format import segment_bounds
from stator_core.model.tables.table import Fill, Table, to_json
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.jobs.facts import (
    CopyJob,
    FillJob,
    TaskFacts,
)
from stator_node.features.backups.jobs.item_sinks import ItemSink
from stator_node.features.backups.jobs.jobs import CANCELLED, Jobs, with_retries
from stator_node.features.backups.jobs.restore import restore_task
from stator_node.features.backups.jobs.tasks import Step
from stator_node.features.backups.jobs.workers import Task, Workers
from stator_node.interfaces import Caller
from stator_node.pending import side_by_side

logger = logging.getLogger(__name__)
LOOK_SECONDS = 0.05
FOR_DELETION = "its table is being deleted"
FOR_EVIDENCE = "its table is deleted once all its partitions say that it has never served"
KEPT = "its table is kept, because it is protected, but may lack items"


def shares_for(items: int, size: int, workers: int) -> int:
    """Return a job's number of shares: few, since each reads all the segments after its base."""
    return min(partitions_for(items, size, workers), power_of_two(workers))


class TableLoader:
    """Creates and finishes jobs' tables.

    Methods that change the catalog raise StorageFailed, and are safe to call again.
    """

    def __init__(
        self,
        catalog: Catalog,
        lifecycle: TableLifecycle,
        sink: ItemSink,
        workers: Workers,
        jobs: Jobs,
    ) -> None:
        self._workers = workers
        self._jobs = jobs
        self._catalog = catalog
        self._lifecycle = lifecycle
        self._sink = sink

    def check(self, body: dict[str, Any], caller: Caller) -> Table:
        """Return the table that this CreateTable would make. Raises what CreateTable raises."""
        return self._lifecycle.prepare("CreateTable", body, caller).after

    def begin(
        self,
        job: FillJob,
        body: dict[str, Any],
        caller: Caller,
        summary: dict[str, Any] | None = None,
        amend: Callable[[Table], Table] = lambda it: it,
    ) -> Table:
        """Create the job's table, still without partitions. `summary` is its RestoreSummary."""
        table = amend(self._lifecycle.new_table(body, caller))
        table = table.changed(table_id=job.facts["table_id"], fill=Fill(summary, partitions=0))
        self._lifecycle.save(table)
        return table

    def table_of(self, job: FillJob) -> Table | None:
        """Return the job's table in any state, or None. See `Table.is_being_filled`."""
        desired = job.facts["table_id"]
        return next((t for t in self._catalog.tables.values() if t.table_id == desired), None)

    def divide(self, job: FillJob, *, size: int, items: int = 0) -> int:
        """Give the table partitions for about this size, once. Return the number of shares."""
        table, workers = self.table_of(job), self._workers.count
        if table is not None and table.fill is not None and not table.fill.partitions:
            fill = replace(table.fill, partitions=partitions_for(items, size, workers))
            deferring = table.changed(fill=replace(fill, defers_indexes=True))
            defers = table.indexes and self._workers.defer_indexes(deferring, size)
            self._lifecycle.save(deferring if defers else table.changed(fill=fill))
        return shares_for(items, size, workers)

    async def copy(
        self,
        job: CopyJob,
        table: Table,
        source: Callable[[tuple[int, int]], Json],
        *,
        size: int,
        items: int = 0,
        reader: Reader | None = None,
        needs_store: bool = True,
        on_found: Callable[[Any], None] = lambda _: None,
    ) -> None:
        """Have tasks of `restore_task.py` copy into the table, all shares side by side.

        `source` returns the facts by which the task of a share finds what it reads.
        `on_found` gets what a step has found, before the job is saved.
        """
        count = self.divide(job, size=size, items=items)
        shares = job.facts["shares"] = job.facts["shares"] or [(0, 0, False, "")] * count
        common = {
            "table": to_json(table),
            "is_at_full_speed": job.facts.get("is_at_full_speed", False),
            "by_files": self._workers.suit_files(self.table_of(job) or table, size),
        }

        async def copy_share(number: int) -> None:
            async def note(step: Step) -> None:
                shares[number] = itemgetter("items", "size", "is_done", "position")(step.progress)
                on_found(step.found)
                self._jobs.save(job)

            share = number, len(shares)
            facts = cast("TaskFacts", {**common, **source(share), "share": share})
            task = Task(
                number, facts, table.identifier, segment_bounds(*share)[0], reader, needs_store
            )
            await self._workers.run(job, task, restore_task.progress_of(*shares[number]), note)

        await side_by_side(map(copy_share, range(len(shares))))

    async def until_indexed(self, job: FillJob) -> None:
        """Return when the indexes have all items. The table is still being filled then."""
        while (table := self.table_of(job)) is not None and table.is_being_filled:
            if await with_retries(job, partial(self._is_indexed, table)):
                return
            await asyncio.sleep(LOOK_SECONDS)

    async def finish(self, job: FillJob, amend: Callable[[Table], Table] = lambda it: it) -> None:
        """Return when the table is ACTIVE. `amend` changes it as its filling ends."""
        while (table := self.table_of(job)) is not None and table.fill is not None:
            await with_retries(job, partial(self._end_filling, table, amend))
            await asyncio.sleep(LOOK_SECONDS)

    async def abandon(self, job: FillJob) -> None:
        """Delete the job's table and wait until it is gone, unless it may have served."""
        while (table := self.table_of(job)) is not None:
            job.waits_for = FOR_DELETION
            if table.status != "DELETING":
                if not is_unserved(table, self._workers.reported(table)):
                    return
                if table.deletion_protection:
                    logger.error("%s %r has failed: %s", job.kind, job.name, KEPT)
                    if job.failure not in (None, CANCELLED):
                        job.failure = f"{job.failure}; {KEPT}"
                    return  # `clear_orphans` makes it ACTIVE.
                if evidence := self._evidence(table, job):
                    self._drop(table, evidence)
                else:
                    job.waits_for = FOR_EVIDENCE
            await asyncio.sleep(LOOK_SECONDS)

    def _drop(self, table: Table, evidence: DropEvidence) -> None:
        """Drop a table.

        If it never got a partition, record that first, since there is nothing to keep.
        """
        if table.fill is not None and table.fill.partitions and self._workers.is_gone(table):
            self._lifecycle.save(table.changed(fill=replace(table.fill, partitions=0)))
            table = self._catalog.tables[table.name]
        self._lifecycle.drop(table, evidence)

    def _evidence(self, table: Table, job: FillJob | None) -> DropEvidence | None:
        reported, all_answer = self._workers.reported(table), self._workers.all_answer(table)
        if job is not None and job.failure == CANCELLED:
            return job_cancelled(table, job.kind, reported)
        return never_served(table, job.kind if job else None, reported, all_answer=all_answer)

    async def clear_orphans(self) -> None:
        """Delete the unfinished tables whose job has ended or is lost. Serve protected ones."""
        desired = {job.facts.get("table_id") for job in self._jobs.running()}
        desired.update(*(job.facts.get("table_ids", ()) for job in self._jobs.running()))
        for table in list(self._catalog.tables.values()):
            # Another Region fills a replica.
            if table.is_being_filled and not table.replication and table.table_id not in desired:
                with contextlib.suppress(DynamoDBError):
                    await self._clear_orphan(table)

    async def _clear_orphan(self, table: Table) -> None:
        if table.deletion_protection:
            if table.fill is not None and not table.fill.partitions:
                self._lifecycle.save(table.changed(fill=replace(table.fill, partitions=1)))
            elif self._workers.is_described(table):
                await self._end_filling(table, lambda it: it)
            return
        # A rebuilt record may come from a stale replica. A leader that serves refuses this.
        is_idle = not table.partitions_on_creation or await self._sink.is_indexed(table)
        is_unchanged = self._catalog.tables.get(table.name) == table
        if (is_idle or table.defers_indexes) and is_unchanged:
            if evidence := self._evidence(table, None):
                self._drop(table, evidence)

    async def _end_filling(self, table: Table, amend: Callable[[Table], Table]) -> None:
        """Take the next step of a table that gets no more items. Raises DynamoDBError."""
        assert table.fill is not None
        if await self._is_indexed(table):
            self._lifecycle.save(amend(table).changed(fill=replace(table.fill, is_done=True)))

    async def _is_indexed(self, table: Table) -> bool:
        """Have the indexes filled, and return whether they are. Raises DynamoDBError."""
        assert table.fill is not None
        if table.defers_indexes:
            self._lifecycle.save(table.changed(fill=replace(table.fill, defers_indexes=False)))
        elif table.is_being_filled and await self._sink.is_indexed(table):
            present = self._catalog.tables.get(table.name)
            return present is not None and present.revision == table.revision
        return False
