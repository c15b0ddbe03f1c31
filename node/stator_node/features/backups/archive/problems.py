"""Records why archive work fails, for status, log and metrics. All of that work is retried.

A store that takes connections and never answers fails no work for minutes. So `WatchedObjects`
looks at the requests themselves, and tells the process's problems when the store cannot be used.
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import NoReturn, TypedDict

from stator_core.errors import DynamoDBError
from stator_core.exposition import Family, by
from stator_core.model.formats.object_format import NotRestorable
from stator_core.problems import Cause
from stator_node import periodic
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.object_store.bucket import (
    NO_TERMS,
    AccessRefused,
    Bucket,
    Listed,
    NoSuchBucket,
    ObjectDamaged,
    Objects,
    Page,
    Store,
    StoreFailed,
    Terms,
)
from stator_node.engine.object_store.hedging import WRITE_BYTES_PER_SECOND
from stator_node.interfaces import StorageFailed
from stator_node.problems import Problems as ProcessProblems

logger = logging.getLogger(__name__)

# These concern the whole store, and not one of its objects.
OUTAGES = frozenset(each.reason for each in (StoreFailed, AccessRefused, NoSuchBucket))
LOOK_SECONDS = 1.0
SILENT_SECONDS = 8.0  # how long a request may wait while the store answers none at all
MANY_SECONDS = 15.0  # the same for a listing or deletion, which may take many requests
FAILING_SECONDS = 5.0  # how long requests may fail without a success
FAILURE_KEPT_SECONDS = 15.0  # Failed work retries sooner, so an older failure is of ended work.


class Problem(TypedDict):
    reason: str
    message: str


@dataclass(slots=True)
class Attempt:
    """One try of some work. If it `was_idle`, its success does not show that the store answers."""

    was_idle: bool = False


class Problems:
    """One process' archive problems. `present` has one for each work whose last try failed.

    `outage` is set whenever the store cannot be used at all, and cleared by a successful probe.
    """

    def __init__(self) -> None:
        self.present: dict[str, Problem] = {}
        self.outage = asyncio.Event()
        self._logged: dict[str, str] = {}  # by work, the reason for which the log says it waits
        self._counts = Counter({StoreFailed.reason: 0})

    @contextmanager
    def noted(self, work: str) -> Iterator[Attempt]:
        """Run one try of the named work. Record and swallow its error, or clear its problem."""
        attempt = Attempt()
        try:
            yield attempt
        except (NotLeading, DynamoDBError) as error:
            logger.debug("%s waits for a partition: %r", work, error)
        except StoreFailed as error:
            self._note(work, error.reason, error)
        except NotRestorable as error:
            self._note(work, ObjectDamaged.reason, error)
        except StorageFailed as error:
            self._note(work, "DiskRefuses", error)
        except Exception as error:
            logger.exception("%s has met a bug", work)
            self._note(work, "InternalError", error)
        else:
            self.present.pop(work, None)
            if not attempt.was_idle and work in self._logged:
                del self._logged[work]
                logger.info("%s goes on", work)

    def forget(self, work: str) -> None:
        """Drop the problem of work that has ended."""
        self.present.pop(work, None)
        self._logged.pop(work, None)

    def family(self) -> Family:
        said = "tries of work on the archive that failed"
        return Family("stator_archive_failures_total", "counter", said, by("reason", self._counts))

    def _note(self, work: str, reason: str, error: Exception) -> None:
        if self._logged.get(work) != reason:
            logger.warning("%s waits: %s", work, error)
        if reason in OUTAGES:
            self.outage.set()
        self._logged[work] = reason
        self.present[work] = Problem(reason=reason, message=str(error))
        self._counts[reason] += 1


@dataclass(slots=True, eq=False)
class _Wait:
    """A request under way. `silent` counts seconds since it began or the store last answered."""

    seconds_max: float
    silent: float = 0.0


@dataclass(slots=True)
class _Failures:
    """Requests that have failed in a row. The times are seconds that `WatchedObjects` counted."""

    first: float
    last: float
    text: str


class WatchedObjects:
    """Wraps the archive's `Objects` to set and clear OBJECT_STORE_FAILING. It cancels nothing.

    Time is counted in timer ticks, so a process that was stopped or starved does not blame the
    store.
    """

    def __init__(self, objects: Objects, problems: ProcessProblems) -> None:
        self._objects = objects
        self._problems = problems
        self._waits: set[_Wait] = set()
        self._failures: dict[str, _Failures] = {}  # of reads and of writes
        self._seconds = 0.0
        self._is_looking = self._has_told = False

    @property
    def unwatched(self) -> Objects:
        return self._objects

    async def get(self, name: str) -> bytes:
        return await self._watched("reads", self._objects.get(name))

    async def listed(self, prefix: str) -> list[Listed]:
        return await self._watched("reads", self._objects.listed(prefix), MANY_SECONDS)

    async def page(self, folder: str, after: str) -> Page:
        return await self._watched("reads", self._objects.page(folder, after))

    async def put(self, name: str, content: bytes) -> None:
        await self._watched("writes", self._objects.put(name, content), _seconds_for(content))

    async def create(self, name: str, content: bytes) -> bool:
        creating = self._objects.create(name, content)
        return await self._watched("writes", creating, _seconds_for(content))

    async def delete(self, names: Sequence[str]) -> None:
        if names:  # Else nothing is asked, and a success would prove nothing.
            await self._watched("writes", self._objects.delete(names), MANY_SECONDS)

    async def _watched[T](
        self, kind: str, request: Awaitable[T], seconds: float = SILENT_SECONDS
    ) -> T:
        self._waits.add(wait := _Wait(seconds))
        self._look_soon()
        try:
            result = await request
        except StoreFailed as error:
            if error.reason in OUTAGES:
                first = self._seconds - wait.silent  # It has been failing since it began to wait.
                failures = self._failures.setdefault(kind, _Failures(first, 0.0, ""))
                failures.last, failures.text = self._seconds, str(error)
            else:
                self._answered(kind)
            raise
        else:
            self._answered(kind)
            return result
        finally:
            self._waits.remove(wait)

    def _answered(self, kind: str) -> None:
        """Note an answer. A read clears only the reads' failures: writes may still be refused."""
        for each in self._waits:
            each.silent = 0.0
        self._failures.pop(kind, None)
        self._failures.pop("reads", None)
        if self._has_told:
            self._tell()

    def _look_soon(self) -> None:
        if not self._is_looking:
            self._is_looking = True
            asyncio.get_running_loop().call_later(LOOK_SECONDS, self._look)

    @periodic.timer
    def _look(self) -> None:
        self._is_looking = False
        self._seconds += LOOK_SECONDS
        for each in self._waits:
            each.silent += LOOK_SECONDS
        oldest = self._seconds - FAILURE_KEPT_SECONDS
        self._failures = {kind: it for kind, it in self._failures.items() if it.last >= oldest}
        self._tell()
        if self._waits or self._failures:
            self._look_soon()

    def _tell(self) -> None:
        if (detail := self._detail()) is not None:
            self._problems.set(Cause.OBJECT_STORE_FAILING, detail)
        elif self._has_told:
            self._problems.clear(Cause.OBJECT_STORE_FAILING)
        self._has_told = detail is not None

    def _detail(self) -> str | None:
        if overdue := [each.silent for each in self._waits if each.silent >= each.seconds_max]:
            return (
                f"the object store has answered no request for {max(overdue):.0f} s: "
                "check the store, and the network between it and this pod"
            )
        for kind, each in self._failures.items():
            if each.last - each.first >= FAILING_SECONDS:
                return f"{kind} of the archive fail: {each.text}"
        return None


def _seconds_for(content: bytes) -> float:
    return SILENT_SECONDS + len(content) // WRITE_BYTES_PER_SECOND


class WatchedStore:
    """A `bucket.Store` that watches its archive. Errors of a client's bucket go to that client."""

    def __init__(self, store: Store, problems: ProcessProblems) -> None:
        self.archive = WatchedObjects(store.archive, problems)
        self._store = store

    def bucket(self, name: str, terms: Terms = NO_TERMS) -> Bucket:
        return self._store.bucket(name, terms)


class NoArchive:
    """Refuses every request, in a process without an archive. Its tables may have old timelines."""

    async def _refuse(self, *_: object, **_named: object) -> NoReturn:
        raise StoreFailed("no archive is set up: name one, or switch point-in-time recovery off")

    get = put = create = listed = page = delete = _refuse
