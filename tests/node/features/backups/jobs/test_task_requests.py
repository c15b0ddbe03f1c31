"""A node answers for a task that it cannot do, and clears what a killed process has left."""

import shutil
from types import SimpleNamespace

import orjson

from stator_core.model.formats.change_format import Change
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.features.backups.archive.reading import changed_items
from stator_node.features.backups.jobs import task_requests
from stator_node.features.backups.jobs.tasks import TASKS, Step
from support.backups.memory_store import MemoryStore
from support.engine.lone_pod import on_lone_pod


def register_anew(pod, folder):
    pod.node.requests.register = pod.node.requests._handlers.update  # It has a runner already.
    return task_requests.register(pod.node, MemoryStore(), folder)


@on_lone_pod
async def test_a_task_of_an_unknown_kind_fails_and_can_be_ended(pod):
    assert TASKS not in pod.node.requests.report()  # It has no archive, and runs tasks anyway.
    named = {"id": ["job", "one", 0]}

    begun = pod.ask(OperationCode.TASK, named | {"facts": {"work": "new"}, "progress": {}})
    assert orjson.loads((await begun).body) == {"failed": "'new'"}
    assert (await pod.ask(OperationCode.TASK, named)).body == b"{}"


@on_lone_pod
async def test_a_start_removes_the_scratch_files_and_nothing_else(pod, tmp_path):
    for folder in ("archive-scratch", "rocksdb"):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / "file").touch()

    register_anew(pod, tmp_path)

    assert [*tmp_path.glob("*/file")] == [tmp_path / "rocksdb" / "file"]


@on_lone_pod
async def test_a_task_sorts_no_changes_in_the_reserve_of_the_disk(pod, tmp_path, monkeypatch):
    async def sort(context, _task, _progress):
        with context.reader._changed_items() as changed:
            changed.note([Change(1, 0, b"key", b"old", b"new")])
        yield Step({"is_done": True})

    monkeypatch.setattr(task_requests, "WORKS", {"sort": sort})
    monkeypatch.setattr(changed_items, "LOOK_BYTES", 1)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=900 << 20))
    register_anew(pod, tmp_path)
    pod.node.reserve_bytes = lambda: 1 << 30
    asked = {"id": ["job", "one", 0], "facts": {"work": "sort"}, "progress": {}}

    answer = orjson.loads((await pod.ask(OperationCode.TASK, asked)).body)

    assert "too little room" in answer["waits_for"]
