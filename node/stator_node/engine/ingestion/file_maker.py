"""Makes the table file of a run, in the worker process if there is one.

The worker imports this module, so it imports little.
"""

from __future__ import annotations

from functools import partial
from typing import Final, NamedTuple

from stator_core.engine.ingestion import sorted_runs
from stator_core.engine.ingestion.sorted_runs import Segments
from stator_core.engine.scheduling import Clients, WorkClass
from stator_core.model.formats.item_format import HEADER_BYTES
from stator_node.engine.storage.staged_files.staging import MemoryStaging, Place, TableFile
from stator_node.engine.storage.worker.range_walks import ALWAYS_WORTH_A_WORKER, Step, Steps, Walker

STEP_ITEMS: Final = 64


class Made(NamedTuple):
    items: int
    size: int  # of their JSON
    file: TableFile | None  # None: the run has no item


class FileMaker:
    """Makes one process' table files. Its worker gives way to that process' `clients`."""

    def __init__(self, walker: Walker, clients: Clients) -> None:
        self._walker = walker
        self._clients = clients

    def obstacle(self) -> str | None:
        """Return why this process cannot make or take files now, or None if it can."""
        walker = self._walker
        if not (
            walker.has_worker(ALWAYS_WORTH_A_WORKER) or isinstance(walker.staging, MemoryStaging)
        ):
            return "it has no worker process"  # Its loop would wait for the disk at a file's end.
        # A file would put a second form of a key next to the plain one (`encryption/store.py`).
        if "items" in getattr(walker.store, "plain", ()):
            return "its directory is being encrypted"
        return None

    async def make(
        self, place: Place, name: str, run: Segments, stamp: int, *, is_at_full_speed: bool
    ) -> Made:
        """Raises StorageFailed, OSError, NotRestorable, and ValueError for what is no run."""
        clients = Clients(float) if is_at_full_speed else self._clients
        portion = partial(file_of, place, name, run, stamp)
        return await self._walker.compute(portion, ALWAYS_WORTH_A_WORKER, WorkClass.JOBS, clients)


def file_of(place: Place, name: str, run: Segments, stamp: int) -> Steps[Made]:
    writer, items, size = place.table_writer(name, "items"), 0, 0
    for piece in sorted_runs.decode(run):
        for entries in sorted_runs.entries_of(piece, stamp, STEP_ITEMS):
            writer.add(entries)
            items, size = items + len(entries), size + sum([len(value) for _, value in entries])
            yield Step(STEP_ITEMS)
    return Made(items, size - items * HEADER_BYTES, writer.finish())
