"""The task of a bulk put: writes the records of one object, and reports those that fail.

    progress   rows, errors, usage, bytes_read: so far, of this object; is_stopped, is_done
    found      by OutputType: the rows of the output

Invariant: progress counts only records whose writes are durable. The next attempt reads the object
from its start and passes over those, so each record counts once and has at most one row. It sends
the records of the unsaved step again, and the partitions answer those from their memos.
"""

from __future__ import annotations

import asyncio
import math
from collections import Counter
from collections.abc import AsyncGenerator
from contextlib import aclosing
from functools import partial
from typing import Final, NamedTuple

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.engine.transactions.series import position_of
from stator_core.errors import DynamoDBError
from stator_core.features.backups.bulk_put import outputs, records, writes
from stator_core.features.backups.bulk_put.requests import (
    CONDITION_CHECK_FAILURE,
    ERROR,
    INPUT,
    OUTPUT,
)
from stator_core.features.backups.bulk_put.writes import Outcome, Put, Request
from stator_core.json_types import Json
from stator_core.limits import WRITE_UNIT_BYTES
from stator_core.model.keys import keys
from stator_core.model.tables.table import from_json
from stator_node.features.backups.files import reading
from stator_node.features.backups.files.ion_records import IonRecords
from stator_node.features.backups.files.json_records import JsonRecords
from stator_node.features.backups.jobs import tasks
from stator_node.features.backups.jobs.facts import BulkPutTask
from stator_node.features.backups.jobs.jobs import with_retries
from stator_node.features.backups.jobs.tasks import Step, TaskContext
from stator_node.features.backups.jobs.transfer.transfers import InputObject, terms_of
from stator_node.item_files.rows import Row
from stator_node.scheduler import Batches

STEP_SECONDS = 1.0
CONDITIONS_MAX: Final = 100  # in a batch: each may bring an old item of 400 KB
BATCHES_A_SECOND: Final = 10  # at least, under a rate
BEGINNING: Final[Json] = {
    **dict.fromkeys(("rows", "errors", "bytes_read"), 0),
    "usage": {},
    "is_stopped": False,
    "is_done": False,
}


class _Read(NamedTuple):
    """A record: its write, or why there is none."""

    put: Put | None
    fault: str = ""
    image: bytes = b""
    stops: bool = False


async def steps(context: TaskContext, task: BulkPutTask, progress: Json) -> AsyncGenerator[Step]:
    """Yield the steps. What was written before an error is a step too, for the manifest."""
    source, tally = _Source(context, task, progress["rows"]), _Tally(task, progress)
    try:
        async with aclosing(_write(context, task, source, tally)) as written:
            async for step in written:
                progress = step.progress
                yield step
    except Exception:
        if tally.rows > progress["rows"]:
            yield tally.step(source.input.bytes_read)
        raise


async def _write(
    context: TaskContext, task: BulkPutTask, source: _Source, tally: _Tally
) -> AsyncGenerator[Step]:
    now, rate = asyncio.get_running_loop().time, task.facts["rate"] or math.inf
    is_accelerated = task.facts["shown"]["PerformanceTier"] == "ACCELERATED"
    pacing = Batches(WorkClass.JOBS, None if is_accelerated else context.metered_clients)
    told_at = due_at = now()
    marks = source.marks(tally.rows)
    async with aclosing(source.batches(pacing, rate / BATCHES_A_SECOND)) as batches:
        async for batch in batches:
            puts = [each.put for each in batch if each.put is not None]
            # What a pause has saved is not made up for, beyond one batch.
            due_at = max(due_at, now() - 1 / BATCHES_A_SECOND)
            request = Request(puts, marks)
            written = await context.sink.put(source.table, request, partial(with_retries, task))
            due_at += sum(each.units for each in written) / rate
            outcomes = iter(written)
            for read in batch:
                tally.add(read, next(outcomes) if read.put else Outcome(0, {}, read.fault))
                if tally.found_size >= tasks.STEP_BYTES:
                    yield tally.step(source.input.bytes_read)
                    marks = source.marks(tally.rows)
            await pacing.give_way()
            await asyncio.sleep(due_at - now())
            if now() - told_at >= STEP_SECONDS and not tally.is_stopped:
                yield tally.step(source.input.bytes_read)
                told_at, marks = now(), source.marks(tally.rows)
            pacing.begin()
    yield tally.step(source.input.bytes_read, is_done=True)


