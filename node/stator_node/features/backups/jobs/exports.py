"""Exports a retained point of the archive to a client's bucket. The table is not read.

Invariant: the retained point is made before the job and goes after its outcome is saved. An export
that was interrupted writes the same files again.
"""

from __future__ import annotations

import asyncio
import uuid
from collections.abc import AsyncGenerator
from contextlib import aclosing
from functools import partial
from typing import Final

import orjson

from stator_core.clock import milliseconds_of
from stator_core.errors import (
    ExportConflictException,
    ExportNotFoundException,
    TableNotFoundException,
)
from stator_core.features.access.authorization import requester
from stator_core.features.backups.archive.timelines import NotRestorable, RetainedPoint
from stator_core.features.backups.transfers import export_table, lookups
from stator_core.features.backups.transfers.export_table import PERIOD, Selection
from stator_core.features.backups.transfers.members import table_name_in
from stator_core.model.keys.keys import stored_key_attributes
from stator_core.model.tables.arn import dated_arn
from stator_core.model.values.item import Item, item_size
from stator_node.features.backups.archive.reader import Reader
from stator_node.features.backups.files.writing import ExportFiles, change_line, item_line
from stator_node.features.backups.jobs import transfers
from stator_node.features.backups.jobs.context import BackupContext, Members, Operation
from stator_node.features.backups.jobs.jobs import Job, in_turn, with_retries
from stator_node.features.backups.jobs.transfers import TransferFailed, described
from stator_node.interfaces import Caller

KIND: Final = "export"
EXPORTS_MAX: Final = 300
INCREMENTAL_BILLED_BYTES_MIN: Final = 10_000_000
CHANGES_IN_A_TURN: Final = 50


class Exports:
    def __init__(self, context: BackupContext) -> None:
        self._context = context
        self._turn = asyncio.Semaphore(transfers.WORKING_AT_ONCE)
        context.jobs.register(KIND, self._work)

    def operations(self) -> dict[str, Operation]:
        return {
            "ExportTableToPointInTime": self._start,
            "DescribeExport": self._describe,
            "StatorCancelExport": self._cancel,
            "ListExports": self._list,
        }

    async def release_orphans(self) -> None:
        """Those that a crash has left without a job."""
        needed = {_point_name(job.name) for job in self._context.jobs.running()}
        for name in self._context.archive_manager.retained_points.keys() - needed:
            if name.startswith(_point_name("")):
                self._context.archive_manager.release(name)

    async def _start(self, body: Members, caller: Caller) -> Members:
        context, asked = self._context, export_table.parse(body)
        table = context.catalog.visible(table_name_in(asked["TableArn"], caller.account))
        now, others = round(context.clock.now(), 3), context.jobs.of(KIND)
        job = transfers.with_token(others, asked.setdefault("ClientToken", str(uuid.uuid4())), now)
        if job is None:
            if table is None or table.shown_status in ("CREATING", "DELETING"):
                raise TableNotFoundException(f"Table not found: {asked['TableArn']}")
            shown = export_table.description(asked, table, now)
            moment, since = export_table.needed(shown, table, context.archive_manager.window(table))
            transfers.check_job_limit(others, EXPORTS_MAX)
            arn = dated_arn(table.arn, KIND, now, uuid.uuid4().hex)
            facts = {"asked": asked, "shown": shown, **requester.facts_of(body)}
            context.archive_manager.retain(_point_name(arn), table, moment, {"kind": KIND}, since)
            job = context.jobs.start(KIND, arn, facts)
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

    def _named(self, body: Members, caller: Caller) -> Job:
        arn = lookups.described_arn(body, KIND, caller.account)
        if (job := self._context.jobs.get(KIND, arn)) is None:
            raise ExportNotFoundException(f"Export not found: Export not found: {arn}")
        return job

    async def _list(self, body: Members, caller: Caller) -> Members:
        exports = map(described, self._context.jobs.of(KIND))
        return lookups.list_exports(body, exports, self._context.catalog.tables, caller.account)

    async def _work(self, job: Job) -> None:
        if "outcome" not in job.facts and job.failure is None:
            try:
                job.facts["outcome"] = await self._write(job)
            except TransferFailed as failed:
                job.facts["outcome"] = failed.outcome
            except NotRestorable as error:
                job.facts["outcome"] = TransferFailed("NotRestorable", str(error)).outcome
        self._context.jobs.save(job)
        self._context.archive_manager.release(_point_name(job.name))

    async def _write(self, job: Job) -> Members:
        context, shown, who = self._context, described(job), transfers.requester_of(job)
        if "S3SseKmsKeyId" in shown:
            raise TransferFailed(
                "KmsNotFoundException",
                "Stator has no key service: leave S3SseKmsKeyId out, and set the key on the bucket",
            )

        async def put(name: str, content: bytes) -> str:
            transfers.check_allowed(who.refusal("PutObject", shown["S3Bucket"], name))
            with transfers.asking_a_clients_bucket():
                return await context.store.bucket(shown["S3Bucket"]).upload(name, content)

        files = ExportFiles(shown)
        await put(files.started, b"")
        source = _Source(
            context.reader, await context.until_whole(job, _point_name(job.name)), shown
        )
        lines = source.changes() if PERIOD in shown else source.items()
        async with in_turn(job, self._turn), aclosing(lines):
            async for file in files.data(lines):
                files.uploaded(await with_retries(job, partial(put, *file)))
                if files.items > job.facts.get("items", 0):  # So it is known to get on.
                    job.facts["items"] = files.items
                    context.jobs.save(job)
        billed = max(source.size, INCREMENTAL_BILLED_BYTES_MIN if PERIOD in shown else 0)
        ended = round(context.clock.now(), 3)
        for file in files.manifests(ended, billed):
            await with_retries(job, partial(put, *file))
        counts = {"ItemCount": files.items, "BilledSizeBytes": billed}
        return {"EndTime": ended, "ExportManifest": files.summary, **counts}


class _Source:
    """The lines of one export. `size` is that of the items read so far."""

    def __init__(self, reader: Reader, point: RetainedPoint, shown: Members) -> None:
        self._reader = reader
        self._point = point
        self._shown = shown
        self._selection = Selection(shown, point.table)
        self.size = 0

    async def items(self) -> AsyncGenerator[bytes]:
        async with self._reader.state(self._point.moment) as state:
            async for batch in state.items():
                await asyncio.sleep(0)
                for key, stored, _ in batch:
                    if (item := self._selected(key, stored)) is not None:
                        yield item_line(self._shown["ExportFormat"], item)

    async def changes(self) -> AsyncGenerator[bytes]:
        has_old = self._shown[PERIOD]["ExportViewType"] == "NEW_AND_OLD_IMAGES"
        async with self._reader.changes(self._point.since, self._point.moment) as changed:
            for number, (key, before, after, stamp) in enumerate(changed):
                old, new = self._selected(key, before), self._selected(key, after)
                if old != new:
                    yield change_line(
                        self._shown["ExportFormat"],
                        stored_key_attributes(self._point.table, None, key),
                        milliseconds_of(stamp) * 1000,
                        old if has_old else None,
                        new,
                    )
                if number % CHANGES_IN_A_TURN == 0:
                    await asyncio.sleep(0)

    def _selected(self, key: bytes, stored: bytes) -> Item | None:
        if not stored:
            return None
        item = orjson.loads(stored)
        self.size += item_size(item)
        return self._selection.of(key, item)


def _point_name(arn: str) -> str:
    return f"{KIND}-{arn.rpartition('/')[2]}"
