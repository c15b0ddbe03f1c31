"""An export's task writes the same files, from whichever step it goes on."""

import pytest

from stator_core.engine.scheduling import Clients
from stator_core.model.tables.table import to_json
from stator_node.features.backups.jobs.jobs import Job
from stator_node.features.backups.jobs.tasks import TaskContext
from stator_node.features.backups.jobs.transfer import export_task
from support.backups.archived_node import music
from support.backups.memory_store import MemoryStore
from support.virtual_time import run

SHOWN = {"ExportArn": "export/1", "S3Bucket": "files", "ExportFormat": "DYNAMODB_JSON"}
INCREMENTAL = {"IncrementalExportSpecification": {"ExportViewType": "NEW_IMAGE"}}


async def exporter(members):
    """Return what exports three items, or their changes, from a given progress."""
    it = await music()
    since = (await it.backup("before")).moment
    await it.put("abc", "second")
    moment = (await it.backup("after")).moment
    facts = {"shown": SHOWN | members, "table": to_json(it.table), "share": [0, 1]}
    task = Job("export", "arn", facts | {"moment": moment, "since": since[1]}, 0.0)

    async def export(progress=export_task.BEGINNING):
        store, clients = MemoryStore("files"), Clients(float)
        context = TaskContext(store, it.reader, None, it.process.walker, clients, clients)
        steps = [step async for step in export_task.steps(context, task, progress)]
        return steps, [*store.bucket("files").objects.items()]

    return export


@pytest.mark.parametrize("members", [{}, INCREMENTAL], ids=["full", "incremental"])
def test_going_on_from_any_step_gives_the_remaining_files_byte_for_byte(monkeypatch, members):
    async def story():
        export = await exporter(members)
        steps, files = await export()
        assert [step.progress["items"] for step in steps] == [1, 2, 3, 3] and len(files) == 3

        for taken, step in enumerate(steps[:-1], 1):
            assert await export(step.progress) == (steps[taken:], files[taken:])

    monkeypatch.setattr(export_task, "FILE_BYTES", 1)
    run(story())


def test_a_filter_that_keeps_nothing_still_makes_progress_and_one_empty_file(monkeypatch):
    async def story():
        export = await exporter(
            {"FilterSpecification": {"FilterExpression": "attribute_exists(x)"}}
        )
        return await export()

    monkeypatch.setattr(export_task, "PORTION_BYTES", 1)
    monkeypatch.setattr(export_task, "READ_BYTES_MAX", 1)
    steps, files = run(story())

    assert [step.found and step.found["itemCount"] for step in steps] == [None, None, None, 0]
    assert len(files) == 1
