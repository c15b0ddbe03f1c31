"""Exports a retained point of the archive to a client's bucket. The table is not read.

Invariant: the retained point is made before the job and goes after its outcome is saved. Tasks
(`export_task.py`) write the data files, and the job keeps each one's entry for the manifest.
"""

from __future__ import annotations

import asyncio
from functools import partial
from typing import Final

from stator_core.engine.scheduling import WorkClass
from stator_core.errors import ExportConflictException, ExportNotFoundException
from stator_core.features.access.authorization import requester
from stator_core.features.backups.archive.timelines import RetainedPoint
from stator_core.features.backups.requests.members import not_found, only
from stator_core.features.backups.transfers import export_table, lookups
from stator_core.features.backups.transfers.export_table import PERIOD
from stator_core.features.backups.transfers.members import table_name_in
from stator_core.json_types import Members
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.tables.arn import dated_arn
from stator_core.model.tables.owner import is_found
from stator_core.model.tables.table import to_json
from stator_node import machine
from stator_node.features.backups.files.writing import ExportFiles
from stator_node.features.backups.jobs.context import BackupContext, Operation
from stator_node.features.backups.jobs.facts import EXPORT, ExportFacts, ExportJob, ExportTaskFacts
from stator_node.features.backups.jobs.jobs import in_turn, with_retries
from stator_node.features.backups.jobs.table_loader import shares_for
from stator_node.features.backups.jobs.tasks import Step
from stator_node.features.backups.jobs.transfer import export_task, transfers
from stator_node.features.backups.jobs.transfer.transfers import TransferFailed, described
from stator_node.features.backups.jobs.workers import Task
from stator_node.interfaces import Caller
from stator_node.pending import side_by_side
from stator_node.scheduler import running_scheduler

EXPORTS_MAX: Final = 300
INCREMENTAL_BILLED_BYTES_MIN: Final = 10_000_000
ENTRIES_IN_A_TURN: Final = 200