class _Source:
    """Reads and checks the records of one object.

    It checks them against the table without its indexes, because only a partition knows the current
    ones.
    """

    def __init__(self, context: TaskContext, task: BulkPutTask, passed_over: int) -> None:
        table = from_json(task.facts["table"])
        self.table = table.changed(local_indexes=(), global_indexes=())
        self._copies = 1 + len(table.indexes) - len(table.vector_indexes)
        self._asked = task.facts["shown"][INPUT]
        self._operation = task.name
        name, _, etag = task.facts["object"]
        terms = terms_of(self._asked, task.name)
        self.input = InputObject(context.store, self._asked["S3Bucket"], terms, name, etag)
        self._passed_over = passed_over
        self._index = -1
        named, number = task.facts["series"]
        self._series, self._first_number = bytes.fromhex(named), number << writes.INDEX_BITS

    def marks(self, saved_rows: int) -> list[bytes]:
        """Return the marks that tell partitions that the first `saved_rows` will not come again."""
        return [self._position(saved_rows)]

    def _position(self, index: int) -> bytes:
        return position_of(self._series, self._first_number + index)

    async def batches(self, pacing: Batches, units_max: float) -> AsyncGenerator[list[_Read]]:
        reader = IonRecords() if self._asked["InputFormat"] == "ION" else JsonRecords()
        batch: list[_Read] = []
        size = units = conditions = 0
        chunks = self.input.contents(self._asked)
        async for read in reading.checked_rows(chunks, reader, self._read):
            if read is None:
                continue
            batch.append(read)
            if read.stops:
                break
            if (put := read.put) is not None:
                size += put.request.item_size
                units += self._copies * (1 + put.request.item_size // WRITE_UNIT_BYTES)
                if put.request.condition is not None:
                    size += len(orjson.dumps(put.record.get(records.VALUES)))
                    conditions += 1
            size += len(read.image)
            if (
                pacing.is_full(len(batch), size)
                or units >= units_max
                or conditions >= CONDITIONS_MAX
            ):
                yield batch
                batch, size, units, conditions = [], 0, 0, 0
        if batch:
            yield batch

    def _read(self, row: Row) -> _Read | None:
        """Check a row, and return its write or fault, or None if an earlier attempt counted it."""
        self._index += 1
        record, table = row.item, self.table
        if self._index < self._passed_over:
            return None
        if record is None:
            return _stop(row.fault) if row.ends_file else _Read(None, fault=row.fault)
        try:
            request = records.request_of(record, table.name)
            request.check(table)
        except records.StopsObject as stop:
            return _stop(str(stop))
        except DynamoDBError as error:
            fault = records.fault_of(error)
            return _Read(None, fault, outputs.image_of(record["Item"], fault))
        if request.condition is None:
            record = {"Item": request.item}
        key = keys.item_key(table, request.item)
        name = writes.name_of(self._operation, self.input.name, self._index)
        return _Read(Put(key, request, record, name, self._position(self._index)))


def _stop(fault: str) -> _Read:
    return _Read(None, fault=f"{fault}. {outputs.REMAINDER}", stops=True)


class _Tally:
    """The progress, and the rows since the last step."""

    def __init__(self, task: BulkPutTask, progress: Json) -> None:
        shown = task.facts["shown"]
        self._source = outputs.source_arn(shown[INPUT]["S3Bucket"], task.facts["object"][0])
        self._wanted = shown[OUTPUT]["OutputType"]
        self.rows, self._errors = progress["rows"], progress["errors"]
        self._usage = Counter[str](progress["usage"])
        self._found: dict[str, list[str]] = {}
        self.found_size = 0
        self.is_stopped = False

    def add(self, read: _Read, outcome: Outcome) -> None:
        for part, size in outcome.usage.items():
            self._usage[part] += size
        if outcome.fault:
            self._errors += outcome.is_error
            self.is_stopped = read.stops
            kind = ERROR if outcome.is_error else CONDITION_CHECK_FAILURE
            if kind in self._wanted:
                index = None if read.stops else self.rows
                item = read.put and read.put.request.item
                image = outputs.image_of(item, outcome.fault) if item else read.image
                row = outputs.row(self._source, index, image, outcome)
                self._found.setdefault(kind, []).append(row)
                self.found_size += len(row)
        self.rows += 1

    def step(self, bytes_read: int, *, is_done: bool = False) -> Step:
        found, self._found, self.found_size = self._found, {}, 0
        progress = {"rows": self.rows, "errors": self._errors, "usage": dict(self._usage)}
        ending = {"is_stopped": self.is_stopped, "is_done": is_done or self.is_stopped}
        return Step(progress | {"bytes_read": bytes_read} | ending, found)
