"""Has large ranges walked by a worker process (`worker_process.py`), one job at a time.

    FOLDER/worker/   RocksDB's info log, only while a worker opens its view

A process is started for each job and ends with it, so an idle node has none. Invariant: every job
is done, with the same result as on the event loop, whatever becomes of the worker. What fails there
is done on the loop, so damage is always met and told by the node itself.
See docs/design/storage.md.
"""

from __future__ import annotations

import asyncio
import logging
import os
import pickle
import shutil
import socket
import subprocess
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import ExitStack, asynccontextmanager
from typing import Any, Final, TypeVar

from stator_node.engine.storage.memory_budget import MIB, MemoryBudget, bytes_below_limit
from stator_node.engine.storage.overwritten import Overwritten, WatchedItemStore
from stator_node.engine.storage.range_walks import (
    RangeJob,
    Walked,
    Walker,
    applied_index,
    fold_in_slices,
)
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.still_view import log_sizes
from stator_node.engine.storage.worker_process import (
    COMMAND,
    LENGTH,
    Decrypting,
    Done,
    Failed,
    Opened,
    Order,
    Reading,
    Working,
    framed,
)
from stator_node.interfaces import ItemStore, StorageFailed

logger = logging.getLogger(__name__)

T = TypeVar("T")

SCRATCH: Final = "worker"
BYTES_MIN: Final = 32 * MIB  # A smaller range takes the loop less time than a process to start.
LOG_BYTES_PER_BYTE_MAX: Final = 4  # Nor is it worth a view that must replay so much more.
# A view has its own copy of the write buffers. A smaller budget leaves no room for that.
WRITE_BUFFERS_BYTES_MIN: Final = 256 * MIB
WORKER_BYTES: Final = 128 * MIB  # of memory, besides that copy
WATCHED_MAX: Final = 4  # still walks at a time: each looks at every write
ATTEMPTS: Final = 3  # If so many fail in a row, no worker is started for a while.
PAUSE_SECONDS: Final = 600.0
SILENCE_SECONDS: Final = 120.0


class WorkerFailed(Exception):
    """The worker has not done its job; the text says why."""


