"""Writes a sorted run of a restore or import: as table files, or else through the log."""

from __future__ import annotations

from functools import partial

from stator_core.engine.ingestion import sorted_runs
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.ingestion.sorted_runs import Run
from stator_core.model.tables.table import Table
from stator_node.engine.ingestion.file_sinks import Written
from stator_node.features.backups.jobs.item_sinks import ItemSink, Retried
from stator_node.features.backups.jobs.tasks import TaskContext
from stator_node.scheduler import Batches


async def write_run(
    context: TaskContext, table: Table, run: Run, batches: Batches, retried: Retried
) -> Written:
    """Write a whole run. What the file sink does not take goes through the log, in batches."""
    end, items, size = run[-1].end, 0, 0
    while run:
        by_files = context.file_sink
        done = by_files and await retried(partial(by_files.write, table, run, batches))
        done = done or await _write_items(context.sink, table, run, batches, retried)
        run = sorted_runs.within(run, done.end, end)
        items, size = items + done.items, size + done.size
    return Written(end, items, size)


async def _write_items(
    sink: ItemSink, table: Table, run: Run, batches: Batches, retried: Retried
) -> Written:
    batch: list[SizedItem] = []
    items = size = written = 0
    batches.begin()
    for piece in run:
        for item in sorted_runs.items_of(piece):
            batch.append(item)
            items, size = items + 1, size + len(item[1])
            if batches.is_full(len(batch), size - written):
                await retried(partial(sink.write, table, batch))
                batch, written = [], size
                await batches.give_way()
    if batch:
        await retried(partial(sink.write, table, batch))
    return Written(run[-1].end, items, size)
