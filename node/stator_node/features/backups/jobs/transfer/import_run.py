"""Runs one attempt of an import: divides its objects into shares, and logs their wrong rows.

The input is listed once, so that a file which goes or changes before it is read fails the import.
A share is a range of names, whose objects are read in order, each by a task (`import_task.py`).
A large import gives many objects to one task, which sorts them (`large_import_task.py`).
Invariant: a share's progress is saved only after its wrong rows are logged.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.features.access.authorization.requester import Requester
from stator_core.model.tables.table import Table, to_json
from stator_node.engine.object_store.bucket import AccessRefused, Listed, StoreFailed, Tagged
from stator_node.features.backups.jobs.context import BackupContext
from stator_node.features.backups.jobs.facts import (
    ImportJob,
    ImportTaskFacts,
    shares_from,
    update_shares,
)
from stator_node.features.backups.jobs.jobs import AnyJob, Jobs
from stator_node.features.backups.jobs.tasks import Step
from stator_node.features.backups.jobs.transfer import large_import_task
from stator_node.features.backups.jobs.transfer.transfers import (
    TransferFailed,
    check_allowed,
    requester_of,
    terms_of,
)
from stator_node.features.backups.jobs.workers import Task
from stator_node.pending import side_by_side
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

LOGS: Final = "AWSDynamoDB/import-errors/"  # in the source's bucket, and never imported
OBJECTS_MAX: Final = 50_000
ERRORS_IN_BUCKET_MAX: Final = 100_000
ERRORS_IN_OWN_LOG_MAX: Final = 100
AUTHORIZED_IN_A_TURN: Final = 20
OBJECTS_IN_A_PART: Final = 1_000
FILE_BYTES_MIN = 1 << 20  # that a task of a large import gives each partition, on average
TASK_OBJECTS_MAX = 1_000  # Their names are in each request to the task.
SHARE_BYTES = 4 << 30  # of objects: about what a task can sort at once, if they are compressed


@dataclass(slots=True)
class Progress:
    """The progress of the share whose names begin at `first`.

    The fields from `name` to `is_read` describe its current object. `size` is as it was listed,
    and the bytes that were read count as unpacked, which is how DynamoDB shows and bills them.
    """

    first: str = ""
    name: str = ""
    size: int = 0
    rows: int = 0
    bytes_read: int = 0
    is_read: bool = False
    bytes_before: int = 0
    imported: int = 0
    errors: int = 0
    etag: str = ""  # of the current object, if it is known

    def turn_to(self, listed: Listed, etag: str) -> None:
        """Make this the current object, unless it is already."""
        if listed.name != self.name:
            self.bytes_before += self.bytes_read
            self.name, self.size = listed
            self.rows, self.bytes_read, self.is_read = 0, 0, False
        self.etag = etag

    @classmethod
    def of(cls, job: ImportJob) -> list[Progress]:
        """Return the progress of each share."""
        return shares_from(cls, job)


def processed_bytes(job: ImportJob) -> int:
    return sum(each.bytes_before + each.bytes_read for each in Progress.of(job))


def first_names(objects: list[Listed], shares: int) -> list[str]:
    """Divide objects into at most so many ranges of about equal size. Return their first names."""
    firsts, total, before = [""], sum(each.size for each in objects), 0
    for name, size in objects:
        if before and (2 * before + size) * shares > 2 * total * len(firsts):
            firsts.append(name)
        before += size
    return firsts


async def authorize_reading(requester: Requester, bucket: str, names: Iterable[str]) -> None:
    """Raise TransferFailed unless the requester may read all these objects."""
    for number, name in enumerate(names, 1):
        check_allowed(requester.refusal("GetObject", bucket, name))
        if number % AUTHORIZED_IN_A_TURN == 0:
            await running_scheduler().next_slice(WorkClass.JOBS)


async def save_listing(jobs: Jobs, job: AnyJob, objects: list[Tagged]) -> None:
    """Store a job's input as its parts `listed-N`, durably. Raises StorageFailed."""
    for at in range(0, len(objects), OBJECTS_IN_A_PART):
        some = objects[at : at + OBJECTS_IN_A_PART]
        jobs.save_part(job, f"listed-{at // OBJECTS_IN_A_PART}", [*map(tuple, some)])
        await running_scheduler().next_slice(WorkClass.JOBS)
    jobs.save(job)


