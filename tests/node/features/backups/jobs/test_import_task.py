"""An import's scratch file leaves room for the table files that are made of it."""

from __future__ import annotations

import asyncio
import shutil
from contextlib import closing
from types import SimpleNamespace

from stator_core.engine.full_disk import RESERVE_BYTES_MAX, SPARED_MEBIBYTES, check_disk_space
from stator_node.engine.ingestion import spilled_items
from stator_node.features.backups.archive.reader import Reader
from stator_node.features.backups.jobs import import_task
from stator_node.features.backups.jobs.jobs import Job
from support.memory_store import MemoryBucket


def test_a_step_ends_while_the_disk_still_takes_its_items(monkeypatch, tmp_path):
    context = SimpleNamespace(reader=Reader(MemoryBucket(), tmp_path), file_sink=None, sink=None)
    task = Job("import", "", {"spill_bytes": 100_000}, 0.0)
    writer = import_task._ByFiles(context, task, SimpleNamespace(identifier=1), None)

    def free():
        return RESERVE_BYTES_MAX + (SPARED_MEBIBYTES << 20) + 50_000 - writer._spilled.size

    async def gather():
        while not await writer.end_batch(0):
            writer.add((bytes(16), bytes(1_000), 1_000))

    monkeypatch.setattr(spilled_items, "HELD_BYTES", 1)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=free()))
    with closing(writer):
        asyncio.run(gather())

    assert writer._spilled.size > 5_000
    check_disk_space(free() - RESERVE_BYTES_MAX - writer._spilled.size)
