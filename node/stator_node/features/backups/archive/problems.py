"""Records why archive work fails, for status, log and metrics. All of that work is retried."""

from __future__ import annotations

import logging
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NoReturn, TypedDict

from stator_core.errors import DynamoDBError
from stator_core.exposition import Family, by
from stator_core.features.backups.archive.timelines import NotRestorable
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.object_store.bucket import ObjectDamaged, StoreFailed
from stator_node.interfaces import StorageFailed

logger = logging.getLogger(__name__)


class Problem(TypedDict):
    reason: str
    message: str


class Problems:
    """Of one process. `present` is by the work that failed last time."""

    def __init__(self) -> None:
        self.present: dict[str, Problem] = {}
        self._counts = Counter({StoreFailed.reason: 0})

    @contextmanager
    def noted(self, work: str) -> Iterator[None]:
        """One try. No error leaves it."""
        try:
            yield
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
            if self.present.pop(work, None):
                logger.info("%s goes on", work)

    def family(self) -> Family:
        said = "tries of work on the archive that failed"
        return Family("stator_archive_failures_total", "counter", said, by("reason", self._counts))

    def _note(self, work: str, reason: str, error: Exception) -> None:
        if work not in self.present or self.present[work]["reason"] != reason:
            logger.warning("%s waits: %s", work, error)
        self.present[work] = Problem(reason=reason, message=str(error))
        self._counts[reason] += 1


class NoArchive:
    """The `Objects` of a process that has none. Its tables may still have timelines from before."""

    async def _refuse(self, *_: object, **_named: object) -> NoReturn:
        raise StoreFailed("no archive is set up: name one, or switch point-in-time recovery off")

    get = put = create = listed = page = delete = _refuse
