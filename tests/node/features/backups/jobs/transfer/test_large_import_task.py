"""A large import sorts many objects together, and counts each row once whatever fails."""

from __future__ import annotations

import io
import shutil
from types import SimpleNamespace

import orjson
import pytest

from stator_core.engine.full_disk import RESERVE_BYTES_MAX
from stator_core.engine.ingestion import sorted_runs
from stator_core.engine.scheduling import Clients
from stator_core.model.tables.table import to_json
from stator_node.engine.ingestion import file_sinks, spilled_items
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.features.backups.archive.reading.changed_items import SPARED_MEBIBYTES
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.files import portions
from stator_node.features.backups.jobs.jobs import Job
from stator_node.features.backups.jobs.tasks import TaskContext
from stator_node.features.backups.jobs.transfer import large_import_task
from stator_node.features.backups.jobs.transfer.large_import_task import Read, progress_of
from support import virtual_hosts
from support.backups.file_rows import TABLE, boat
from support.backups.memory_store import MemoryStore

SHOWN = {"S3BucketSource": {"S3Bucket": "files"}, "InputFormat": "DYNAMODB_JSON"}


def rows(first, count):
    return b"".join(orjson.dumps({"Item": boat(f"{first + n}")}) + b"\n" for n in range(count))


class Importing:
    """It is its own bucket, which gives 200 bytes at a time, and its own sink."""

    def __init__(self, *objects, scratch=None):
        self.objects, self.keys, self.opened, self.fails_at = objects, [], [], set()
        store = SimpleNamespace(bucket=lambda *_: self)
        self.reader, clients = Reader(MemoryStore().archive, scratch), Clients(float)
        self.context = TaskContext(store, self.reader, None, Walker(None), clients, clients, self)

    async def read(self, name, _etag):
        self.opened.append(name)
        for at in range(0, len(content := self.objects[name]), 200):
            if (name, at) in self.fails_at:
                self.fails_at.remove((name, at))
                raise StoreFailed("the connection is lost")
            yield content[at : at + 200]

    async def write(self, _table, run, _batches):
        self.keys += [item[0] for piece in run for item in sorted_runs.items_of(piece)]
        return file_sinks.Written(run[-1].end, 0, 0)

    def steps(self, progress=None, count=None):
        facts = {"shown": SHOWN, "table": to_json(TABLE), "objects": range(len(self.objects))}
        facts["etags"] = dict.fromkeys(facts["objects"], "")
        task, found = Job("import", "", facts, 0.0), []

        async def take():
            async for step in large_import_task.steps(
                self.context, task, progress or progress_of()
            ):
                found.append((step.progress, [Read(*each) for each in step.found]))
                if len(found) == count:
                    break

        virtual_hosts.run(take())
        return found


@pytest.fixture(autouse=True)
def _small(monkeypatch):
    monkeypatch.setattr(large_import_task, "PORTION_CHARACTERS", 300)
    monkeypatch.setattr(spilled_items, "HELD_BYTES", 500)
    monkeypatch.setattr(file_sinks, "RUN_BYTES", 2000)
    monkeypatch.setattr(portions, "BUCKETS", 16)


def test_all_objects_are_sorted_together_and_a_failed_request_repeats_only_its_own():
    importing = Importing(rows(0, 40), b"\n", rows(40, 20) + b"[]\n" + rows(60, 20))
    importing.fails_at = {(2, 1000)}

    ((progress, found),) = importing.steps()

    assert importing.keys == sorted(set(importing.keys)) and len(importing.keys) == 80
    assert importing.opened == [0, 1, 2, 2] and progress["is_done"]
    assert [each[:4] for each in found] == [
        (number, count, len(importing.objects[number]), True)
        for number, count in enumerate([40, 0, 41])
    ]
    assert [wrong[:2] for each in found for wrong in each.wrong] == [(20, 21)]


def test_another_process_goes_on_after_each_step(monkeypatch):
    monkeypatch.setattr(large_import_task, "SORTED_BYTES_MAX", 500)
    importing, progress = Importing(rows(0, 40), rows(40, 30) + b"no JSON\n" + rows(70, 9)), None
    steps = []
    while not (progress and progress["is_done"]):
        steps += importing.steps(progress, count=1)
        progress = steps[-1][0]

    assert len(importing.keys) == len(set(importing.keys)) == 70 and len(steps) > 3
    ((index, _, _, ends_file),) = (w for _, found in steps for each in found for w in each.wrong)
    assert (index, ends_file) == (30, True)


def test_no_answer_has_many_wrong_rows(monkeypatch):
    monkeypatch.setattr(portions, "WRONG_ROWS_MAX", 10)
    importing = Importing(rows(0, 3) + b"1\n" * 300 + rows(3, 3))

    steps = importing.steps()

    told = [[wrong[0] for each in found for wrong in each.wrong] for _, found in steps]
    assert [index for some in told for index in some] == [*range(3, 303)]
    assert max(map(len, told)) == 10 and len(importing.keys) == 6
    for (progress, _), following in zip(steps, told[1:], strict=False):
        assert all(index >= progress["rows"] for index in following)


def test_a_step_ends_while_the_disk_still_takes_its_items(monkeypatch, tmp_path):
    def usage(_):
        free = RESERVE_BYTES_MAX + (SPARED_MEBIBYTES << 20) + 10_000 - len(file.getvalue())
        return SimpleNamespace(free=free)

    importing, file = Importing(rows(0, 300), scratch=tmp_path), io.BytesIO()
    importing.reader.scratch_file = lambda: file
    monkeypatch.setattr(shutil, "disk_usage", usage)

    ((progress, _),) = importing.steps(count=1)

    assert 20 < progress["rows"] == len(importing.keys) < 60
