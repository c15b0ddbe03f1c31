"""Jobs that a worker process can import, and a data folder with a walker that sends all to it."""

import os
import signal
from contextlib import contextmanager
from functools import partial

from stator_core.model.formats import log_format
from stator_node.engine.storage.worker.range_walks import RangeJob, Step

APPLIED = log_format.record_key(1, b"A")


class Listing:
    """All entries, and whether a worker has read them. A worker sends itself `raised` first."""

    def __init__(self, node_pid, raised=None, only_if_missing=None):
        self._entries, self._is_worker = [], os.getpid() != node_pid
        if self._is_worker and raised and not (only_if_missing and only_if_missing.exists()):
            if only_if_missing:
                only_if_missing.write_text(str(os.getpid()))
            signal.raise_signal(raised)

    def add(self, entries):
        self._entries += entries

    def result(self):
        return self._is_worker, self._entries


def listing(*arguments, start=b"", size_bytes=1 << 30):
    ranges = [("items", start, b"\xff"), ("changes", b"", b"\xff")]
    return RangeJob(partial(Listing, os.getpid(), *arguments), ranges, size_bytes)


def reading(store):
    """A portion: who has read the items, and those."""
    yield Step()
    return os.getpid(), list(store.cursor("items", b"", b"\xff"))


def computing():
    """A portion: who has done it."""
    yield Step()
    return os.getpid()


def result_of(steps):
    try:
        while True:
            next(steps)
    except StopIteration as end:
        return end.value


def applied_up_to(index):
    return "log", APPLIED, log_format.encode_applied(APPLIED, index, 0)


@contextmanager
def walker_in(path, key_source=None, allowed_bytes=1 << 30):
    """Over the stores of a storage pod. For a running loop. A worker need not import all these."""
    import asyncio

    from stator_node.engine.storage.folder import DataFolder
    from stator_node.engine.storage.memory_budget import MemoryBudget
    from stator_node.engine.storage.queued_store import QueuedStore
    from stator_node.engine.storage.rocksdb import RocksItemStore
    from stator_node.engine.storage.staged_files.folder_staging import FolderStaging
    from stator_node.engine.storage.worker.overwritten import WatchedItemStore
    from stator_node.engine.storage.worker.worker_walks import WorkerWalker
    from stator_node.features.encryption.opening import Encryption

    with DataFolder(path, create=True, now=0) as folder:
        encryption, budget = Encryption(folder, key_source), MemoryBudget.of(allowed_bytes)
        rocks = RocksItemStore(folder.database_path, buffered_log=True, budget=budget)
        store = WatchedItemStore(encryption.over(queued := QueuedStore(rocks)))
        walker = WorkerWalker(store, rocks, budget, encryption.for_worker)
        walker.staging = FolderStaging(store, queued, encryption.for_staging())
        try:
            walker.written = partial(asyncio.to_thread, store.sync)
            walker.bytes_below_limit = lambda: allowed_bytes
            yield walker
        finally:
            walker.close()
            walker.staging.close()
            store.close()
