"""Runs one attempt of a bulk put: lists its input, gives it to tasks, and writes its outputs.

    parts    listed-N: [name, size, ETag] of a thousand objects; read-N: [status, records] of one

The input is listed once. A share is a range of that list, whose objects are read in order, each by
a task (`bulk_task.py`). Invariant: a step is saved only after its rows are in the output, under a
name that the step's repeat would replace.

Each share gets a fixed part of the rate, so nodes need not coordinate. One that ends early leaves
its part unused. Only the leading supervisor writes outputs, so a node that was cut off writes none.
They are small files, because rows that waited for a large one would fill the control store.
"""

from __future__ import annotations

import asyncio
import gzip
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import accumulate, pairwise
from typing import Final

from stator_core.engine.scheduling import WorkClass
from stator_core.engine.transactions import series
from stator_core.features.backups.bulk_put import outputs, writes
from stator_core.features.backups.bulk_put.requests import INPUT, OUTPUT, WRITE_UNITS_MIN
from stator_core.json_types import Json
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table, to_json
from stator_node import machine
from stator_node.engine.object_store.bucket import Bucket, Listed, Tagged
from stator_node.features.backups.jobs.context import BackupContext
from stator_node.features.backups.jobs.facts import (
    BulkPutJob,
    BulkPutTaskFacts,
    shares_from,
    update_shares,
)
from stator_node.features.backups.jobs.jobs import PASSING
from stator_node.features.backups.jobs.tasks import Step
from stator_node.features.backups.jobs.transfer import bulk_task, import_run
from stator_node.features.backups.jobs.transfer.transfers import (
    TransferFailed,
    asking_a_clients_bucket,
    check_allowed,
    requester_of,
    terms_of,
)
from stator_node.features.backups.jobs.workers import Task
from stator_node.pending import side_by_side, wait_until_set
from stator_node.scheduler import running_scheduler

OBJECT_BYTES_MAX = 5 << 30
SHARE_BYTES_MIN = 256 << 10
# This part of a rate is divided evenly among the shares, and the rest by their bytes.
EVEN_PART: Final = 0.1
STOPPING_SECONDS_MAX: Final = 10.0  # for the tasks to end their steps
MODIFIED: Final = "ObjectModifiedInS3DuringImport"
STANDSTILL_DAYS_MAX: Final = series.KEPT_SECONDS // 86_400 - 1  # A day is left for wrong clocks.


@dataclass(slots=True)
class Share:
    """A range of the listed objects, which has come to the object `at` and ends before `end`.

    `progress` is that of the task of `at`, and `before` sums up the earlier objects. `files` counts
    the share's output files.
    """

    at: int
    end: int
    rate: float | None
    progress: Json = field(default_factory=lambda: bulk_task.BEGINNING)
    before: Json = field(default_factory=lambda: bulk_task.BEGINNING)
    files: dict[str, int] = field(default_factory=dict)
    unread: str = ""  # the first object that was stopped before all its bytes were read
    is_modified: bool = False  # whether the object `at` was changed or deleted since it was listed


def shares_of(job: BulkPutJob) -> list[Share]:
    return shares_from(Share, job)


def check_repeatable(job: BulkPutJob, now: float) -> None:
    """Raise TransferFailed if the memos of a share's unsaved step may be gone soon."""
    for share, stepped_at in zip(shares_of(job), job.facts.get("stepped_at", ()), strict=False):
        if share.at < share.end and now - stepped_at > STANDSTILL_DAYS_MAX * 86_400:
            raise TransferFailed(
                "TimedOut",
                f"It stood still for more than {STANDSTILL_DAYS_MAX} days, so going on could write "
                "some records twice. Start a new bulk put for what the manifest lacks",
            )


def final_marks(job: BulkPutJob) -> list[bytes]:
    """Return the marks that release all memos of an ended job, and stop its late writes."""
    if "plan" not in job.facts:
        return []
    shares = range(len(job.facts["shares"]))
    named = (writes.series_of(job.facts["plan"], share) for share in shares)
    return [series.position_of(each, series.NUMBER_MAX) for each in named]


def total_of(progresses: list[Json]) -> Json:
    counts = {name: sum(e[name] for e in progresses) for name in ("rows", "errors", "bytes_read")}
    return counts | {"usage": dict(sum((Counter(e["usage"]) for e in progresses), Counter()))}


