"""An import's task writes or reports each row once, from whichever step it goes on."""

import orjson
import pytest

from stator_core.engine import scheduling
from stator_core.engine.scheduling import Clients
from stator_core.model.tables.table import to_json
from stator_node.features.backups.jobs.jobs import Job
from stator_node.features.backups.jobs.tasks import TaskContext
from stator_node.features.backups.jobs.transfer import import_task
from support.backups.file_rows import TABLE, boat
from support.backups.memory_store import MemoryStore
from support.virtual_time import run


class Written(list):
    async def write(self, _table, items):
        assert items == sorted(items)
        self.extend(orjson.loads(item) for _, item, _ in items)


async def steps_of(rows, done=0):
    """For each step: the rows that it counts, the items that it wrote, and its wrong lines."""
    store, written, steps = MemoryStore("files"), Written(), []
    store.bucket("files").objects["a.csv"] = "\n".join(["name,berth", *rows]).encode()
    context = TaskContext(store, None, written, None, Clients(float), Clients(float))
    shown = {
        "S3BucketSource": {"S3Bucket": "files"},
        "InputFormat": "CSV",
        "InputCompressionType": "NONE",
    }
    facts = {"shown": shown, "table": to_json(TABLE), "object": "a.csv", "etags": {"a.csv": ""}}
    task = Job("import", "arn", facts, 0.0)
    async for progress, wrong in import_task.steps(context, task, {"rows": done}):
        steps.append((progress["rows"], [*written], [line for _, line, *_ in wrong]))
        written.clear()
    return steps


@pytest.mark.parametrize("taken", range(3))
def test_a_step_counts_only_written_rows_and_the_next_attempt_passes_over_them(monkeypatch, taken):
    monkeypatch.setattr(scheduling, "BATCH_ITEMS", 2)
    monkeypatch.setattr(import_task, "STEP_ROWS", 2)
    steps = [(2, [boat("a", 1)], [3]), (4, [boat("d", 4)], [4]), (5, [boat("e", 5)], [])]

    assert run(steps_of(["a,1", "b,wrong", "c,wrong", "d,4", "e,5"], 2 * taken)) == steps[taken:]


def test_the_last_row_of_a_key_wins_within_a_batch():
    assert run(steps_of(["a,9", "a,1"])) == [(2, [boat("a", 1)], [])]
