"""The task of an export: writes the data files of a share of the hashes, one in each step.

facts      shown, requester (as in `transfers.py`), table, moment, since, share: [number, of]
progress   files, items, size: of all that was read, position: as in a restore, is_done
found      the file's entry in the manifest
"""

from __future__ import annotations

from collections.abc import AsyncGenerator
from contextlib import aclosing
from functools import partial
from typing import Final

import orjson

from stator_core.clock import milliseconds_of
from stator_core.engine.scheduling import WorkClass
from stator_core.features.backups.archive.timelines import Moment
from stator_core.features.backups.transfers.export_table import PERIOD, Selection
from stator_core.model.keys.keys import stored_key_attributes
from stator_core.model.tables.table import from_json
from stator_core.model.values.item import Item, item_size
from stator_node.engine.object_store.bucket import Store
from stator_node.features.backups.files.writing import DataFile, ExportFiles, change_line, item_line
from stator_node.features.backups.jobs import transfers
from stator_node.features.backups.jobs.jobs import Job, with_retries
from stator_node.features.backups.jobs.tasks import Json, Step, TaskContext
from stator_node.scheduler import running_scheduler

FILE_BYTES = 16 << 20  # before compression
READ_BYTES_MAX = 16 * FILE_BYTES  # for one file, where a filter keeps little
BEGINNING: Final = {"files": 0, "items": 0, "size": 0, "position": "", "is_done": False}

Lines = AsyncGenerator[tuple[bytes, bytes, int]]  # a stored key, its line or b"", its items' size


async def steps(context: TaskContext, task: Job, progress: Json) -> AsyncGenerator[Step]:
    names, file, read = ExportFiles(task.facts["shown"]), DataFile(), 0
    scheduler = running_scheduler()

    async def end_file(position: bytes, *, is_done: bool) -> Step:
        """A share has at least one file."""
        nonlocal progress
        number, entry = progress["files"], None
        if file.items or (is_done and not number):
            name = names.data(task.facts["share"][0], number)
            upload = partial(put, context.store, task, name, file.content())
            entry = file.entry(name, await with_retries(task, upload))
        progress = {
            "files": number + bool(entry),
            "items": progress["items"] + file.items,
            "size": progress["size"] + read,
            "position": position.hex(),
            "is_done": is_done,
        }
        return Step(progress, entry)

    source, start = _Source(context, task), bytes.fromhex(progress["position"])
    of_kind = source.changes if PERIOD in task.facts["shown"] else source.items
    async with aclosing(of_kind(start)) as lines:
        async for key, line, size in lines:
            if line:
                file.add(line)
            read += size
            if file.size >= FILE_BYTES or read >= READ_BYTES_MAX:
                yield await end_file(key + b"\x00", is_done=False)
                file, read = DataFile(), 0
            await scheduler.give_way(WorkClass.JOBS)
    yield await end_file(b"", is_done=True)


async def put(store: Store, job: Job, name: str, content: bytes) -> str:
    """Of a job or its task. Returns the ETag. Raises TransferFailed, StoreFailed."""
    bucket = job.facts["shown"]["S3Bucket"]
    transfers.check_allowed(transfers.requester_of(job).refusal("PutObject", bucket, name))
    with transfers.asking_a_clients_bucket():
        return await store.bucket(bucket).upload(name, content)


class _Source:
    def __init__(self, context: TaskContext, task: Job) -> None:
        self._reader = context.reader
        self._task = task
        self._moment = Moment(*task.facts["moment"])
        self._table = from_json(task.facts["table"])
        self._shown = task.facts["shown"]
        self._selection = Selection(self._shown, self._table)

    async def items(self, start: bytes) -> Lines:
        export_format, retried = self._shown["ExportFormat"], partial(with_retries, self._task)
        async with (
            self._reader.state(self._moment, *self._task.facts["share"]) as state,
            aclosing(state.items(start, retried)) as found,
        ):
            async for batch in found:
                for key, stored, known in batch:
                    item, size = self._selected(key, stored, known)
                    yield key, b"" if item is None else item_line(export_format, item), size

    async def changes(self, start: bytes) -> Lines:
        has_old = self._shown[PERIOD]["ExportViewType"] == "NEW_AND_OLD_IMAGES"
        async with self._reader.changes(self._task.facts["since"], self._moment) as changed:
            for key, before, after, stamp in changed:
                if key < start:
                    yield key, b"", 0
                    continue
                (old, old_size), (new, size) = (self._selected(key, it) for it in (before, after))
                line = b""
                if old != new:
                    line = change_line(
                        self._shown["ExportFormat"],
                        stored_key_attributes(self._table, None, key),
                        milliseconds_of(stamp) * 1000,
                        old if has_old else None,
                        new,
                    )
                yield key, line, old_size + size

    def _selected(self, key: bytes, stored: bytes, size: int = 0) -> tuple[Item | None, int]:
        if not stored:
            return None, 0
        item = orjson.loads(stored)
        return self._selection.of(key, item), size or item_size(item)