async def saved_listing(jobs: Jobs, job: AnyJob, count: int) -> list[Tagged]:
    objects: list[Tagged] = []
    while len(objects) < count:
        part = jobs.part(job, f"listed-{len(objects) // OBJECTS_IN_A_PART}")
        objects += (Tagged(*each) for each in part)
        await running_scheduler().next_slice(WorkClass.JOBS)
    return objects


class ImportRun:
    """One attempt of an import. Raises TransferFailed, StoreFailed and StorageFailed."""

    def __init__(self, context: BackupContext, job: ImportJob, table: Table) -> None:
        self._context = context
        self._job = job
        self._table = table
        self._source = job.facts["shown"]["S3BucketSource"]
        self._owner = job.facts.get("owner")
        terms = terms_of({"S3BucketOwner": self._owner}, job.name)
        self._bucket = context.store.bucket(self._source["S3Bucket"], terms)
        self._requester = requester_of(job)
        self._shares = Progress.of(job)
        self._etags: dict[str, str] = {}  # by name, as they were listed

    async def run(self) -> None:
        """Import the objects that remain.

        Each attempt authorizes all that it will read before it reads any.
        """
        found = await self._objects()
        count = self._context.loader.divide(self._job, size=sum(each.size for each in found))
        if sorts := self._sorts_needed(found):
            count = min(count, sorts)  # Each further share would give RocksDB more to merge.
        self._shares = self._shares or [*map(Progress, first_names(found, count))]
        remaining = [self._remaining(found, share) for share in range(len(self._shares))]
        names = (each.name for some in remaining for each in some)
        await authorize_reading(self._requester, self._source["S3Bucket"], names)
        read = self._read_by_files if sorts else self._read
        await side_by_side(read(*each) for each in enumerate(remaining))

    def _sorts_needed(self, found: list[Listed]) -> int:
        """Return about how many sorts make the table files, or 0 if those would be too small."""
        size, table = sum(each.size for each in found), self._context.loader.table_of(self._job)
        if table is None or not self._context.workers.suit_files(table, size):
            return 0
        partitions = self._context.workers.partitions_of(table)
        sorts = max(-(-size // SHARE_BYTES), -(-len(found) // TASK_OBJECTS_MAX))
        return sorts if size >= sorts * partitions * FILE_BYTES_MIN else 0

    async def _objects(self) -> list[Listed]:
        jobs, job = self._context.jobs, self._job
        if "objects" in job.facts:
            found = await saved_listing(jobs, job, job.facts["objects"])
        else:
            await save_listing(jobs, job, found := await self._listed())
            job.facts["objects"] = len(found)
        jobs.save(job)  # No row is written from a listing that a restart would replace.
        self._etags = {each.name: each.etag for each in found}
        return [Listed(each.name, each.size) for each in found]

    async def _listed(self) -> list[Tagged]:
        bucket, prefix = self._source["S3Bucket"], self._source.get("S3KeyPrefix", "")
        check_allowed(self._requester.denial_of_listing(bucket, prefix))
        listed = await self._bucket.tagged(prefix)
        found = [each for each in listed if each.size and not each.name.startswith(LOGS)]
        if len(found) > OBJECTS_MAX:
            why = f"The prefix has {len(found)} objects, and an import takes {OBJECTS_MAX}"
            raise TransferFailed("LimitExceeded", why)
        return found

    def _remaining(self, found: list[Listed], share: int) -> list[Listed]:
        done, *later = self._shares[share:]
        is_replaced = done.etag not in ("", self._etags.get(done.name))
        if is_replaced or (done.name and Listed(done.name, done.size) not in found):
            raise TransferFailed("S3ObjectChanged", f"{done.name} changed during the import")
        first = done.name or done.first
        return [e for e in found if first <= e.name and not (later and later[0].first <= e.name)]

    async def _read(self, share: int, objects: list[Listed]) -> None:
        done = self._shares[share]

        async def note(step: Step) -> None:
            at = step.progress
            await self._note(share, at["rows"], at["bytes_read"], at["is_done"], step.found)
            self._save()

        for each in objects:
            done.turn_to(each, self._etags[each.name])
            facts = self._facts("import", [each]) | {"object": each.name}
            task = Task(share, facts, self._table.identifier)
            progress = {"rows": done.rows, "bytes_read": done.bytes_read, "is_done": done.is_read}
            await self._context.workers.run(self._job, task, progress, note)

    async def _read_by_files(self, share: int, objects: list[Listed]) -> None:
        done = self._shares[share]

        async def note(some: list[Listed], step: Step) -> None:
            for number, *reached in step.found:
                done.turn_to(some[number], self._etags[some[number].name])
                await self._note(share, *reached)
            self._save()

        for at in range(1 if done.is_read else 0, len(objects), TASK_OBJECTS_MAX):
            some = objects[at : at + TASK_OBJECTS_MAX]
            facts = self._facts(large_import_task.WORK, some)
            facts["objects"] = [each.name for each in some]
            task = Task(share, facts, self._table.identifier)
            done.turn_to(some[0], self._etags[some[0].name])
            progress = large_import_task.progress_of(rows=done.rows)
            await self._context.workers.run(self._job, task, progress, partial(note, some))

    def _facts(self, work: str, objects: list[Listed]) -> ImportTaskFacts:
        shown, table = self._job.facts["shown"], to_json(self._table)
        etags = {each.name: self._etags[each.name] for each in objects}
        return {"work": work, "shown": shown, "table": table, "etags": etags, "owner": self._owner}

    async def _note(
        self, share: int, rows: int, bytes_read: int, is_read: bool, wrong: list[Any]
    ) -> None:
        """Note how far the share's current object is written, and log its wrong rows."""
        done = self._shares[share]
        await self._log(share, wrong)
        done.errors += len(wrong)
        done.imported += rows - done.rows - len(wrong)
        done.rows, done.bytes_read, done.is_read = rows, bytes_read, is_read

    def _save(self) -> None:
        update_shares(self._job, self._shares)
        self._context.jobs.save(self._job)

    async def _log(self, share: int, wrong: list[Any]) -> None:
        done, arn, bucket = self._shares[share], self._job.name, self._source["S3Bucket"]
        before, events = sum(each.errors for each in self._shares), []
        for _, line, _, ends_file in wrong[: max(0, ERRORS_IN_OWN_LOG_MAX - before)]:
            # The fault is not logged, because it quotes the row.
            what = "cannot be read, nor the rest of the file" if ends_file else "is a wrong row"
            logger.warning("import %s: %r, line %d %s", arn, done.name, line, what)
        for index, line, fault, _ in wrong[: max(0, ERRORS_IN_BUCKET_MAX - before)]:
            pointer = {"bucket": bucket, "key": done.name, "itemIndex": index, "line": line}
            event = {"itemS3Pointer": pointer, "importArn": arn, "errorMessages": [fault]}
            events.append(orjson.dumps(event) + b"\n")
        if not events:
            return
        # Named by its first error, so that the next attempt replaces it.
        number = share * ERRORS_IN_BUCKET_MAX + done.errors
        name = f"{LOGS}{arn.rpartition('/')[2]}/{number:06d}.json"
        try:
            if denial := self._requester.denial("PutObject", bucket, name):
                raise AccessRefused(denial)
            await self._bucket.upload(name, b"".join(events))
            logger.warning("import %s: wrong rows are in its bucket, in %s", arn, name)
        except StoreFailed as error:  # A source may be for reading only.
            logger.warning("import %s: %s cannot be written: %s", arn, name, error)
