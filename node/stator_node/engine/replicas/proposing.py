"""Proposes a leader's log entries: groups of writes, changes of the partition, new learners.

Invariants: timestamps grow with the index. No write is proposed behind a split or a freeze that is
not applied yet, because its keys may belong to another partition by then. Nor is one proposed
behind a description that is not applied yet: it was evaluated under the old description, so it may
lack the images, index entries or version that the new one requires. Every write is therefore
evaluated under the description that precedes it in the log.
"""

from __future__ import annotations

import contextlib
from typing import Final

from stator_core.engine.partitions.changes import WRITE_BARRIERS
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats.entry_format import (
    EntryKind,
    encode_change,
    encode_with_deltas,
    encode_writes,
)
from stator_core.raft.membership import Change, ChangeKind, MembershipChange
from stator_core.raft.refusals import NotLeader, Refusal
from stator_node.engine.commit.raft_commit import stored_writes
from stator_node.engine.replicas.context import ReplicaContext, ReplicaParts
from stator_node.engine.replicas.timing.write_gaps import WriteGaps

# While this many writes to the replica's own log are not durable, further items wait and share one.
PROPOSED_MAX: Final = 2
# One item's change makes at most this many entries in a global index. An index that gets no more at
# a time is idle. Its followers, which answer most of its reads, then hear of the commit at once.
IDLE_INDEX_ENTRIES: Final = 2
# Entries at whose timestamp a shard of the table's stream may end or begin.
CUTS_THE_FEED: Final = frozenset((EntryKind.DESCRIBE, EntryKind.ROLL))


class Proposing[Hosted: ReplicaParts]:
    """The proposals of one replica."""

    def __init__(self, hosted: Hosted, replica_context: ReplicaContext[Hosted]) -> None:
        self._hosted = hosted
        self._context = replica_context
        self.term_start = 0  # index of the leader's first entry of its own term, or 0
        self.barrier = 0  # index of a split or freeze that this leader has proposed, until applied
        self.description = 0  # index of a DESCRIBE that this leader has proposed, until applied
        self.last_merge = 0  # index of the last MERGE that this leader has proposed
        self._state_all_known: PartitionState | None = None  # Raft knows all of its replicas
        self.gaps = WriteGaps(replica_context.settings)

    def lead(self) -> None:
        """Note that the replica has been elected."""
        self.term_start = self._hosted.raft.state.term_start

    def lead_no_more(self) -> None:
        """Note that the replica no longer leads. Its proposals are left to the next leader."""
        self.term_start = self.barrier = self.description = self.last_merge = 0

    def pass_barrier(self) -> None:
        """Refuse the waiting writes, which were checked before the split or freeze applied."""
        self.barrier = 0
        self._hosted.commit.refuse_all()

    def pass_description(self) -> None:
        """Refuse the waiting writes, which were evaluated under the previous description."""
        self.description = 0
        self._hosted.commit.refuse_all()

    def propose_change(self, kind: EntryKind, body: bytes) -> int:
        """Propose an entry that changes the partition itself. Raises raft.refusals.Refusal."""
        hosted = self._hosted
        if not hosted.may_propose:
            raise NotLeader(hosted.raft.leader)
        self._context.process_soon(hosted)
        if kind in CUTS_THE_FEED:
            # Writes evaluated so far have older timestamps, so they must precede the cut.
            self.propose_writes(all_of_it=True)
        index = hosted.raft.propose(
            self._context.now(), encode_change(kind, self._timestamp(), body)
        )
        if kind in WRITE_BARRIERS:
            self.barrier = index
        elif kind is EntryKind.DESCRIBE:
            self.description = index
        elif kind is EntryKind.MERGE:
            self.last_merge = index
        return index

    def propose_writes(self, *, all_of_it: bool = False) -> None:
        """Propose the collected groups, a few at a time, but none behind a barrier or description.

        The caller must see to the Ready of the last one.
        """
        hosted, context = self._hosted, self._context
        commit = hosted.commit
        while commit.has_more() and not (self.barrier or self.description):
            if hosted.writing >= PROPOSED_MAX and not all_of_it:
                return
            if not hosted.may_write:
                commit.lead_no_more(context.now(), hosted.raft.term)
                return
            if not all_of_it and commit.must_wait_for_room(hosted.raft.has_room_for):
                return
            group = commit.take()
            if group is None:
                return
            timestamp, writes = self._timestamp(), stored_writes(group)
            data = encode_with_deltas(timestamp, writes) if len(writes) > 1 else None
            data = data or encode_writes(timestamp, writes)
            try:
                index = self._propose(data, len(group.values))
            except Refusal:
                commit.refuse(group)
                continue
            commit.was_proposed(index, hosted.raft.term, group)
            if not commit.has_more():
                return
            if (ready := hosted.raft.ready()) is not None:
                hosted.handle(ready)  # This counts it in `writing`.

    def _propose(self, data: bytes, items: int) -> int:
        """Propose an entry of writes, and choose when the followers hear of its commit."""
        raft, state, now = self._hosted.raft, self._hosted.state, self._context.now()
        is_busy = self._context.is_busy
        if state is not None and state.is_of_index and items <= IDLE_INDEX_ENTRIES:
            index = raft.propose(now, data, announce=not is_busy)
            raft.announce_at_once(index)
        elif is_busy or (next_write_by := self.gaps.note_write(now)) is None:
            index = raft.propose(now, data, announce=not is_busy)
        else:
            index = raft.propose(now, data, announce=False)
            raft.announce_at(next_write_by)
        return index

    def _timestamp(self) -> int:
        """Return the next entry's timestamp.

        All earlier entries were applied or timestamped here.
        """
        timestamp = self._context.stamps.next(self._context.now_milliseconds())
        assert timestamp > self._hosted.log.newest_timestamp
        return timestamp

    def add_named_learner(self) -> None:
        """Add a replica to Raft as a learner, if the descriptor has it and Raft does not."""
        hosted = self._hosted
        if hosted.state is self._state_all_known or hosted.state is None or not hosted.may_propose:
            return
        known = hosted.configuration.members
        for member in hosted.state.descriptor.replicas:
            if member.replica_id not in known:
                change = MembershipChange((Change(ChangeKind.ADD_LEARNER, member.replica_id),))
                with contextlib.suppress(Refusal):  # Another change is under way. Retry later.
                    hosted.raft.propose_change(self._context.now(), change)
                return
        self._state_all_known = hosted.state
