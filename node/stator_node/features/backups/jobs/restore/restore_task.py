"""The task of a restore or rehearsal: copies a share of its source to the new table.

The source is a moment of the archive (`reading/reader.py`), or any other `ShareSource`.
A large table is written in sorted runs (`jobs/run_writing.py`),
and any other in batches of items (`jobs/item_sinks.py`).

    progress   items, size, is_done, position: the source's stored key to go on from, in hex
"""

from __future__ import annotations

from collections.abc import AsyncGenerator
from contextlib import AbstractAsyncContextManager, aclosing
from functools import partial
from typing import Protocol

from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.ingestion.sorted_runs import Piece
from stator_core.engine.scheduling import WorkClass
from stator_core.features.backups.archive.timelines import Moment
from stator_core.json_types import Json
from stator_core.model.tables.table import from_json
from stator_node.engine.ingestion import file_sinks
from stator_node.features.backups.archive.reading.state import Retried
from stator_node.features.backups.jobs import tasks
from stator_node.features.backups.jobs.facts import RestoreTask
from stator_node.features.backups.jobs.jobs import with_retries
from stator_node.features.backups.jobs.run_writing import write_run
from stator_node.features.backups.jobs.tasks import Step, TaskContext
from stator_node.scheduler import Batches


class ShareSource(Protocol):
    """The items of a share, whose stored keys lie before `end`. `reading/state.py` is one."""

    end: bytes

    def items(self, start: bytes, retried: Retried) -> AsyncGenerator[list[SizedItem]]: ...

    def pieces(self, start: bytes, retried: Retried) -> AsyncGenerator[Piece]: ...


Opening = AbstractAsyncContextManager[ShareSource]


def steps(context: TaskContext, task: RestoreTask, progress: Json) -> AsyncGenerator[Step]:
    state = context.reader.state(Moment(*task.facts["moment"]), *task.facts["share"])
    return steps_from(state, context, task, progress)


def steps_from(
    source: Opening, context: TaskContext, task: RestoreTask, progress: Json
) -> AsyncGenerator[Step]:
    batches = Batches(WorkClass.JOBS, None if task.facts["is_at_full_speed"] else context.clients)
    copy = _by_files if task.facts["by_files"] else _by_items
    return copy(source, context, task, progress, batches)


async def _by_files(
    source: Opening, context: TaskContext, task: RestoreTask, progress: Json, batches: Batches
) -> AsyncGenerator[Step]:
    """Write the share as table files. Each run is a step."""
    table, retried = from_json(task.facts["table"]), partial(with_retries, task)
    items, size = progress["items"], progress["size"]
    run: list[Piece] = []
    async with (
        source as state,
        aclosing(state.pieces(bytes.fromhex(progress["position"]), retried)) as pieces,
    ):
        async for piece in pieces:
            run.append(piece.for_table(table.identifier))
            if piece.end == state.end or sum(each.size for each in run) >= file_sinks.RUN_BYTES:
                written = await write_run(context, table, run, batches, retried)
                items, size, run = items + written.items, size + written.size, []
                if piece.end < state.end:
                    yield Step(progress_of(items, size, False, piece.end.hex()))
                batches.begin()
            else:
                await batches.give_way()
    assert not run, "the slices of a base cover all keys"
    yield Step(progress_of(items, size, True))


async def _by_items(
    source: Opening, context: TaskContext, task: RestoreTask, progress: Json, batches: Batches
) -> AsyncGenerator[Step]:
    table, retried = from_json(task.facts["table"]), partial(with_retries, task)
    items, size = progress["items"], progress["size"]
    told, batch_size = size, 0
    batch: list[SizedItem] = []
    async with (
        source as state,
        aclosing(state.items(bytes.fromhex(progress["position"]), retried)) as found,
    ):
        async for some in found:
            batch += some
            items, batch_size = items + len(some), batch_size + sum([len(e[1]) for e in some])
            if batches.is_full(len(batch), batch_size):
                await retried(partial(context.sink.write, table, batch))
                size, batch, batch_size = size + batch_size, [], 0
                if size - told >= tasks.STEP_BYTES:
                    position, told = some[-1][0] + b"\x00", size
                    yield Step(progress_of(items, size, False, position.hex()))
                await batches.give_way()
        if batch:
            await retried(partial(context.sink.write, table, batch))
    yield Step(progress_of(items, size + batch_size, True))


def progress_of(items: int = 0, size: int = 0, is_done: bool = False, position: str = "") -> Json:
    return {"items": items, "size": size, "is_done": is_done, "position": position}