class Exports:
    def __init__(self, context: BackupContext) -> None:
        self._context = context
        self._turn = asyncio.Semaphore(transfers.WORKING_AT_ONCE)
        context.jobs.register(EXPORT, self._work)

    def operations(self) -> dict[str, Operation]:
        return {
            "ExportTableToPointInTime": self._start,
            "DescribeExport": self._describe,
            "StatorCancelExport": self._cancel,
            "ListExports": self._list,
        }

    async def release_orphans(self) -> None:
        """Release the retained points that a crash has left without their export."""
        needed = {_point_name(job.name) for job in self._context.jobs.running()}
        for name in self._context.archive_manager.retained_points.keys() - needed:
            if name.startswith(_point_name("")):
                self._context.archive_manager.release(name)

    async def _start(self, body: Members, caller: Caller) -> Members:
        context, asked = self._context, export_table.parse(body)
        table = context.catalog.visible(table_name_in(asked["TableArn"], caller.account))
        now, others = round(context.clock.now(), 3), context.jobs.of(EXPORT)
        job = transfers.with_token(
            others, asked.setdefault("ClientToken", str(machine.new_uuid())), now
        )
        if job is None:
            if table is None or table.shown_status in ("CREATING", "DELETING"):
                raise not_found(asked["TableArn"])
            shown = export_table.description(asked, table, now)
            moment, since = export_table.needed(shown, table, context.archive_manager.window(table))
            transfers.check_job_limit(others, EXPORTS_MAX)
            arn = dated_arn(table.arn, EXPORT.name, now, machine.new_uuid().hex)
            facts = ExportFacts(asked=asked, shown=shown, table_owner=table.owner)
            facts |= requester.facts_of(body)
            note = {"kind": EXPORT.name}
            context.archive_manager.retain(_point_name(arn), table, moment, note, since)
            job = context.jobs.start(EXPORT, arn, facts)
        elif job.facts["asked"] != asked:
            raise ExportConflictException(
                "Export conflict: Duplicate request detected with conflicting parameters"
            )
        return {"ExportDescription": described(job)}

    async def _describe(self, body: Members, caller: Caller) -> Members:
        return {"ExportDescription": described(self._named(body, caller))}

    async def _cancel(self, body: Members, caller: Caller) -> Members:
        job = self._named(body, caller)
        transfers.cancel(self._context.jobs, job, is_too_late="outcome" in job.facts)
        return {"ExportDescription": described(job)}

    def _named(self, body: Members, caller: Caller) -> ExportJob:
        arn = lookups.described_arn(body, EXPORT.name, caller.account)
        job = self._context.jobs.get(EXPORT, arn)
        if job is None or not is_found(job.facts.get("table_owner"), body):
            raise ExportNotFoundException(f"Export not found: Export not found: {arn}")
        return job

    async def _list(self, body: Members, caller: Caller) -> Members:
        exports = map(described, self._context.jobs.of(EXPORT))
        return lookups.list_exports(body, exports, self._context.catalog.tables, caller.account)

    async def _work(self, job: ExportJob) -> None:
        if "outcome" not in job.facts and job.failure is None:
            try:
                job.facts["outcome"] = await self._write(job)
            except TransferFailed as failed:
                job.facts["outcome"] = failed.outcome
            except NotRestorable as error:
                job.facts["outcome"] = TransferFailed("NotRestorable", str(error)).outcome
        self._context.jobs.save(job)
        self._context.archive_manager.release(_point_name(job.name))

    async def _write(self, job: ExportJob) -> Members:
        context, shown = self._context, described(job)
        files, put = ExportFiles(shown), partial(export_task.put, context.store, job)
        await put(files.started, b"")  # So a store that ignores the terms gets no item.
        point = await context.until_whole(job, _point_name(job.name))
        async with in_turn(job, self._turn):
            shares = await self._shares(job, point)
            await side_by_side(self._write_share(job, point, n) for n in range(len(shares)))
        entries = []
        for share, done in enumerate(shares):
            for number in range(done["files"]):
                entries.append(context.jobs.part(job, f"{share}-{number}"))
                if len(entries) % ENTRIES_IN_A_TURN == 0:
                    await running_scheduler().next_slice(WorkClass.JOBS)
        items, size = (sum(each[name] for each in shares) for name in ("items", "size"))
        billed = max(size, INCREMENTAL_BILLED_BYTES_MIN if PERIOD in shown else 0)
        ended = round(context.clock.now(), 3)
        for file in files.manifests(entries, ended, billed):
            await with_retries(job, partial(put, *file))
        counts = {"ItemCount": items, "BilledSizeBytes": billed}
        return {"EndTime": ended, "ExportManifest": files.summary, **counts}

    async def _shares(self, job: ExportJob, point: RetainedPoint) -> list[Members]:
        """Return each share's progress. An incremental export has one share."""
        facts, context = job.facts, self._context
        if PERIOD in facts["shown"] and "shares" not in facts:
            facts["shares"] = [export_task.BEGINNING]
        elif "shares" not in facts:
            count = shares_for(*await context.reader.base_size(point.moment), context.workers.count)
            facts["shares"] = [export_task.BEGINNING] * count
        context.jobs.save(job)  # Files of another number of shares would stay behind.
        return facts["shares"]

    async def _write_share(self, job: ExportJob, point: RetainedPoint, share: int) -> None:
        jobs, shares = self._context.jobs, job.facts["shares"]
        facts: ExportTaskFacts = {
            "work": EXPORT.name,
            "shown": job.facts["shown"] | {"ExportArn": job.name},
            "asked": only(job.facts["asked"], "S3SseAlgorithm"),
            "requester": job.facts.get("requester"),
            "table": to_json(point.table),
            "moment": list(point.moment),
            "since": point.since,
            "share": [share, len(shares)],
        }

        async def note(step: Step) -> None:
            if step.found:
                jobs.save_part(job, f"{share}-{step.progress['files'] - 1}", step.found)
            shares[share] = step.progress
            jobs.save(job)

        await self._context.workers.run(job, Task(share, facts), shares[share], note)


def _point_name(arn: str) -> str:
    return f"{EXPORT.name}-{arn.rpartition('/')[2]}"
