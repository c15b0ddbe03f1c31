"""Says whether the archive works: what has failed, and what has not answered yet.

The lack of a problem proves nothing until the object store and the storage nodes have been heard.
So this also probes the store, before any table needs it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from stator_core.errors import ServiceUnavailable
from stator_core.problems import Cause, PartProblem
from stator_node import machine
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.management.timeline_maintenance import (
    RETRY_SECONDS,
    TimelineContext,
)
from stator_node.features.backups.archive.probes import PROBES, try_each_request
from stator_node.features.backups.archive.problems import Problem
from stator_node.pending import wait_until_set

PROBE_SECONDS = 300.0
PROBE_BESIDE_CLAIMS_SECONDS = 3600.0  # Claims already test the store every minute.
NOT_PROBED = "the object store has not answered the supervisor yet"
NOT_REPORTED = "the storage nodes have not reported on the archive yet"


class ArchiveHealth:
    """The archive manager notes here what its rounds have learned from the partitions."""

    def __init__(self, shared: TimelineContext, *, probes: bool) -> None:
        self._shared = shared
        self.probes = probes  # whether `probe` runs
        self.reported_problem: Problem | None = None
        self.pool_problems: Callable[[], list[PartProblem]] = list  # those of all processes
        self._has_probed = False
        self.has_reports = False  # whether some round had reports on all fed timelines

    def trouble(self) -> Problem | None:
        failed = next(iter(self._shared.problems.present.values()), self.reported_problem)
        return failed or self._silent_store()

    def _silent_store(self) -> Problem | None:
        """Return a problem if some process cannot use the store, though no work has failed yet."""
        found = [it for it in self.pool_problems() if it.cause == Cause.OBJECT_STORE_FAILING.value]
        if not found:
            return None
        more = f" and {len(found) - 1} more" if found[1:] else ""
        message = f"at {found[0].where}{more}, {found[0].detail}"
        return Problem(reason=StoreFailed.reason, message=message)

    def awaited_evidence(self) -> str | None:
        """Return what must still answer before the lack of a problem means that all is well.

        A store whose packets are dropped causes no problem until a request has timed out.
        """
        if self.probes and (not self._has_probed or self._shared.problems.outage.is_set()):
            return NOT_PROBED
        try:
            self._shared.partitions.check_able()
        except ServiceUnavailable as unable:
            return unable.message
        is_fed = any(each.archive_timeline for each in self._shared.catalog.tables.values())
        return NOT_REPORTED if is_fed and not self.has_reports else None

    async def probe(self) -> None:
        """Try each kind of request on the store now and then, and soon after an outage."""
        archive, problems, work = self._shared.archive, self._shared.problems, "trying the archive"
        name = PROBES + machine.new_uuid().hex
        while True:
            with problems.noted(work):
                await try_each_request(archive, name)
                self._has_probed = True
                problems.outage.clear()
            seconds = (
                PROBE_BESIDE_CLAIMS_SECONDS if self._shared.record.timelines else PROBE_SECONDS
            )
            await asyncio.sleep(RETRY_SECONDS)
            if work not in problems.present:
                await wait_until_set(problems.outage, seconds - RETRY_SECONDS)
