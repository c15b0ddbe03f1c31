"""The task of an export: writes the data files of a share of the hashes, one in each step.

progress   files, items, size: of all that was read, position: as in a restore, is_done
found      the file's entry in the manifest
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from contextlib import aclosing
from functools import partial
from typing import Any, Final

from stator_core.clock import milliseconds_of, stamp_at
from stator_core.engine.scheduling import WorkClass
from stator_core.features.backups.archive.timelines import Moment
from stator_core.features.backups.transfers.export_table import PERIOD
from stator_core.json_types import Json
from stator_node.engine.object_store.bucket import Store
from stator_node.features.backups.files import export_lines
from stator_node.features.backups.files.writing import DataFile, ExportFiles
from stator_node.features.backups.jobs.facts import ExportJob, ExportTask
from stator_node.features.backups.jobs.jobs import with_retries
from stator_node.features.backups.jobs.tasks import Step, TaskContext
from stator_node.features.backups.jobs.transfer import transfers
from stator_node.scheduler import running_scheduler

FILE_BYTES = 16 << 20  # before compression
READ_BYTES_MAX = 16 * FILE_BYTES  # for one file, where a filter keeps little
PORTION_BYTES = 1 << 20  # of stored items, which are made into lines at once
BEGINNING: Final = {"files": 0, "items": 0, "size": 0, "position": "", "is_done": False}


async def steps(context: TaskContext, task: ExportTask, progress: Json) -> AsyncGenerator[Step]:
    names, file, read = ExportFiles(task.facts["shown"]), DataFile(), 0

    async def end_file(position: bytes, *, is_done: bool) -> Step:
        """Upload the current file, and return the step. Each share has at least one file."""
        nonlocal progress
        number, entry = progress["files"], None
        if file.items or (is_done and not number):
            name = names.data(task.facts["share"][0], number)
            is_large = file.size > PORTION_BYTES
            content = await asyncio.to_thread(file.content) if is_large else file.content()
            upload = partial(put, context.store, task, name, content)
            entry = file.entry(name, await with_retries(task, upload))
        progress = {
            "files": number + bool(entry),
            "items": progress["items"] + file.items,
            "size": progress["size"] + read,
            "position": position.hex(),
            "is_done": is_done,
        }
        return Step(progress, entry)

    source = _Source(context, task)
    asked = export_lines.Asked(task.facts["shown"], task.facts["table"])
    lines_of = export_lines.of_changes if PERIOD in asked.shown else export_lines.of_items
    async with aclosing(source.portions(bytes.fromhex(progress["position"]))) as portions:
        async for rows in portions:
            portion = partial(lines_of, asked, rows, file.checksum)
            job_bytes = max(source.base_bytes, progress["size"] + read)
            lines = await context.walker.compute(
                portion, job_bytes, WorkClass.JOBS, context.clients
            )
            file.add(lines.packed)
            read += lines.read
            if file.size >= FILE_BYTES or read >= READ_BYTES_MAX:
                yield await end_file(rows[-1][0] + b"\x00", is_done=False)
                file, read = DataFile(), 0
    yield await end_file(b"", is_done=True)


async def put(store: Store, job: ExportJob | ExportTask, name: str, content: bytes) -> str:
    """Upload a file of an export, and return its ETag. Raises TransferFailed, StoreFailed."""
    bucket, terms = job.facts["shown"]["S3Bucket"], transfers.terms_of(job.facts["shown"], job.name)
    if terms.algorithm == "AES256" and "S3SseAlgorithm" not in job.facts["asked"]:
        terms = terms._replace(algorithm="")  # It is only shown, and the bucket's default holds.
    transfers.check_allowed(transfers.requester_of(job).refusal("PutObject", bucket, name))
    with transfers.asking_a_clients_bucket():
        return await store.bucket(bucket, terms).upload(name, content)


class _Source:
    """The task's items or changes, in the order of their stored keys, with which each begins."""

    def __init__(self, context: TaskContext, task: ExportTask) -> None:
        self.base_bytes = 0  # once it is known
        self._reader = context.reader
        self._task = task
        self._moment = Moment(*task.facts["moment"])

    async def portions(self, start: bytes) -> AsyncGenerator[list[Any]]:
        """Yield the rows from `start` on, in portions.

        The portions depend only on the start, so a step that is repeated writes the same file.
        """
        of_kind = self._changes if PERIOD in self._task.facts["shown"] else self._items
        rows, held = list[Any](), 0
        async with aclosing(of_kind(start)) as found:
            async for row, size in found:
                rows.append(row)
                held += size
                if held >= min(PORTION_BYTES, FILE_BYTES):
                    yield rows
                    rows, held = [], 0
        if rows:
            yield rows

    async def _items(self, start: bytes) -> AsyncGenerator[tuple[Any, int]]:
        scheduler, retried = running_scheduler(), partial(with_retries, self._task)
        async with (
            self._reader.state(self._moment, *self._task.facts["share"]) as state,
            aclosing(state.items(start, retried)) as found,
        ):
            self.base_bytes = state.base_bytes
            async for batch in found:
                for item in batch:
                    yield item, len(item[1])
                await scheduler.give_way(WorkClass.JOBS, len(batch))

    async def _changes(self, start: bytes) -> AsyncGenerator[tuple[Any, int]]:
        scheduler, since = running_scheduler(), self._task.facts["since"]
        first_millisecond = self._moment._replace(
            stamp=stamp_at(milliseconds_of(since + 1) + 1) - 1
        )
        async with (
            self._reader.changes(since, first_millisecond) as changed_early,
            self._reader.changes(since, self._moment) as changed,
        ):
            early = next(changed_early, None)
            for change in changed:
                while early is not None and early.key < change.key:
                    early = next(changed_early, None)
                image = early.new if early is not None and early.key == change.key else None
                if change.key >= start:
                    size = len(change.key) + len(change.old) + len(change.new) + len(image or b"")
                    yield (*change, image), size
                await scheduler.give_way(WorkClass.JOBS)
