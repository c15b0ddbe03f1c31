"""Makes a process's task runner, and answers TASK at a storage node.

TASK's request and answer are those of `tasks.py`, in JSON. A task that fails answers {"failed"}.
"""

from __future__ import annotations

import logging
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.engine.scheduling import Clients
from stator_core.json_types import Json
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.object_store.bucket import NO_TERMS, Bucket, Store, StoreFailed, Terms
from stator_node.engine.transport.frame_format import Status
from stator_node.features.backups.archive.problems import NoArchive
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.archive.reading.segment_cache import SegmentCache
from stator_node.features.backups.jobs.item_sinks import ClusterSink
from stator_node.features.backups.jobs.restore import restore_task
from stator_node.features.backups.jobs.tasks import TASKS, TaskContext, TaskRunner, Work
from stator_node.features.backups.jobs.transfer import (
    bulk_task,
    export_task,
    import_task,
    large_import_task,
)
from stator_node.interfaces import ItemStore
from stator_node.pending import Tasks, when_cancelled

if TYPE_CHECKING:
    from stator_node.engine.storage_node.node import Node
    from stator_node.engine.transport.server import Request

logger = logging.getLogger(__name__)

SCRATCH = "archive-scratch"  # in the data directory; emptied at every start


# Each kind of task, by its name.
WORKS: Final[dict[str, Work]] = {
    "restore": restore_task.steps,
    "export": export_task.steps,
    "import": import_task.steps,
    large_import_task.WORK: large_import_task.steps,
    "bulk": bulk_task.steps,
}


def reader_of(
    store: Store,
    scratch: Path | None,
    beside: ItemStore,
    reserve_bytes: Callable[[], int],
    cache: SegmentCache | None = None,
) -> Reader:
    """Make a process's reader. Its scratch files are encrypted if the store `beside` them is."""
    if scratch is not None:
        shutil.rmtree(scratch, ignore_errors=True)  # what a killed process has left
    cipher = getattr(beside, "scratch_cipher", None)
    return Reader(store.archive, scratch, cipher, reserve_bytes, cache=cache)


class NoStore:
    """The `Store` of a process that has none. It still runs the tasks that need none."""

    archive = NoArchive()

    def bucket(self, name: str, terms: Terms = NO_TERMS) -> Bucket:
        raise StoreFailed("this process has no object store")


def register(node: Node, store: Store | None, folder: Path | None) -> TaskRunner:
    if store is not None:
        node.requests.reported[TASKS] = lambda: True
    store = store or NoStore()
    scratch = folder and folder / SCRATCH
    reader = reader_of(store, scratch, node.host.store, lambda: node.reserve_bytes())
    clients = Clients(node.host.served), Clients(node.host.meters.consumed)
    sink = ClusterSink(node.partition_calls)
    context = TaskContext(store, reader, sink, node.walker, *clients, node.file_sink)
    runner, answering = TaskRunner(context, WORKS), Tasks()

    async def answer(request: Request) -> None:
        asked = orjson.loads(request.body)
        found: Json = {}
        try:
            if "facts" in asked:
                found = await runner.answer(asked)
            else:
                runner.end(asked)
        except Exception as error:  # noqa: BLE001  # The control role judges it.
            logger.warning("%s %r has failed here: %r", *asked["id"][:2], error)
            found = {"failed": str(error)}
        request.answer(Status.RESULT, orjson.dumps(found))

    def receive(request: Request) -> None:
        answering.start(answer(request))

    def stop() -> None:
        answering.cancel()
        runner.stop()

    node.requests.register({OperationCode.TASK: receive})
    node.background.append(when_cancelled(stop))
    return runner
