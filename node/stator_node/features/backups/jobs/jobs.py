"""Durable background jobs that survive a restart: restores, exports, imports, rehearsals.

    job/KIND/NAME                a `Job` as JSON, version 1, in the item format, beside the catalog
    job-part/KIND/NAME 00 PART   JSON likewise: what is too much for its facts, until it ends

Invariant: a job that has not ended is run again from its last saved `facts` after a restart. So
each step of its work must be safe to do twice. No job waits without an end: see `end_overdue`.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from typing import Any, Generic, NamedTuple, TypeGuard, TypeVar

import orjson

from stator_core.errors import (
    InternalServerError,
    ProvisionedThroughputExceededException,
    ServiceUnavailable,
    ThrottlingException,
)
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import successor
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.interfaces import Clock, ItemStore, StorageFailed
from stator_node.pending import doubling_pauses

logger = logging.getLogger(__name__)

F_co = TypeVar("F_co", covariant=True)
VERSION = 1
PARTS_AT_ONCE = 1_000  # So many parts are deleted in one write.
PARTS = b"job-part/"
KEPT_SECONDS = 90 * 86_400  # as far back as DynamoDB lists exports and imports
PAUSE_SECONDS_MIN = 0.1
PAUSE_SECONDS_MAX = 5.0
WAIT_SECONDS_MAX = 3_600
ARCHIVE_WAIT_SECONDS_MAX = 86_400  # The first copy of a large table takes hours.
# These values of `waits_for` mean that the job waits without any fault.
FOR_TURN = "other jobs come first"
FOR_ARCHIVE = "the archive does not have all of that moment yet"
# These are values of `failure`.
CANCELLED = "it was cancelled"
OVERDUE = "it has waited too long"
# Errors that may pass by themselves, so the work is tried again.
PASSING = (
    StoreFailed,
    StorageFailed,
    OSError,
    InternalServerError,
    ServiceUnavailable,
    ThrottlingException,
    ProvisionedThroughputExceededException,
)


@dataclass(slots=True)
class Job(Generic[F_co]):  # noqa: UP046  # Only a TypeVar can declare it covariant.
    """A job's record. Times are epoch seconds, and `waits_for` says why it is held up."""

    kind: str
    name: str
    facts: F_co
    started: float
    ended: float | None = None
    failure: str | None = None
    waits_for: str | None = None


AnyJob = Job[Any]


class Kind[F](NamedTuple):
    """A kind of job: the name that its records have, and the type of their facts."""

    name: str

    def includes(self, job: AnyJob) -> TypeGuard[Job[F]]:
        return job.kind == self.name


async def with_retries[T](job: AnyJob, step: Callable[[], Awaitable[T]]) -> T:
    """Repeat a step while it raises one of `PASSING`, with that error in `job.waits_for`."""
    pauses = doubling_pauses(PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX)
    while True:
        try:
            result = await step()
        except PASSING as error:
            if job.waits_for != str(error):
                logger.warning("%s %r waits: %s", job.kind, job.name, error)
            job.waits_for = str(error)
            await asyncio.sleep(next(pauses))
        else:
            job.waits_for = None
            return result


@asynccontextmanager
async def in_turn(job: AnyJob, turns: asyncio.Semaphore) -> AsyncIterator[None]:
    obstacle = job.waits_for
    job.waits_for = obstacle or FOR_TURN
    async with turns:
        job.waits_for = obstacle
        yield