def divided(objects: list[Tagged], workers: int, rate: int | None) -> list[Share]:
    """Divide objects into shares whose rates add up to `rate`, and that end about together."""
    sizes = [0, *accumulate(each.size for each in objects)]
    count = min(workers, 1 + sizes[-1] // SHARE_BYTES_MIN)
    if rate is not None:
        count = min(count, rate // WRITE_UNITS_MIN)
    firsts = set(import_run.first_names([Listed(*each[:2]) for each in objects], count))
    bounds = [0, *(n for n, each in enumerate(objects) if n and each.name in firsts), len(objects)]
    shares = []
    for at, end in pairwise(bounds):
        part = (sizes[end] - sizes[at]) / sizes[-1] if sizes[-1] else 1
        part = (1 - EVEN_PART) * part + EVEN_PART / (len(bounds) - 1)
        shares.append(Share(at, end, rate and rate * part))
    return shares


class _Stopped(Exception):
    """Ends a share between two steps, so that its progress tells all that it has written."""


class BulkRun:
    """One attempt of a bulk put.

    Raises TransferFailed, StoreFailed, StorageFailed, DynamoDBError.
    """

    def __init__(self, context: BackupContext, job: BulkPutJob) -> None:
        self._context = context
        self._job = job
        self._input, self._output = job.facts["shown"][INPUT], job.facts["shown"][OUTPUT]
        self._names = outputs.Names.of(self._output, job.name)
        self._requester = requester_of(job)
        self._shares = shares_of(job)
        self._has_failed = False

    async def run(self, table: Table) -> None:
        if "objects" not in self._job.facts:
            await self._plan()
        if "plan" not in self._job.facts:
            # If a plan is lost before it is durable, the next may give a share other objects. The
            # marks of the lost one must not count for those, so the series have a random part.
            began = [self._context.clock.now()] * len(self._shares)
            self._job.facts |= {"plan": machine.new_uuid().hex, "stepped_at": began}
        # The last attempt may have failed to save, and marks must rest on what is saved.
        self._save()
        check_repeatable(self._job, self._context.clock.now())
        await self._read_all(table, await self._objects())
        if self._job.facts.get("is_cancelled"):
            return
        if unread := next((each.unread for each in self._shares if each.unread), None):
            why = f"{unread} has a record that cannot be read, and the rest of it was not processed"
            raise TransferFailed("ValidationException", why)

    async def write_manifest(self) -> None:
        """Write the manifest, unless the job ended before it had listed its input."""
        if "objects" not in self._job.facts:
            return
        objects, lines = await self._objects(), list[bytes]()
        for share in self._shares:
            for number in range(len(lines), share.end):
                source = outputs.source_arn(self._input["S3Bucket"], objects[number].name)
                status = self._status(share, number)
                lines.append(outputs.manifest_line(source, objects[number].etag, *status))
                if len(lines) % import_run.AUTHORIZED_IN_A_TURN == 0:
                    await running_scheduler().next_slice(WorkClass.JOBS)
        await self._upload(self._names.manifest, b"".join(lines))

    def _status(self, share: Share, number: int) -> tuple[str, int]:
        if number < share.at:
            status, rows = self._context.jobs.part(self._job, f"read-{number}")
            return status, rows
        rows = share.progress["rows"] if number == share.at else 0
        if number == share.at and share.is_modified:
            return outputs.NOT_AVAILABLE, rows
        return outputs.PARTIALLY_PROCESSED if rows else outputs.NOT_PROCESSED, rows

    async def _plan(self) -> None:
        """List the input and divide it into shares.

        Whatever can be known to fail does so here, before an item is written.
        """
        job, jobs = self._job, self._context.jobs
        output = self._bucket(self._output)
        found = await self._listed()
        manifest = self._names.manifest
        check_allowed(self._requester.refusal("PutObject", self._output["S3Bucket"], manifest))
        await output.listed(self._names.beginning)
        if "S3SseAlgorithm" in self._output:  # So a store that ignores it gets no item.
            await self._upload(self._names.started, b"")
        await import_run.save_listing(jobs, job, found)
        rate = job.facts["shown"].get("MaxWriteRequestUnits")
        self._shares = divided(found, self._context.workers.count, rate)
        job.facts |= {"objects": len(found), "total_bytes": sum(each.size for each in found)}
        self._save()

    async def _listed(self) -> list[Tagged]:
        bucket, prefix = self._input["S3Bucket"], self._input.get("S3KeyPrefix", "")
        check_allowed(self._requester.denial_of_listing(bucket, prefix))
        found = await self._bucket(self._input).tagged(prefix)
        if len(found) > (most := import_run.OBJECTS_MAX):
            why = f"The prefix has {len(found)} objects, and a bulk put takes {most}"
            raise TransferFailed("LimitExceeded", why)
        if large := next((each for each in found if each.size > OBJECT_BYTES_MAX), None):
            raise TransferFailed("LimitExceeded", f"{large.name} is larger than 5 GB: divide it")
        await import_run.authorize_reading(self._requester, bucket, (e.name for e in found))
        return found

    async def _objects(self) -> list[Tagged]:
        job = self._job
        return await import_run.saved_listing(self._context.jobs, job, job.facts["objects"])

    def _is_stopping(self) -> bool:
        return self._has_failed or bool(self._job.facts.get("is_cancelled"))

    async def _read_all(self, table: Table, objects: list[Tagged]) -> None:
        """Read all shares. One that fails stops the others as a cancellation does."""
        reading, all_ended = set(range(len(self._shares))), asyncio.Event()

        def end(number: int) -> None:
            reading.discard(number)
            if not reading:
                all_ended.set()

        async def read(number: int) -> None:
            try:
                with asking_a_clients_bucket():
                    await self._read(table, objects, number)
            except PASSING:
                raise  # The next attempt repeats the unsaved steps.
            except Exception:
                self._has_failed = True
                end(number)
                await wait_until_set(all_ended, STOPPING_SECONDS_MAX)
                raise
            end(number)

        await side_by_side(map(read, range(len(self._shares))))

    async def _read(self, table: Table, objects: list[Tagged], number: int) -> None:
        share, job = self._shares[number], self._job
        shown, described = job.facts["shown"], to_json(table)
        place = number * HASH_SPACE // len(self._shares)  # So tasks run where clients are served.
        own_series = writes.series_of(job.facts["plan"], number).hex()
        with suppress(_Stopped):
            while share.at < share.end and not self._is_stopping():
                listed = objects[share.at]
                note = partial(self._note, number, listed)
                if not listed.size:  # Such as a directory marker, which no store lets one read.
                    await note(Step(bulk_task.BEGINNING | {"is_done": True}, {}))
                    await running_scheduler().next_slice(WorkClass.JOBS)
                    continue
                facts = BulkPutTaskFacts(
                    work=job.kind,
                    shown=shown,
                    table=described,
                    object=list(listed),
                    rate=share.rate,
                    series=[own_series, share.at],
                )
                task = Task(number, facts, table.identifier, place)
                try:
                    await self._context.workers.run(job, task, share.progress, note)
                except TransferFailed as failed:
                    if failed.outcome["FailureCode"] not in ("S3ObjectChanged", "S3NoSuchKey"):
                        raise
                    share.is_modified = True
                    self._save()
                    why = f"{listed.name} was changed or deleted after the operation had begun"
                    raise TransferFailed(MODIFIED, why) from None

    async def _note(self, number: int, listed: Tagged, step: Step) -> None:
        share, reached = self._shares[number], step.progress
        for kind, rows in step.found.items():
            content = await asyncio.to_thread(gzip.compress, "\n".join([*rows, ""]).encode(), 3)
            await self._upload(self._names.rows(number, kind, share.files.get(kind, 0)), content)
        if reached["is_done"]:
            is_stopped = reached["is_stopped"]
            status = outputs.PARTIALLY_PROCESSED if is_stopped else outputs.FULLY_PROCESSED
            read = status, reached["rows"] - is_stopped
            # This may fail, and another share may then save this one. So nothing changes before.
            self._context.jobs.save_part(self._job, f"read-{share.at}", read)
            if is_stopped and reached["bytes_read"] < listed.size:
                share.unread = share.unread or listed.name
            share.before = total_of([share.before, reached])
            share.at, share.progress = share.at + 1, bulk_task.BEGINNING
        else:
            share.progress = reached
        share.files |= {kind: share.files.get(kind, 0) + 1 for kind in step.found}
        self._job.facts["stepped_at"][number] = self._context.clock.now()
        self._save()
        if self._is_stopping():
            raise _Stopped

    def _save(self) -> None:
        update_shares(self._job, self._shares)
        self._context.jobs.save(self._job)

    async def _upload(self, name: str, content: bytes) -> None:
        bucket = self._output["S3Bucket"]
        check_allowed(self._requester.refusal("PutObject", bucket, name))
        await self._bucket(self._output).upload(name, content)

    def _bucket(self, place: Json) -> Bucket:
        return self._context.store.bucket(place["S3Bucket"], terms_of(place, self._job.name))
