"""The supervisor's maintenance outside the planner: scrubs, and merges that have begun.

`supervisor.py` calls it in its rounds. Nothing here is recorded, because after a restart it all
follows from the nodes' reports again.
"""

from __future__ import annotations

import logging
import math

import orjson

from stator_core.engine.partitions import merge_steps
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_node import maintenance
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.replicas.scrub_comparison import (
    WHOLE,
    WITHOUT_MINUTES,
    outvoted,
    undecided_at,
)
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.interfaces import Clock

logger = logging.getLogger(__name__)

SCRUB_SECONDS = 3_600.0
# CloudWatch's minutes grow for 15 days, to many times a quiet pool's other data, and nothing but
# charts depends on the old ones.
MINUTES_SCRUB_SECONDS = 86_400.0
RECHECK_SECONDS = 2.0  # after a rebuild is ordered; by then the reports show it
GOLDEN_RATIO = 1.618_034  # its multiples' fractions lie evenly between 0 and 1
FROZEN_SECONDS_MAX = 3.0  # then the merge is given up, because clients are waiting


class Scrubs:
    """Schedules the comparison of each partition's replicas."""

    def __init__(self, view: ClusterView, actions: ClusterActions, clock: Clock) -> None:
        self._view = view
        self._actions = actions
        self._clock = clock
        self._scrub_at: dict[int, float] = {}  # by partition: when its replicas are compared next
        # By partition and replica: the index of the last scrub that rebuilt it, and the time.
        self._rebuilt: dict[tuple[int, int], tuple[int, float]] = {}
        self._undecided: dict[int, int] = {}  # by partition: the index of a scrub without a result
        self._minutes_at = -math.inf  # from when on the system partition is scrubbed whole

    async def round(self) -> None:
        """Start the scrubs that are due, and rebuild replicas that differ from their majority."""
        by_partition: dict[int, list[ReportedReplica]] = {}
        for node in self._view.fresh():
            for partition_id, each in node.replicas.items():
                by_partition.setdefault(partition_id, []).append(each)
        now = maintenance.now(self._clock)
        for partition_id, replicas in by_partition.items():
            digests = {it.replica_id: it.scrubbed for it in replicas if it.scrubbed is not None}
            different = set(outvoted(digests))
            self._log_undecided(partition_id, undecided_at(digests))
            for replica in replicas:
                if replica.replica_id in different:
                    await self._rebuild(replica, digests[replica.replica_id].index, now)
            # Spread the first scrubs out, or the pool would read all its data at once.
            first = now + SCRUB_SECONDS * (0.5 + partition_id * GOLDEN_RATIO % 1)
            if now >= (due := self._scrub_at.setdefault(partition_id, first)):
                is_rebuilding = any(replica.rebuilding for replica in replicas)
                if is_rebuilding and now < due + SCRUB_SECONDS:
                    continue  # That replica would take no digest.
                # Counting from when it was due keeps the scrubs spread out.
                self._scrub_at[partition_id] = now + SCRUB_SECONDS - (now - due) % SCRUB_SECONDS
                leaders = [replica.node_id for replica in replicas if replica.leads]
                for node_id in leaders:
                    await self._scrub(node_id, partition_id, now)
        self._forget_before(now - 2 * SCRUB_SECONDS)

    def _log_undecided(self, partition_id: int, index: int | None) -> None:
        if index is None:
            self._undecided.pop(partition_id, None)
        elif self._undecided.get(partition_id) != index:
            self._undecided[partition_id] = index
            logger.error(
                "the replicas of partition %d differ, and no majority agrees, so none can be "
                "repaired from the others: restore its table, or create its index again",
                partition_id,
            )

    async def _scrub(self, node_id: str, partition_id: int, now: float) -> None:
        is_system = partition_id == SYSTEM_PARTITION
        is_partial = is_system and now < self._minutes_at
        body = WITHOUT_MINUTES if is_partial else WHOLE
        if await self._actions.ask(node_id, partition_id, OperationCode.SCRUB, body):
            maintenance.count("scrub")
            if is_system and not is_partial:
                self._minutes_at = now + MINUTES_SCRUB_SECONDS

    def _forget_before(self, long_ago: float) -> None:
        """Forget the partitions that are gone: no scrub of another is so long overdue."""
        if gone := {each for each, due in self._scrub_at.items() if due < long_ago}:
            self._scrub_at = {each: at for each, at in self._scrub_at.items() if each not in gone}
            self._rebuilt = {key: it for key, it in self._rebuilt.items() if key[0] not in gone}

    async def _rebuild(self, replica: ReportedReplica, index: int, now: float) -> None:
        """Order one rebuild for a digest, however long the reports go on showing that digest."""
        node_id, partition_id = replica.node_id, replica.descriptor.partition_id
        key = partition_id, replica.replica_id
        last_index, last_at = self._rebuilt.get(key, (0, now - 2 * SCRUB_SECONDS))
        if index == last_index:
            return
        logger.error("partition %d on node %s differs", partition_id, node_id)
        body = orjson.dumps({"index": index})
        if await self._actions.ask(node_id, partition_id, OperationCode.REBUILD, body):
            self._rebuilt[key] = index, now
            # Check the result soon, but do not rebuild in a loop a replica that always differs.
            if now - last_at > SCRUB_SECONDS:
                self._scrub_at[partition_id] = now + RECHECK_SECONDS
                self._minutes_at = now


class Merges:
    """The merges that are under way."""

    def __init__(self, view: ClusterView, actions: ClusterActions, clock: Clock) -> None:
        self._view = view
        self._actions = actions
        self._clock = clock
        self._frozen: dict[int, float] = {}  # by partition: since when it is seen to be frozen
        self._steps: list[merge_steps.Step] = []  # of the last round

    async def round(self) -> None:
        """Send the next step for each frozen partition, towards its merge or its thaw."""
        seen = [each.merged_by for node in self._view.fresh() for each in node.replicas.values()]
        now = self._clock.monotonic()
        frozen = merge_steps.frozen_partitions(seen)
        self._frozen = {each: self._frozen.get(each, now) for each in frozen}
        too_long = {
            each for each, since in self._frozen.items() if now - since > FROZEN_SECONDS_MAX
        }
        logged, self._steps = self._steps, merge_steps.next_steps(seen, too_long)
        for step in self._steps:
            if step not in logged:
                logger.info("supervisor: %s", step)
            await self._actions.go_on(step)

    def is_frozen(self, partition_id: int) -> bool:
        """Return whether a partition waits for its neighbour to take it over."""
        return partition_id in self._frozen

    @property
    def any_frozen(self) -> bool:
        """Whether clients may be waiting for a merge."""
        return bool(self._frozen)

    @property
    def is_urgent(self) -> bool:
        """Whether a freeze is recent. An older one lacks a quorum, and haste does not help it."""
        since = self._clock.monotonic() - 2 * FROZEN_SECONDS_MAX
        return any(each > since for each in self._frozen.values())
