"""Runs one attempt of an import: valid rows go to the table, invalid ones to the error log.

Invariant: progress is saved only after the rows that it counts are written. The next attempt reads
the current object from its start and passes over those rows, so each row counts once.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator
from dataclasses import asdict, dataclass
from typing import Final

import orjson

from stator_core.model.keys.keys import item_key
from stator_core.model.tables.table import Table
from stator_node.engine.object_store.bucket import AccessRefused, Listed, StoreFailed
from stator_node.features.backups.archive.reader import BATCH_BYTES, BATCH_ITEMS
from stator_node.features.backups.files.reading import rows_of
from stator_node.features.backups.files.rows import Row
from stator_node.features.backups.jobs.context import BackupContext
from stator_node.features.backups.jobs.jobs import Job
from stator_node.features.backups.jobs.transfers import TransferFailed, check_allowed, requester_of

logger = logging.getLogger(__name__)

LOGS: Final = "AWSDynamoDB/import-errors/"  # in the source's bucket, and never imported
OBJECTS_MAX: Final = 50_000
ERRORS_IN_BUCKET_MAX: Final = 100_000
ERRORS_IN_OWN_LOG_MAX: Final = 100
BATCHES_PER_SAVE: Final = 20
AUTHORIZED_IN_A_TURN: Final = 20


@dataclass(slots=True)
class Progress:
    """`name`, `size`, `rows` and `bytes_read` are of the current object."""

    name: str = ""
    size: int = 0
    rows: int = 0
    bytes_read: int = 0
    bytes_before: int = 0
    imported: int = 0
    errors: int = 0

    @classmethod
    def of(cls, job: Job) -> Progress:
        return cls(**job.facts.get("progress", {}))


class ImportRun:
    """Raises TransferFailed, StoreFailed and StorageFailed."""

    def __init__(self, context: BackupContext, job: Job, table: Table) -> None:
        self._context = context
        self._job = job
        self._table = table
        self._source = job.facts["shown"]["S3BucketSource"]
        self._bucket = context.store.bucket(self._source["S3Bucket"])
        self._requester = requester_of(job)
        self._progress = Progress.of(job)
        self._batch: dict[bytes, bytes] = {}
        self._batch_rows = self._batch_bytes = self._batches = 0
        self._events: list[bytes] = []

    async def run(self) -> None:
        done, remaining = self._progress, await self._remaining()
        self._context.filling.divide(self._job, size=sum(each.size for each in remaining))
        for name, size in remaining:
            if name != done.name:
                done.bytes_before += done.size
                done.name, done.size, done.rows, done.bytes_read = name, size, 0, 0
            seen = 0
            async for row in rows_of(self._chunks(name), self._job.facts["shown"], self._table):
                seen += 1
                if seen > done.rows:
                    self._take(row)
                if self._batch_rows == BATCH_ITEMS or self._batch_bytes >= BATCH_BYTES:
                    await self._write()
                    if self._batches % BATCHES_PER_SAVE == 0:
                        await self._save()
        await self._write()
        await self._save()

    async def _remaining(self) -> list[Listed]:
        """Each attempt lists anew, and authorizes all that it will read before it reads any."""
        bucket, prefix = self._source["S3Bucket"], self._source.get("S3KeyPrefix", "")
        check_allowed(self._requester.denial_of_listing(bucket, prefix))
        listed = await self._bucket.listed(prefix)
        found = [each for each in listed if each.size and not each.name.startswith(LOGS)]
        if len(found) > OBJECTS_MAX:
            why = f"The prefix has {len(found)} objects, and an import takes {OBJECTS_MAX}"
            raise TransferFailed("LimitExceeded", why)
        current = Listed(self._progress.name, self._progress.size)
        if current.name and current not in found:
            raise TransferFailed("S3ObjectChanged", f"{current.name} changed during the import")
        remaining = [each for each in found if each.name >= current.name]
        for number, each in enumerate(remaining, 1):
            check_allowed(self._requester.refusal("GetObject", bucket, each.name))
            if number % AUTHORIZED_IN_A_TURN == 0:
                await asyncio.sleep(0)
        return remaining

    async def _chunks(self, name: str) -> AsyncIterator[bytes]:
        self._progress.bytes_read = 0
        async for chunk in self._bucket.read(name):
            self._progress.bytes_read += len(chunk)
            yield chunk

    def _take(self, row: Row) -> None:
        if row.item is None:
            self._note(row)
            self._progress.errors += 1
        else:
            stored = self._batch[item_key(self._table, row.item)] = orjson.dumps(row.item)
            self._batch_bytes += len(stored)
            self._progress.imported += 1
        self._progress.rows += 1
        self._batch_rows += 1

    def _note(self, row: Row) -> None:
        done, arn = self._progress, self._job.name
        if done.errors < ERRORS_IN_OWN_LOG_MAX:
            # Not the fault: it quotes the row.
            what = "cannot be read, nor the rest of the file" if row.ends_file else "is a wrong row"
            logger.warning("import %s: %r, line %d %s", arn, done.name, row.line, what)
        if done.errors < ERRORS_IN_BUCKET_MAX:
            place = {"key": done.name, "itemIndex": done.rows, "line": row.line}
            pointer = {"bucket": self._source["S3Bucket"], **place}
            event = {"itemS3Pointer": pointer, "importArn": arn, "errorMessages": [row.fault]}
            self._events.append(orjson.dumps(event) + b"\n")

    async def _write(self) -> None:
        if self._batch:
            await self._context.filling.write(self._job, self._table, list(self._batch.items()))
        else:
            await asyncio.sleep(0)
        self._batch, self._batch_rows, self._batch_bytes = {}, 0, 0
        self._batches += 1

    async def _save(self) -> None:
        job = self._job
        if self._events:
            # Named by its first error, so that the next attempt replaces it.
            name = f"{LOGS}{job.name.rpartition('/')[2]}/{Progress.of(job).errors:06d}.json"
            try:
                if denial := self._requester.denial("PutObject", self._source["S3Bucket"], name):
                    raise AccessRefused(denial)
                await self._bucket.upload(name, b"".join(self._events))
                logger.warning("import %s: wrong rows are in its bucket, in %s", job.name, name)
            except StoreFailed as error:  # A source may be for reading only.
                logger.warning("import %s: %s cannot be written: %s", job.name, name, error)
            self._events = []
        job.facts["progress"], job.waits_for = asdict(self._progress), None
        self._context.jobs.save(job)
