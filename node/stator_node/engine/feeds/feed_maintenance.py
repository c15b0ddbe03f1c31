"""Rolls the shards and trims the feeds of the partitions that this pod leads.

It asks `stator_core.engine.partitions.feed_retention` what is due, and proposes ROLL
and TRIM entries. They go through the log, so all replicas agree on the shards. Invariant: an entry
is proposed again only when the one before it is applied, or lost with its term.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from functools import partial

from stator_core.engine.partitions import changes as partition_changes
from stator_core.engine.partitions import feed_retention
from stator_core.engine.partitions.state import EXPIRIES, PartitionState
from stator_core.engine.scheduling import WorkClass
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.refusals import Refusal
from stator_node import maintenance, periodic
from stator_node.engine.feeds.feed_reading import first_stamp, last_stamp
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.interfaces import Clock, ItemStore, StorageFailed
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

LOOK_SECONDS = 1.0
ALL_SECONDS = 15.0  # between two looks at a partition whose state stays the same
# A trim costs every replica more than a write does. So on a pod with many replicas, a feed that has
# no stream and has hardly grown is trimmed only this often.
MANY_REPLICAS, SMALL_FEED_BYTES, SMALL_FEED_SECONDS = 32, 32 << 10, 600.0


class FeedMaintenance:
    """Rolls and trims all feeds of one pod."""

    def __init__(
        self, partitions: Mapping[int, HostedReplica], clock: Clock, trim_clock: Clock | None = None
    ) -> None:
        self._partitions = partitions
        self._clock = clock
        self._trim_clock = trim_clock or clock
        self._proposed: dict[int, tuple[int, int]] = {}  # by partition: term, index
        self._empty_at: dict[int, int] = {}  # by partition: the applied index when found empty
        # By partition: the time and the applied bytes at the last trim, or else at the first look.
        self._trimmed: dict[int, tuple[float, int]] = {}

    async def run(self) -> None:
        """Check the led partitions whose state is new, and at times all, until cancelled."""
        seen: dict[int, PartitionState | None] = {}
        all_at = self._clock.now()
        while True:
            await maintenance.sleep(periodic.seconds_to_tick(LOOK_SECONDS))
            if abs(self._clock.now() - all_at) >= ALL_SECONDS:  # or the clock was moved
                seen, all_at = {}, self._clock.now()
            before, seen = seen, {key: it.state for key, it in self._partitions.items()}
            for partition_id, state in seen.items():
                if state is before.get(partition_id) or state is None or state.is_of_index:
                    continue
                if (hosted := self._partitions.get(partition_id)) is None or self._can_wait(hosted):
                    continue
                await running_scheduler().give_way(WorkClass.HOUSEKEEPING)
                if (hosted := self._partitions.get(partition_id)) is None:
                    continue
                try:
                    self.look(hosted)
                except (Refusal, StorageFailed) as error:
                    logger.warning("partition %d keeps its feed: %s", hosted.partition_id, error)

    def _can_wait(self, hosted: HostedReplica) -> bool:
        if hosted.state is None or not hosted.raft.leads:
            return True
        if hosted.state.shards or len(self._partitions) <= MANY_REPLICAS:
            return False
        now = self._clock.now()
        at, size = self._trimmed.setdefault(hosted.partition_id, (now, 0))
        is_small = 0 <= hosted.applying.sizes.total - size < SMALL_FEED_BYTES
        return is_small and 0 <= now - at < SMALL_FEED_SECONDS

    def forget(self, partition_id: int) -> None:
        self._trimmed.pop(partition_id, None)
        self._proposed.pop(partition_id, None)
        self._empty_at.pop(partition_id, None)

    def look(self, hosted: HostedReplica) -> None:
        """Propose what is due for one partition. Raises Refusal, StorageFailed."""
        state = hosted.state
        if state is None or state.is_of_index or not hosted.may_propose:
            return
        term, index = self._proposed.get(hosted.partition_id, (0, 0))
        if term == hosted.raft.term and hosted.log.applied < index:
            return  # The state does not show yet what has been proposed.
        now = int(self._clock.now() * 1000)
        if feed_retention.is_roll_due(state.shards, now):
            self._propose(hosted, EntryKind.ROLL, b"{}")
            maintenance.count("shard_roll")
        until = feed_retention.trimmable_until(state, int(self._trim_clock.now() * 1000))
        oldest = partial(self._oldest, hosted)
        if feed_retention.is_trim_due(state.shards, state.trimmed, until, oldest):
            self._propose(hosted, EntryKind.TRIM, partition_changes.trim_body(until))
            maintenance.count("feed_trim")
            if hosted.partition_id in self._trimmed:
                self._trimmed[hosted.partition_id] = now / 1000, hosted.applying.sizes.total

    def _oldest(self, hosted: HostedReplica) -> int | None:
        """Return the oldest record's timestamp. An empty feed is read again only after an apply."""
        applied = hosted.log.applied
        if self._empty_at.get(hosted.partition_id) == applied:
            return None
        if (found := oldest_change(hosted)) is None:
            self._empty_at[hosted.partition_id] = applied
        return found

    def _propose(self, hosted: HostedReplica, kind: EntryKind, body: bytes) -> None:
        index = hosted.propose_change(kind, body)
        self._proposed[hosted.partition_id] = hosted.raft.term, index


def oldest_change(hosted: HostedReplica) -> int | None:
    """Return the timestamp of a feed's oldest record, or None if it is empty."""
    assert hosted.state is not None
    return first_stamp(hosted.commit.store, hosted.partition_id, hosted.state.trimmed - 1)


def has_delivered(store: ItemStore, state: PartitionState) -> bool:
    """Return whether all changes of a partition have reached all of its feed consumers."""
    return last_undelivered(store, state) is None


def last_undelivered(store: ItemStore, state: PartitionState, until: int = 2**64) -> int | None:
    """Return the last timestamp before `until` that some consumer's cursor has not reached."""
    followed = [each.delivered for each in state.cursors if each.name != EXPIRIES]
    if not followed:
        return None
    return last_stamp(store, state.descriptor.partition_id, min(followed), until)
