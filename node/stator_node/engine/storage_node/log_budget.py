"""Bounds the Raft logs of a whole pod, on disk and in memory, and deletes old entries.

`replicas/applying.py` bounds each log alone, but a pod may have thousands. Where their sum exceeds
a budget, the largest logs are cut to an equal share. The sums are checked whenever the pod has
applied a part of the budget, so a pod without writes does no work for them.

Entries from before a restart count as empty, since measuring them would read every log. So a log
can have twice its size for 15 minutes. No log is compacted by an entry, which would wake its group.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterable
from typing import Final

from stator_core.engine.partitions.log_sizes import AGE_PERIODS, fair_share
from stator_core.engine.scheduling import WorkClass
from stator_node import maintenance
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.scheduler import running_scheduler

CHECKS_PER_BUDGET: Final = 16


class LogBudget:
    """The pod runs `bound_sizes` and `delete_old_entries` in the background."""

    def __init__(self, host: ReplicaHost) -> None:
        self._host = host
        self._grown_bytes = 0  # since the last check
        self._is_due = asyncio.Event()
        host.on_log_grown = self._note_growth

    def _note_growth(self, size: int) -> None:
        self._grown_bytes += size
        if self._grown_bytes * CHECKS_PER_BUDGET >= self._host.settings.pod_log_bytes_max:
            self._is_due.set()

    async def bound_sizes(self) -> None:
        while True:
            await self._is_due.wait()
            self._is_due.clear()
            self._grown_bytes = 0
            self._bound_memory()
            await self._bound_backlogs()
            await self._bound_disk()

    def _bound_memory(self) -> None:
        """Drop applied entries from memory. A peer that lacks them is served from the disk."""
        logs = [hosted.raft.state.log for hosted in self._running()]
        share = fair_share((log.tail_bytes for log in logs), self._host.settings.pod_tail_bytes_max)
        for log in logs:
            if log.tail_bytes > share:
                log.trim(0, share)

    async def _bound_backlogs(self) -> None:
        """Stop keeping entries for a peer that answers, but lacks more than a snapshot holds."""
        host = self._host
        backlogs = {
            hosted: hosted.applying.sizes.bytes_after(hosted.raft.compaction_limit())
            for hosted in self._running()
            if hosted.raft.leads
        }
        share = fair_share(backlogs.values(), host.settings.pod_log_bytes_max)
        async for hosted in self._paced(it for it, size in backlogs.items() if size > share):
            allowed = max(share, host.snapshot_resources.size_of(hosted))
            host.guard(hosted, hosted.applying.compact_to, hosted.applying.sizes.cut_for(allowed))

    async def _bound_disk(self) -> None:
        sizes = {hosted: hosted.applying.sizes.bytes_after(0) for hosted in self._running()}
        share = fair_share(sizes.values(), self._host.settings.pod_log_bytes_max)
        async for hosted in self._paced(it for it, size in sizes.items() if size > share):
            to = min(hosted.applying.sizes.cut_for(share), hosted.raft.compaction_limit())
            self._host.guard(hosted, hosted.applying.compact_to, to)

    async def delete_old_entries(self) -> None:
        """Delete entries older than `log_age_max`, unless a replica may still lack them."""
        while True:
            await maintenance.sleep(self._host.settings.log_age_max / 1000 / AGE_PERIODS)
            await self._end_period()

    async def _end_period(self) -> None:
        # One old entry stays, or a restart would look for the log's end among deleted entries.
        old = {it: it.applying.sizes.end_period(it.log.applied) - 1 for it in self._running()}
        async for hosted in self._paced(it for it in old if old[it] >= it.log.first_index()):
            if self._reaches_all_replicas(hosted):
                to = min(old[hosted], hosted.raft.applied_and_replicated())
                self._host.guard(hosted, hosted.applying.compact_to, to)

    def _reaches_all_replicas(self, hosted: HostedReplica) -> bool:
        """A follower does not know what an absent replica lacks, and may come to lead it."""
        assert hosted.state is not None
        nodes = {member.node_id for member in hosted.state.descriptor.replicas}
        return all(map(self._host.links.is_up, nodes - {self._host.node_id}))

    def _running(self) -> list[HostedReplica]:
        return list(filter(_is_running, self._host.partitions.values()))

    async def _paced(self, replicas: Iterable[HostedReplica]) -> AsyncIterator[HostedReplica]:
        for hosted in replicas:
            await running_scheduler().give_way(WorkClass.REPAIR)
            if _is_running(hosted):
                yield hosted


def _is_running(hosted: HostedReplica) -> bool:
    is_paused = hosted.rebuilding or hosted.stopped or hosted.has_ended
    return hosted.state is not None and not is_paused