class Jobs:
    def __init__(
        self, store: ItemStore, clock: Clock, storage_failed: Callable[[StorageFailed], None]
    ) -> None:
        self._store = store
        self._clock = clock
        self._storage_failed = storage_failed
        self._works: dict[str, Callable[[AnyJob], Awaitable[None]]] = {}
        self._tasks: dict[asyncio.Task[None], AnyJob] = {}
        self._jobs: dict[tuple[str, str], AnyJob] = {}
        self._interrupted: list[AnyJob] = []
        self._may_have_old_parts = True
        # These hold, by the key of a running job, a hash of the facts that it last saved, and the
        # share of its allowed time that it has waited since.
        self._saved: dict[bytes, int] = {}
        self._waited: dict[bytes, float] = {}
        self._seen_waiting: dict[bytes, float] = {}  # when each job was last seen waiting
        for key, stored in store.cursor("meta", b"job/", b"job0"):
            try:
                job = _read(key, stored)
            except (item_format.Damaged, ValueError) as error:
                logger.error("the record %r is passed over: %s", key, error)
                continue
            self._jobs[job.kind, job.name] = job
            if job.ended is None:
                self._interrupted.append(job)

    def register[F](self, kind: Kind[F], work: Callable[[Job[F]], Awaitable[None]]) -> None:
        """Set the work of a kind. Its job ends when the work returns, which may have set `failure`.

        Work that raises one of PASSING is begun again. Any other exception fails the job.

        """
        self._works[kind.name] = work

    def get[F](self, kind: Kind[F], name: str) -> Job[F] | None:
        return self._jobs.get((kind.name, name))

    def of[F](self, kind: Kind[F]) -> list[Job[F]]:
        """Return the jobs of a kind, the oldest first, including those that have ended."""
        return sorted(filter(kind.includes, self._jobs.values()), key=lambda job: job.started)

    def any(self) -> bool:
        return bool(self._jobs)

    def running(self) -> list[AnyJob]:
        return [job for job in self._jobs.values() if job.ended is None]

    def running_of[F](self, kind: Kind[F]) -> list[Job[F]]:
        return [job for job in self.running() if kind.includes(job)]

    def start[F](self, kind: Kind[F], name: str, facts: F) -> Job[F]:
        """Save a new job.

        Its work begins in a later iteration of the loop. Raises StorageFailed.
        """
        job = Job(kind.name, name, facts, round(self._clock.now(), 3))
        self.save(job)
        self._jobs[kind.name, name] = job
        self._begin(job)
        return job

    def save(self, job: AnyJob) -> None:
        """Store a job durably. Raises StorageFailed."""
        payload = orjson.dumps({"version": VERSION, "job": job})
        stored = item_format.encode_record(_key(job), payload)
        self._write([(_key(job), stored)], sync=True)
        key, facts = _key(job), hash(orjson.dumps(job.facts))
        if self._saved.pop(key, None) != facts or job.ended is not None:
            self._waited.pop(key, None)
        if job.ended is None:
            self._saved[key] = facts

    def save_part(self, job: AnyJob, name: str, part: object) -> None:
        """Store a part of a job. It is durable after the next `save`. Raises StorageFailed."""
        key, payload = _parts_of(job) + name.encode(), orjson.dumps(part)
        self._write([(key, item_format.encode_record(key, payload))], sync=False)

    def part(self, job: AnyJob, name: str) -> Any:
        """Return a part that `save_part` has stored. Raises StorageFailed and Damaged."""
        key = _parts_of(job) + name.encode()
        return orjson.loads(item_format.payload_of(key, self._store.get_from("meta", key) or b""))

    async def end_overdue(self) -> None:
        """Fail the jobs that have waited too long since they last saved something new.

        To be called every few seconds. A restart begins the count again. Raises StorageFailed.
        """
        now, seen = self._clock.now(), self._seen_waiting
        waiting = [j for j in self.running() if j.waits_for not in (None, FOR_TURN)]
        self._seen_waiting = {_key(job): now for job in waiting}
        for job in waiting:
            key, seconds = _key(job), max(0.0, now - seen.get(_key(job), now))
            is_slow = job.waits_for == FOR_ARCHIVE
            share = seconds / (ARCHIVE_WAIT_SECONDS_MAX if is_slow else WAIT_SECONDS_MAX)
            self._waited[key] = self._waited.get(key, 0.0) + share
            if self._waited[key] >= 1 and job.failure is None:
                logger.error("%s %r has failed: %s: %s", job.kind, job.name, OVERDUE, job.waits_for)
                self.fail(job, f"{OVERDUE}: {job.waits_for}")

    def forget_old(self) -> None:
        """Delete the records of old jobs, and the parts of ended ones. Raises StorageFailed."""
        for job in list(self._jobs.values()):
            if job.ended is not None and self._clock.now() - job.ended > KEPT_SECONDS:
                self._write([(_key(job), None)], sync=False)
                del self._jobs[job.kind, job.name]
        if self._may_have_old_parts:
            needed = tuple(map(_parts_of, self.running()))
            parts = self._store.cursor("meta", PARTS, successor(PARTS))
            old = [key for key, _ in parts if not key.startswith(needed)]
            for at in range(0, len(old), PARTS_AT_ONCE):
                self._write([(key, None) for key in old[at : at + PARTS_AT_ONCE]], sync=False)
            self._may_have_old_parts = False

    def resume(self) -> None:
        """Begin the interrupted jobs. Those that need an archive wait for a start with one."""
        while self._interrupted:
            if (job := self._interrupted.pop()).kind in self._works:
                self._begin(job)

    def stop(self) -> None:
        for task in self._tasks:
            task.cancel()

    def fail(self, job: AnyJob, why: str) -> None:
        """Fail a job, and restart its work so that it clears up. Raises StorageFailed."""
        self.save(replace(job, failure=why))
        job.failure, job.waits_for = why, None
        for task in [task for task, its in self._tasks.items() if its is job]:
            task.cancel()
            self._begin(job)

    def cancel(self, job: AnyJob) -> None:
        """Fail a job as cancelled, unless it has failed already. Raises StorageFailed."""
        if job.failure is None:
            self.fail(job, CANCELLED)

    def _begin(self, job: AnyJob) -> None:
        task = asyncio.get_running_loop().create_task(self._run(job))
        self._tasks[task] = job
        task.add_done_callback(self._tasks.pop)

    async def _run(self, job: AnyJob) -> None:
        try:
            await with_retries(job, lambda: self._works[job.kind](job))
        except Exception as error:
            logger.exception("%s %r has failed", job.kind, job.name)
            job.failure = str(error) or repr(error)

        async def end() -> None:
            job.ended, job.waits_for = round(self._clock.now(), 3), None
            try:
                self.save(job)
            except StorageFailed:
                job.ended = None
                raise

        await with_retries(job, end)
        self._may_have_old_parts = True

    def _write(self, records: list[tuple[bytes, bytes | None]], *, sync: bool) -> None:
        try:
            self._store.write([("meta", key, stored) for key, stored in records], sync=sync)
        except StorageFailed as error:
            self._storage_failed(error)
            raise


def _key(job: AnyJob) -> bytes:
    return f"job/{job.kind}/{job.name}".encode()


def _parts_of(job: AnyJob) -> bytes:
    return PARTS + f"{job.kind}/{job.name}\0".encode()


def _read(key: bytes, stored: bytes) -> AnyJob:
    record = orjson.loads(item_format.payload_of(key, stored))
    if record["version"] != VERSION:
        raise ValueError(f"it has version {record['version']}, this code reads {VERSION}")
    return Job(**record["job"])
