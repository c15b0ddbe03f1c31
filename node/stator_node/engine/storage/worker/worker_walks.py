"""Has large jobs done by a worker process (`worker_process.py`), one scan or portion at a time.

    FOLDER/worker/   RocksDB's info log, only while a worker opens its view

A process is started for each scan and ends with it. After a portion it stays a few seconds for the
next one, of any job. So an idle node has none. Invariant: every job is done, with the same result
as on the event loop, whatever becomes of the worker. What fails there is done on the loop, so
damage is always met and reported by the node itself. Only a still scan that would fill the disk is
given up (`scan_room.py`).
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
from collections.abc import Awaitable, Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final

from stator_core.engine.scheduling import WORKER_SHARE, Clients, WorkClass, worker_share
from stator_node.engine.storage.log_files import log_sizes
from stator_node.engine.storage.memory_budget import MIB, MemoryBudget, bytes_below_limit
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.volume import Volume
from stator_node.engine.storage.worker.overwritten import Overwritten, WatchedItemStore
from stator_node.engine.storage.worker.range_walks import (
    RangeJob,
    Steps,
    Walked,
    Walker,
    applied_index,
    fold_in_slices,
)
from stator_node.engine.storage.worker.scan_room import RoomWatch
from stator_node.engine.storage.worker.worker_process import (
    COMMAND,
    Call,
    Decrypting,
    Done,
    Failed,
    Keys,
    Opened,
    Order,
    Working,
    folded,
    send,
)
from stator_node.interfaces import ItemStore, StorageFailed
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)


SCRATCH: Final = "worker"
BYTES_MIN: Final = 32 * MIB  # A smaller range takes the loop less time than a process to start.
LOG_BYTES_PER_BYTE_MAX: Final = 4  # No view is opened if the logs are this many times the job.
# A view has its own copy of the write buffers. A smaller budget leaves no room for that.
WRITE_BUFFERS_BYTES_MIN: Final = 256 * MIB
WORKER_BYTES: Final = 128 * MIB  # of memory, besides that copy
SCAN_READ_AHEAD_BYTES: Final = 512 << 10  # It also keeps a scan's blocks out of the cache.
WATCHED_MAX: Final = 4  # still scans at a time: each looks at every write
ATTEMPTS: Final = 3  # If this many fail in a row, no worker is started for a while.
PAUSE_SECONDS: Final = 600.0
SILENCE_SECONDS: Final = 120.0
IDLE_SECONDS: Final = 5.0  # how long a worker waits for the next portion
VIEW_SECONDS_MAX: Final = 60.0  # A view keeps deleted table files on the disk.


class WorkerFailed(Exception):
    """The worker has not done its job; the text says why."""


class _Worker:
    """One worker process. `ask`, `tell` and `clear` block, so call them in a thread."""

    def __init__(self, command: Sequence[str], silence_seconds: float, now: float) -> None:
        """Raises OSError."""
        self.started_at = now
        self.view = 0  # the number of its view; 0: it has none
        self.decrypting: Decrypting | None = None
        ours, theirs = socket.socketpair()
        with ours, theirs:  # The files keep ours open.
            # Not by the event loop's subprocess call, which forks and so copies all page tables.
            # Not in a thread either: the kernel ends the worker with the thread that started it.
            self.process = subprocess.Popen(
                command,
                stdin=theirs.fileno(),
                stdout=subprocess.DEVNULL,
                env=os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)},
                process_group=0,  # A terminal's Ctrl-C is for the node.
            )
            ours.settimeout(silence_seconds)
            self._incoming, self._outgoing = ours.makefile("rb"), ours.makefile("wb")

    def tell(self, message: object) -> None:
        send(self._outgoing, message)

    def ask(self, message: object) -> Any:
        """Send a message, and return the first answer but Working. Raises WorkerFailed, OSError."""
        try:
            self.tell(message)
            while isinstance(answer := pickle.load(self._incoming), Working):
                pass
        except TimeoutError:
            raise WorkerFailed("it has said nothing for too long") from None
        except EOFError, pickle.UnpicklingError:
            raise WorkerFailed("it has ended") from None
        if isinstance(answer, Failed):
            raise WorkerFailed(answer.text)
        return answer

    def clear(self, scratch: Path) -> None:
        """Clean up after the process was killed."""
        self.process.wait()
        self._incoming.close()
        with suppress(OSError):  # It tries to send the rest of a message.
            self._outgoing.close()
        shutil.rmtree(scratch, ignore_errors=True)


class WorkerWalker(Walker):
    """A `Walker` for a process that has a data directory open."""

    def __init__(
        self,
        store: ItemStore,
        database: RocksItemStore,
        budget: MemoryBudget,
        decrypting: Callable[[], Decrypting | None],
        scratch: str = SCRATCH,
    ) -> None:
        """`store` lies over `database`. Still scans need it to be a `WatchedItemStore`."""
        super().__init__(store)
        self._database, self._scratch = database, database.path.with_name(scratch)
        self._write_buffers_bytes = budget.write_buffers_bytes
        self._decrypting = decrypting
        self._turn = asyncio.Lock()
        # Megabytes pass the socket, so a thread does that. It also clears up, in the same order.
        self._thread = ThreadPoolExecutor(1, "worker")
        self._worker: _Worker | None = None
        self._idle: asyncio.TimerHandle | None = None
        self._views = 0  # how many views were begun so far
        self._walks = 0  # how many scans have the worker, or wait for it
        self._failures = 0  # in a row
        self._paused_until = float("-inf")
        self.command: Sequence[str] = COMMAND
        self.read_ahead_bytes = 0  # of every cursor of a portion
        self.bytes_below_limit: Callable[[], float] = bytes_below_limit
        self.free_bytes: Callable[[], int] = Volume(database.path.parent).free_bytes
        self.bytes_min, self.silence_seconds = BYTES_MIN, SILENCE_SECONDS
        self.idle_seconds, self.view_seconds_max = IDLE_SECONDS, VIEW_SECONDS_MAX
        # Returns when all writes so far are in the log's file, for a store that holds them back.
        self.written: Callable[[], Awaitable[object]] | None = None
        shutil.rmtree(self._scratch, ignore_errors=True)  # of a node that was killed

    async def recent[T](self, job: RangeJob[T]) -> T:
        with suppress(TimeoutError):  # The event loop's scan keeps no files.
            async with asyncio.timeout(None) as limit:
                with closing(RoomWatch(self.free_bytes, partial(limit.reschedule, 0))):
                    if (done := await self._walk(job)) is not None:
                        return done.value
        return await super().recent(job)

    def still[T](self, job: RangeJob[T], partition_id: int) -> asyncio.Task[Walked[T]]:
        """The task is cancelled if the files that it keeps fill the disk."""
        task = self._still(job, partition_id)
        watch = RoomWatch(self.free_bytes, task.cancel)
        task.add_done_callback(lambda _: watch.close())
        return task

    def _still[T](self, job: RangeJob[T], partition_id: int) -> asyncio.Task[Walked[T]]:
        store = self.store
        if not (isinstance(store, WatchedItemStore) and self.has_worker(job.size_bytes)):
            return super().still(job, partition_id)
        if len(store.watchers) >= WATCHED_MAX:
            return super().still(job, partition_id)
        applied = applied_index(store, partition_id)
        cursors = [store.cursor(*each) for each in job.ranges]  # in case the worker fails
        watching = ExitStack()
        overwritten = watching.enter_context(store.watch(job.ranges))

        async def walk() -> Walked[T]:
            with watching:
                done = await self._walk(job, overwritten, (partition_id, applied))
            if done is not None:
                return Walked(done.value, applied)
            return Walked(await fold_in_slices(store, job, cursors), applied)

        task = asyncio.create_task(walk())
        task.add_done_callback(lambda _: watching.close())  # It may be cancelled before it begins.
        return task

    def mark(self) -> int:
        return self._views

    async def read[T](
        self,
        portion: Callable[[ItemStore], Steps[T]],
        since: int,
        job_bytes: int,
        work_class: WorkClass,
        clients: Clients | None = None,
    ) -> T:
        call: Call[T] = Call(portion)
        if (done := await self._portion(call, since, job_bytes, work_class, clients)) is None:
            return await super().read(portion, since, job_bytes, work_class)
        return done.value

    async def compute[T](
        self,
        portion: Callable[[], Steps[T]],
        job_bytes: int,
        work_class: WorkClass,
        clients: Clients,
    ) -> T:
        call: Call[T] = Call(portion, takes_store=False)
        if (done := await self._portion(call, None, job_bytes, work_class, clients)) is None:
            return await super().compute(portion, job_bytes, work_class, clients)
        return done.value

    def close(self) -> None:
        """End the worker, if there is one, and start no other."""
        self._paused_until = float("inf")
        self._end_worker()
        self._thread.submit(int).result()

    def has_worker(self, job_bytes: int) -> bool:
        is_paused = asyncio.get_running_loop().time() < self._paused_until
        has_memory = self._write_buffers_bytes >= WRITE_BUFFERS_BYTES_MIN
        return has_memory and job_bytes >= self.bytes_min and not is_paused

    async def _walk[T](
        self,
        job: RangeJob[T],
        overwritten: Overwritten | None = None,
        applied: tuple[int, int] | None = None,
    ) -> Done[T] | None:
        """Have a worker do a scan. Return None if the event loop must do it."""

        async def attempt() -> Done[T] | None:
            if overwritten is not None and overwritten.is_given_up:
                return None
            worker = await self._worker_for(self.mark(), job.size_bytes, SCAN_READ_AHEAD_BYTES)
            if worker is None:
                return None
            if (old_values := {} if overwritten is None else overwritten.hand_over()) is None:
                return None
            call = Call(partial(folded, job, old_values, applied))
            done: Done[T] = await self._in_thread(worker.ask, call)
            return done

        self._walks += 1
        try:
            return await self._in_turn(attempt, job.size_bytes, stays=False)
        finally:
            self._walks -= 1

    async def _portion[T](
        self,
        call: Call[T],
        since: int | None,
        job_bytes: int,
        work_class: WorkClass,
        clients: Clients | None,
    ) -> Done[T] | None:
        """Have a worker do a portion. Return None if the event loop must do it.

        That is also so while a scan has the worker, because a scan may take long.
        """
        if clients is not None:  # Clients that have left before the wait must not slow the portion.
            clients.look(asyncio.get_running_loop().time())

        async def attempt() -> Done[T] | None:
            worker = await self._worker_for(since, job_bytes, self.read_ahead_bytes)
            paced = replace(call, core_share=_share_of(work_class, clients))
            return None if worker is None else await self._in_thread(worker.ask, paced)

        return None if self._walks else await self._in_turn(attempt, job_bytes, stays=True)

    async def _in_turn[T](
        self, attempt: Callable[[], Awaitable[Done[T] | None]], size_bytes: int, *, stays: bool
    ) -> Done[T] | None:
        """Run an attempt under the lock, with retries. `stays` keeps the worker for a while."""
        if not self.has_worker(size_bytes):
            return None
        async with self._turn:
            while self.has_worker(size_bytes):
                done = None
                if self._idle is not None:
                    self._idle.cancel()
                try:
                    done = await attempt()
                except (WorkerFailed, StorageFailed, OSError) as error:
                    self._note_failure(error)
                else:
                    self._failures = self._failures if done is None else 0
                    return done
                finally:
                    if done is not None and stays:
                        loop = asyncio.get_running_loop()
                        self._idle = loop.call_later(self.idle_seconds, self._end_worker)
                    else:
                        await self._be_without_worker()
        return None

    def _note_failure(self, error: Exception) -> None:
        logger.info("a worker process has not done its job: %s", error)
        self._failures += 1
        if self._failures >= ATTEMPTS:
            logger.warning("the event loop does the worker's jobs for %d s", PAUSE_SECONDS)
            self._failures = 0
            until = asyncio.get_running_loop().time() + PAUSE_SECONDS
            self._paused_until = max(self._paused_until, until)

    async def _worker_for(
        self, since: int | None, size_bytes: int, read_ahead_bytes: int
    ) -> _Worker | None:
        """Return a worker with a view newer than the mark `since`, or None if none should start.

        If `since` is None, the worker needs no view.
        """
        if (worker := self._worker) is not None:
            age = asyncio.get_running_loop().time() - worker.started_at
            # It must not go on reading with a key that the node no longer has.
            is_stale = worker.view and (
                age >= self.view_seconds_max or worker.decrypting != self._decrypting()
            )
            if not is_stale and (since is None or worker.view > since):
                return worker
            await self._be_without_worker()
        if since is not None:
            return await self._worker_with_view(size_bytes, read_ahead_bytes)
        if self.bytes_below_limit() < WORKER_BYTES:
            return None
        worker = self._start()
        await self._in_thread(worker.tell, Order(os.getpid(), None, self._scratch))
        return worker

    async def _worker_with_view(self, size_bytes: int, read_ahead_bytes: int) -> _Worker | None:
        database = self._database
        log_bytes = sum((await self._in_thread(log_sizes, database.path)).values())
        if log_bytes > LOG_BYTES_PER_BYTE_MAX * size_bytes:
            return None
        # At its limit Kubernetes kills a whole container. Twice, since the node may grow meanwhile.
        if self.bytes_below_limit() < WORKER_BYTES + 2 * min(log_bytes, self._write_buffers_bytes):
            return None
        self._views += 1  # Count it first: the wait covers only the writes made before it.
        if self.written is not None:
            await self.written()
        async with database.pace.lock:  # Housekeeping would change the files under the view.
            files_before, worker = database.table_files().keys(), self._start()
            order = Order(os.getpid(), database.path, self._scratch, read_ahead_bytes)
            opened: Opened = await self._in_thread(worker.ask, order)
            if opened.table_files not in (files_before, database.table_files().keys()):
                raise WorkerFailed("its view has other table files than the database")
        worker.view, worker.decrypting = self._views, self._decrypting()
        await self._in_thread(worker.tell, Keys(worker.decrypting))
        return worker

    def _start(self) -> _Worker:
        now = asyncio.get_running_loop().time()
        self._worker = _Worker(self.command, self.silence_seconds, now)
        return self._worker

    def _end_worker(self) -> None:
        worker, self._worker = self._worker, None
        if worker is not None:
            worker.process.kill()  # So the thread no longer waits for its answer.
            self._thread.submit(worker.clear, self._scratch)

    async def _be_without_worker(self) -> None:
        """Return when the process is gone, with its memory."""
        if self._worker is not None:
            self._end_worker()
            await self._in_thread(int)

    async def _in_thread[T](self, function: Callable[..., T], *arguments: object) -> T:
        return await asyncio.get_running_loop().run_in_executor(self._thread, function, *arguments)


def _share_of(work_class: WorkClass, clients: Clients | None) -> float | None:
    if clients is None:
        return WORKER_SHARE
    clients.look(asyncio.get_running_loop().time())
    is_scarce = running_scheduler().is_scarce_for(clients)
    return worker_share(work_class, beside_clients=clients.are_served, is_scarce=is_scarce)