class WorkerWalker(Walker):
    """A `Walker` for a process that has a data folder open."""

    def __init__(
        self,
        store: ItemStore,
        database: RocksItemStore,
        budget: MemoryBudget,
        decrypting: Callable[[], Decrypting | None],
    ) -> None:
        """`store` lies over `database`. Still walks need it to be a `WatchedItemStore`."""
        super().__init__(store)
        self._database, self._scratch = database, database.path.with_name(SCRATCH)
        self._write_buffers_bytes = budget.write_buffers_bytes
        self._decrypting = decrypting
        self._turn = asyncio.Lock()
        self._failures = 0  # in a row
        self._paused_until = float("-inf")
        self.command: Sequence[str] = COMMAND
        self.bytes_below_limit: Callable[[], float] = bytes_below_limit
        self.bytes_min, self.silence_seconds = BYTES_MIN, SILENCE_SECONDS
        # Returns when all writes so far are in the log's file, for a store that holds them back.
        self.written: Callable[[], Awaitable[object]] | None = None
        shutil.rmtree(self._scratch, ignore_errors=True)  # of a node that was killed

    async def recent(self, job: RangeJob[T]) -> T:
        if self._suits(job) and (done := await self._in_worker(job, None)) is not None:
            value: T = done.value
            return value
        return await super().recent(job)

    def still(self, job: RangeJob[T], partition_id: int) -> asyncio.Task[Walked[T]]:
        store = self.store
        if not (isinstance(store, WatchedItemStore) and self._suits(job)):
            return super().still(job, partition_id)
        if len(store.watchers) >= WATCHED_MAX:
            return super().still(job, partition_id)
        applied = applied_index(store, partition_id)
        cursors = [store.cursor(*each) for each in job.ranges]  # in case the worker fails
        watching = ExitStack()
        overwritten = watching.enter_context(store.watch(job.ranges))

        async def walk() -> Walked[T]:
            with watching:
                done = await self._in_worker(job, overwritten, partition_id, applied)
            if done is not None:
                return Walked(done.value, applied)
            return Walked(await fold_in_slices(store, job, cursors), applied)

        task = asyncio.create_task(walk())
        task.add_done_callback(lambda _: watching.close())  # It may be cancelled before it begins.
        return task

    def _suits(self, job: RangeJob[Any]) -> bool:
        is_paused = asyncio.get_running_loop().time() < self._paused_until
        has_memory = self._write_buffers_bytes >= WRITE_BUFFERS_BYTES_MIN
        return has_memory and job.size_bytes >= self.bytes_min and not is_paused

    async def _in_worker(
        self, job: RangeJob[Any], overwritten: Overwritten | None, *applied: int
    ) -> Done | None:
        """None: the job is left to the loop."""

        def reading() -> Reading | None:
            old_values = {} if overwritten is None else overwritten.hand_over()
            return None if old_values is None else Reading(self._decrypting(), old_values, *applied)

        async with self._turn:
            while self._suits(job) and not (overwritten and overwritten.is_given_up):
                try:
                    done = await self._attempt(job, reading)
                except (WorkerFailed, StorageFailed, OSError) as error:
                    self._note_failure(error)
                else:
                    self._failures = self._failures if done is None else 0
                    return done
        return None

    def _note_failure(self, error: Exception) -> None:
        logger.info("a worker process has not done its job: %s", error)
        self._failures += 1
        if self._failures >= ATTEMPTS:
            logger.warning("the event loop does the worker's jobs for %d s", PAUSE_SECONDS)
            self._failures = 0
            self._paused_until = asyncio.get_running_loop().time() + PAUSE_SECONDS

    async def _attempt(
        self, job: RangeJob[Any], reading: Callable[[], Reading | None]
    ) -> Done | None:
        database = self._database
        log_bytes = sum((await asyncio.to_thread(log_sizes, database.path)).values())
        if log_bytes > LOG_BYTES_PER_BYTE_MAX * job.size_bytes:
            return None
        # At its limit Kubernetes kills a whole container. Twice, since the node may grow meanwhile.
        if self.bytes_below_limit() < WORKER_BYTES + 2 * min(log_bytes, self._write_buffers_bytes):
            return None
        if self.written is not None:
            await self.written()
        async with self._worker() as (reader, writer):
            files_before = database.table_files().keys()
            writer.write(framed(Order(os.getpid(), database.path, self._scratch, job)))
            opened: Opened = await self._receive(reader)
            if opened.table_files not in (files_before, database.table_files().keys()):
                raise WorkerFailed("its view has other table files than the database")
            if (how := reading()) is None:
                return None
            writer.write(framed(how))
            done: Done = await self._receive(reader)
            return done

    async def _receive(self, reader: asyncio.StreamReader) -> Any:
        """The next message but Working. Raises WorkerFailed, OSError."""
        while True:
            try:
                async with asyncio.timeout(self.silence_seconds):
                    (length,) = LENGTH.unpack(await reader.readexactly(LENGTH.size))
                    message = pickle.loads(await reader.readexactly(length))
            except TimeoutError:
                raise WorkerFailed(f"it has said nothing for {self.silence_seconds} s") from None
            except EOFError:
                raise WorkerFailed("it has ended") from None
            if isinstance(message, Failed):
                raise WorkerFailed(message.text)
            if not isinstance(message, Working):
                return message

    @asynccontextmanager
    async def _worker(self) -> AsyncIterator[tuple[asyncio.StreamReader, asyncio.StreamWriter]]:
        """A new process, which is gone at the end. Raises OSError."""
        ours, theirs = socket.socketpair()
        with ours:
            with theirs:
                process = self._start(theirs)
            try:
                reader, writer = await asyncio.open_connection(sock=ours)
                try:
                    yield reader, writer
                finally:
                    writer.transport.abort()
            finally:
                process.kill()
                await asyncio.to_thread(self._clear_after, process)

    def _start(self, connection: socket.socket) -> subprocess.Popen[bytes]:
        # Not by the loop's own call, which forks and so copies the tables of all the node's memory.
        # Not in a thread either: the kernel ends the worker with the thread that has started it.
        return subprocess.Popen(
            self.command,
            stdin=connection.fileno(),
            stdout=subprocess.DEVNULL,
            env=os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)},
            process_group=0,  # A terminal's Ctrl-C is for the node.
        )

    def _clear_after(self, process: subprocess.Popen[bytes]) -> None:
        process.wait()
        shutil.rmtree(self._scratch, ignore_errors=True)
