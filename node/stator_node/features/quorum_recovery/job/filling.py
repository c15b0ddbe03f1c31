"""The job that fills one table of a recovery, under a name that no client uses.

It ends when the table has all items and index entries. `recovering.py` then gives it its name.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Final

from stator_core import records
from stator_core.errors import ServiceUnavailable
from stator_core.features.backups.requests import overrides
from stator_core.features.quorum_recovery import copies, listing
from stator_core.features.quorum_recovery.sources import Source
from stator_core.json_types import Json
from stator_core.model.tables.arn import region_of
from stator_core.model.tables.encryption import KeyRefused
from stator_core.model.tables.table import Table, from_json
from stator_node.features.backups.archive.reading.state import share_bounds
from stator_node.features.backups.jobs.jobs import Jobs, in_turn
from stator_node.features.backups.jobs.table_loader import TableLoader
from stator_node.features.quorum_recovery.job import reading
from stator_node.features.quorum_recovery.job.facts import (
    FILLING,
    LISTED_MAX,
    RECOVERY,
    FillingJob,
    RecoveryJob,
)
from stator_node.features.quorum_recovery.reach import Reach
from stator_node.interfaces import RestoringCaller

TABLES_AT_ONCE: Final = 8  # Most are small, and mostly wait for their partitions.


def planned_part(jobs: Jobs, job: RecoveryJob, identifier: int) -> tuple[Table, list[Source]]:
    """Return a table as it was planned, and its sources. Raises StorageFailed."""
    part = jobs.part(job, str(identifier))
    return from_json(part["table"]), [records.from_json(Source, each) for each in part["sources"]]


class Fillings:
    def __init__(
        self, jobs: Jobs, loader: TableLoader, account: str, reach: Callable[[], Reach]
    ) -> None:
        self._jobs = jobs
        self._loader = loader
        self._account = account
        self._reach = reach
        self._turns = asyncio.Semaphore(TABLES_AT_ONCE)
        jobs.register(FILLING, self._work)

    async def _work(self, job: FillingJob) -> None:
        parent = self._jobs.get(RECOVERY, job.facts["plan_id"])
        if job.failure is not None or parent is None or parent.ended is not None:
            return
        source, sources = planned_part(self._jobs, parent, job.facts["identifier"])
        async with in_turn(job, self._turns):
            await self._reach().look()
            await self._loader.copy(
                job,
                self._loader.table_of(job) or self._begin(job, source),
                partial(self._task_facts, parent, source, sources),
                size=sum(each.size for each in sources),
                needs_store=False,
                on_found=partial(_note_damage, job, source),
            )
            await self._loader.until_indexed(job)

    def _begin(self, job: FillingJob, source: Table) -> Table:
        name = copies.unfinished_name(job.facts["plan_id"], source)
        definition = overrides.definition(source, {"TargetTableName": name})
        caller = RestoringCaller("", self._account, region_of(source.arn))
        try:
            guarded = partial(copies.closed, source=source)
            return self._loader.begin(job, definition, caller, amend=guarded)
        except KeyRefused as error:
            raise ServiceUnavailable(error.reason) from None

    def _task_facts(
        self, parent: RecoveryJob, table: Table, sources: list[Source], share: tuple[int, int]
    ) -> Json:
        start, end = (key.hex() for key in share_bounds(table.identifier, *share))
        own = [
            replace(source, start=max(start, source.start), end=min(end, source.end))
            for source in sources
            if source.start < end and start < source.end
        ]
        nodes = {held.node_id for source in own for held in (*source.newest, *source.older)}
        known = self._reach().addresses
        return {
            "work": reading.WORK,
            "sources": [records.to_json(source) for source in own],
            "committed": parent.facts["committed"],
            "addresses": [[known[key].host, known[key].port] for key in sorted(nodes & {*known})],
        }


def _note_damage(job: FillingJob, table: Table, found: list[tuple[str, str, bool]]) -> None:
    for start, end, is_older in found:
        listed = listing.damaged(table, bytes.fromhex(start), bytes.fromhex(end), is_older=is_older)
        if listed not in job.facts["damaged"]:
            job.facts["damaged_count"] += 1
            job.facts["damaged"] = [*job.facts["damaged"], listed][:LISTED_MAX]
