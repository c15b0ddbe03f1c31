"""Records why archive work fails, for status, log and metrics. All of that work is retried."""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import NoReturn, TypedDict

from stator_core.errors import DynamoDBError
from stator_core.exposition import Family, by
from stator_core.features.backups.archive.timelines import NotRestorable
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.object_store.bucket import (
    AccessRefused,
    NoSuchBucket,
    ObjectDamaged,
    StoreFailed,
)
from stator_node.interfaces import StorageFailed

logger = logging.getLogger(__name__)

# These concern the whole store, and not one of its objects.
OUTAGES = frozenset(each.reason for each in (StoreFailed, AccessRefused, NoSuchBucket))


class Problem(TypedDict):
    reason: str
    message: str


@dataclass(slots=True)
class Attempt:
    """One try of some work. If it `was_idle`, its success does not show that the store answers."""

    was_idle: bool = False


class Problems:
    """Of one process. `present` is by the work that failed last time.

    `outage` is set whenever the store cannot be used at all. Whoever probes the store clears it.
    """

    def __init__(self) -> None:
        self.present: dict[str, Problem] = {}
        self.outage = asyncio.Event()
        self._logged: dict[str, str] = {}  # by work, the reason for which the log says it waits
        self._counts = Counter({StoreFailed.reason: 0})

    @contextmanager
    def noted(self, work: str) -> Iterator[Attempt]:
        """One try. No error leaves it."""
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


class NoArchive:
    """The `Objects` of a process that has none. Its tables may still have timelines from before."""

    async def _refuse(self, *_: object, **_named: object) -> NoReturn:
        raise StoreFailed("no archive is set up: name one, or switch point-in-time recovery off")

    get = put = create = listed = page = delete = _refuse
