"""The task of an import: writes the valid rows of one object to the table, and tells the others.

    facts      shown (as in `transfers.py`), table, object: its name,
               spill_bytes: so much is gathered for table files; 0: none are made
    progress   rows, bytes_read, is_done
    found      of each wrong row: [its index, its line, the fault, whether it ends the file]

Invariant: progress counts only rows that are written. The next attempt reads the object from its
start and passes over those, so each row counts once.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import closing
from functools import partial

import orjson

from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.scheduling import WorkClass
from stator_core.model.feeds.indexes import size_in_units
from stator_core.model.keys.keys import item_key
from stator_core.model.tables.table import Table, from_json
from stator_node.engine.ingestion import file_sinks
from stator_node.engine.ingestion.spilled_items import SpilledItems
from stator_node.features.backups.files.reading import rows_of
from stator_node.features.backups.jobs import tasks, transfers
from stator_node.features.backups.jobs.jobs import Job, with_retries
from stator_node.features.backups.jobs.run_writing import write_run
from stator_node.features.backups.jobs.tasks import Json, Step, TaskContext
from stator_node.features.backups.jobs.workers import TASKS_MAX
from stator_node.scheduler import Batches

STEP_ROWS = 4_000


async def steps(context: TaskContext, task: Job, progress: Json) -> AsyncGenerator[Step]:
    shown, table = task.facts["shown"], from_json(task.facts["table"])
    rows = bytes_read = batch_rows = batch_size = 0
    told, batches = progress["rows"], Batches(WorkClass.JOBS, context.clients)
    wrong: list[tuple[int, int, str, bool]] = []

    async def chunks() -> AsyncIterator[bytes]:
        nonlocal bytes_read
        with transfers.asking_a_clients_bucket():
            bucket = context.store.bucket(shown["S3BucketSource"]["S3Bucket"])
            async for chunk in bucket.read(task.facts["object"]):
                bytes_read += len(chunk)
                yield chunk

    kind = _ByFiles if task.facts.get("spill_bytes") else _ByItems
    with closing(kind(context, task, table, batches)) as writer:
        async for row in rows_of(chunks(), shown, table):
            if rows >= told and row.item is None:
                wrong.append((rows, row.line, row.fault, row.ends_file))
            elif rows >= told and row.item is not None:
                stored = orjson.dumps(row.item)
                writer.add((item_key(table, row.item), stored, size_in_units(table, row.item)))
                batch_size += len(stored)
            rows, batch_rows = rows + 1, batch_rows + 1
            if batches.is_full(batch_rows, batch_size):
                batch_rows = batch_size = 0
                if await writer.end_batch(rows - told) or len(wrong) >= STEP_ROWS:
                    await writer.end_step()
                    yield Step({"rows": rows, "bytes_read": bytes_read, "is_done": False}, wrong)
                    told, wrong = rows, []
                await batches.give_way()
        await writer.end_batch(rows - told)
        await writer.end_step()
    yield Step({"rows": max(rows, told), "bytes_read": bytes_read, "is_done": True}, wrong)


class _ByItems:
    """Writes each batch at its end."""

    def __init__(self, context: TaskContext, task: Job, table: Table, _batches: Batches) -> None:
        self._write = partial(context.sink.write, table)
        self._task = task
        self._batch: dict[bytes, SizedItem] = {}
        self._step_size = 0

    def add(self, item: SizedItem) -> None:
        self._batch[item[0]] = item
        self._step_size += len(item[1])

    async def end_batch(self, step_rows: int) -> bool:
        """Returns whether the step should end too."""
        if self._batch:
            await with_retries(self._task, partial(self._write, sorted(self._batch.values())))
            self._batch.clear()
        return step_rows >= STEP_ROWS or self._step_size >= tasks.STEP_BYTES

    async def end_step(self) -> None:
        self._step_size = 0

    def close(self) -> None:
        pass


class _ByFiles:
    """Gathers the items of a step in a scratch file, and writes them as runs at its end."""

    def __init__(self, context: TaskContext, task: Job, table: Table, batches: Batches) -> None:
        self._reader = reader = context.reader
        self._sinks = context.file_sink, context.sink
        self._task, self._table, self._batches = task, table, batches
        self._spilled = SpilledItems(table.identifier, reader.scratch_file, reader.scratch_cipher)
        self.add, self.close = self._spilled.add, self._spilled.close

    async def end_batch(self, _step_rows: int) -> bool:
        # The scratch file stays until its items are written, and other tasks have theirs too.
        size = TASKS_MAX * self._spilled.size
        lacks_room = await self._spilled.spill_if_due() and not self._reader.has_scratch_room(size)
        return lacks_room or self._spilled.size >= int(self._task.facts["spill_bytes"])

    async def end_step(self) -> None:
        retried = partial(with_retries, self._task)
        while run := await self._spilled.take_run(file_sinks.RUN_BYTES):
            await write_run(self._sinks, self._table, run, self._batches, retried)
        self._batches.begin()
