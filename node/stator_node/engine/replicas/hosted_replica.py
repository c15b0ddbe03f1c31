"""One replica on this pod: drives its Raft, its log and its state machine.

`replica_host.py` gives it messages and ticks. It takes each `Ready` from Raft, and does its duties
in the order that `stator_core.raft.raft` lays down. `proposing.py` decides what enters the log,
`applying.py` applies it, and strong reads wait in `confirmed_reads.py`.

A follower applies several entries of writes together, because most of the cost is per batch. No
client waits for that: an eventual read first calls `apply_deferred`, and entries of other kinds,
such as a split, are never deferred.

A replica is `rebuilding` while its state cannot be trusted or a snapshot replaces it. Its Raft then
stops, like a stopped process. Its log and its vote are kept, or it could later elect a leader that
lacks an answered write. If the partition has no leader meanwhile, a second Raft takes part on that
log alone (`stator_core.raft.witness`). When a whole snapshot has arrived (`snapshots.py`), a new
Raft starts from the log and that state.

A replica is `stopped` when it meets an entry that this version cannot apply. It may neither skip
the entry nor answer without it, so it does nothing until the process ends. A replica whose table's
key is missing at the start is stopped too, until the key is back. So is the source of a restore.

Invariants: a snapshot's content is not served before all of it is durable. Timestamps grow with the
index across leaders, restarts, snapshots and splits, whatever the wall clocks say.
"""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Callable

from stator_core.engine.ingestion.tickets import Tickets
from stator_core.engine.partitions.state import OwnedRange, PartitionState
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.messages import (
    AppendEntries,
    InstallSnapshot,
    Message,
    Role,
    SnapshotMetadata,
)
from stator_core.raft.raft import Raft, Start
from stator_core.raft.ready import Ready
from stator_core.raft.refusals import EntriesLost, LogsDiverged, Refusal, ReplicaDamaged
from stator_core.raft.state import LONG_AGO
from stator_core.raft.witness import Witness
from stator_node.engine.cluster_client.reported_replica import Scrubbed
from stator_node.engine.commit.committed import Batch
from stator_node.engine.commit.raft_commit import RaftCommit
from stator_node.engine.replicas.applying import Applying, are_writes
from stator_node.engine.replicas.confirmed_reads import PendingReads
from stator_node.engine.replicas.context import ReplicaContext, ReplicaParts
from stator_node.engine.replicas.proposing import Proposing
from stator_node.engine.replicas.timing.arrival import Arrival
from stator_node.engine.storage.log_store import LogStore, ReplicaRecord, replica_operation
from stator_node.interfaces import Operation, StorageFailed
from stator_node.pending import Pending

logger = logging.getLogger(__name__)

SILENT_HEARTBEATS = 2  # A voter that lags another by more of them has stopped answering.


class HostedReplica(ReplicaParts):
    """A replica with its log. `record` must be what the store holds."""

    def __init__(
        self, replica_context: ReplicaContext[HostedReplica], log: LogStore, record: ReplicaRecord
    ) -> None:
        """Raises raft.refusals.ReplicaDamaged if log and state do not fit together."""
        self._context = replica_context
        self.log = log
        self.partition_id = log.partition_id
        self.replica_id = record.replica_id
        self.state = record.state
        self._nodes: dict[int, str] = {}  # by replica, as the state `_nodes_in` has them
        self._nodes_in: PartitionState | None = None
        self.configuration = record.configuration
        self.needs_snapshot = record.needs_snapshot
        self.received = record.received
        self.whole_since = 0  # the walker's mark when a snapshot's last entries were written
        self.rebuilding = record.needs_snapshot is not None  # paused, and waiting for a snapshot
        self.witness = Witness(self._start_witness)  # It gets the events while that is so.
        self.has_lost_entries = record.has_lost_entries
        self._skipped_timestamp = 0  # the newest up to the position that the witness has skipped to
        self.asks_to_pause = False  # It is damaged, and may begin to rebuild (`rebuilding.py`).
        self.commit = RaftCommit(
            replica_context.store,
            lambda: replica_context.process_soon(self),
            lambda: self._has_lease(replica_context.now()),
        )
        self.commit.of_pod = replica_context.writes_in_flight
        self.has_ended = False  # It was destroyed or merged away.
        self.raft = self._new_raft()
        log.on_loaded = self._entries_loaded
        self.current_at = LONG_AGO  # when it was last known to be current: see `peer_contact.py`
        self.scrubbed: Scrubbed | None = None  # the newest digest of what is held here
        self.stopped = False
        self.lacks_room = False  # paused, with its state intact, until its disk has room again
        self.awaited_stamp = 0  # of the last change whose delivery a freeze has waited for
        self.on_stored = {}  # by feature
        self.ingestions = 0  # of table files, under way. An entry that names one waits for it.
        self.tickets = Tickets(self.partition_id, 0)  # for such files, of its last term as leader
        self.writing = 0  # how many writes of Readies are not durable yet
        self.range_since = None  # when its range last changed, if since the start
        # A whole snapshot that waits for `_take_over_if_still`: state, index and newest timestamp.
        self._arrived: tuple[PartitionState, SnapshotMetadata, int] | None = None
        # Of a snapshot by items: transfer, sequence, and the ranges that are not replaced yet.
        self.next_chunk: tuple[str, int, list[OwnedRange]] | None = None
        self.arrival: Arrival | None = None  # of the snapshot that it gets, or got last
        self._prompt_until = log.last_index()  # Only writes follow this index, so they may wait.
        self._reading = PendingReads()
        self._proposing: Proposing[HostedReplica] = Proposing(self, replica_context)
        self.applying: Applying[HostedReplica] = Applying(self, replica_context, self._proposing)

    # State.

    @property
    def may_propose(self) -> bool:
        """Whether it leads, has applied all entries of earlier terms, and knows the time.

        A write evaluated earlier could miss what the previous leader has committed.
        """
        return (
            self.raft.leads
            and 0 < self._proposing.term_start <= self.log.applied
            and not self.rebuilding
            and (self._context.knows_time or len(self.configuration.voters) == 1)
        )

    @property
    def may_write(self) -> bool:
        """Whether writes may be evaluated here: it may propose them, and is not frozen."""
        return self.may_propose and self.state is not None and self.state.frozen_for is None

    @property
    def held_since(self) -> int | None:
        """Since when (milliseconds) a committed entry, such as a merge, has had to wait here."""
        return self.applying.committed.held_since

    @property
    def lacks_from(self) -> int:
        """The least index that a snapshot must have to replace this state."""
        return self.log.applied + bool(self.applying.committed)

    @property
    def is_closed(self) -> bool:
        """Whether it is splitting, freezing or frozen, and so refuses other changes."""
        return self._proposing.barrier > 0 or (
            self.state is not None and self.state.frozen_for is not None
        )

    @property
    def awaits_description(self) -> bool:
        """Whether this leader has proposed a table description that it has not applied yet."""
        return self._proposing.description > 0

    @property
    def has_proposed_merge(self) -> bool:
        """Whether this leader has proposed a merge that it has not applied yet."""
        return self._proposing.last_merge > self.log.applied

    def node_of(self, replica_id: int) -> str | None:
        """Return the node that holds a replica of this partition."""
        if (state := self.state) is not self._nodes_in:
            members = () if state is None else state.descriptor.replicas
            self._nodes_in, self._nodes = state, {it.replica_id: it.node_id for it in members}
        return self._nodes.get(replica_id)

    # Events.

    def step(self, message: Message) -> None:
        """Give Raft a peer's message, unless this replica is paused for a full disk."""
        if self.lacks_room:
            return
        may_defer = False
        if type(message) is AppendEntries and (entries := message.entries):
            if not are_writes(entries):
                self._prompt_until = max(self._prompt_until, entries[-1].index)
            may_defer = self._prompt_until <= self.log.applied
        try:
            if self.rebuilding:
                self.witness.step(self._context.now(), message)
            elif not self.raft.step(self._context.now(), message, may_defer=may_defer):
                return
        except Refusal as refusal:
            logger.warning("partition %d: %s", self.partition_id, refusal)
            if isinstance(refusal, LogsDiverged) and (node_id := self.node_of(message.sender)):
                self._context.on_diverged(node_id)
        self._context.process_soon(self)

    def deadline(self) -> int | None:
        """Return when `tick` should be called next, or None if it need not be."""
        of_raft, of_writes = self.raft.deadline(), self.commit.deadline
        if of_raft is None or of_writes is None:
            return of_writes if of_raft is None else of_raft
        return min(of_raft, of_writes)

    def tick(self, grace: int = 0) -> None:
        now = self._context.now()
        self.commit.tick(now)
        if not self.lacks_room and (self.witness.raft is not None or not self.rebuilding):
            if self.rebuilding:
                self.witness.tick(now)
            else:
                self.raft.tick(now, grace)
            self._context.process_soon(self)

    def _entries_loaded(self) -> None:
        raft = self.witness.raft if self.rebuilding else self.raft
        if raft is not None and not self.lacks_room:
            raft.entries_loaded(self._context.now())
            self._context.process_soon(self)

    def confirm_lead(self) -> Pending[None] | None:
        """Return None if a strong read may run now, or else a Pending that resolves when it may.

        That fails with NotLeading if this replica turns out not to lead.
        """
        now = self._context.now()
        if self._has_lease(now):
            if self.raft.lease_is_ending(now):
                self.raft.extend_lease(now)
                self._context.process_soon(self)
            return None
        waiting = self._reading.ask(self.raft, now)
        if not waiting.done:
            self._context.process_soon(self)
        return waiting if self.commit.watch is None else self.commit.watch.waits(None, waiting)

    def _has_lease(self, now: int) -> bool:
        # The lease proves only that this group has no other leader. Once a split or a freeze is
        # proposed, another partition may come to serve these keys before this replica applies it.
        return self.raft.lease_valid(now) and not self._proposing.barrier

    def note_diverted_read(self) -> None:
        """Note an eventual read that only a replica with all answered writes may serve."""
        self._proposing.gaps.note_diverted_read(self._context.now())

    def propose_change(self, kind: EntryKind, body: bytes) -> int:
        """Propose an entry of any kind but writes. Raises raft.refusals.Refusal."""
        return self._proposing.propose_change(kind, body)

    def process(self) -> None:
        """Propose what waits, then do all that Raft wants done."""
        if self.rebuilding:
            self._process_as_witness()
            return
        proposing, raft = self._proposing, self.raft
        if proposing.term_start:
            proposing.add_named_learner()
        if self.applying.committed.held_since is not None:
            self.applying.apply()
        while True:
            if self.commit.has_more():
                proposing.propose_writes()
            if (ready := raft.ready()) is None:
                return
            self.handle(ready)
            if not ready.committed:
                return  # Only applying makes more for Raft to do.
            if self.applying.has_only_writes and ready.committed[-1].index == raft.commit_index:
                return  # All that is committed waits for the end of the iteration.

    def apply_deferred(self) -> None:
        """Apply at once the committed writes that this follower has kept back."""
        if self.lacks_room:
            return
        self.raft.resume_applying()
        self.process()
        if self.applying.has_only_writes:
            self.applying.apply()

    def stored(self, batch: Batch) -> None:
        """Finish a batch of `applying.gather` that the pod has stored, and release its reads."""
        self.applying.stored(batch)
        if self._reading.confirmed:
            self._reading.answer(self.log.applied)

    # The duties of a Ready.

    def handle(self, ready: Ready) -> None:
        """Do the duties of one Ready, in the order of `stator_core.raft.raft`."""
        if ready.soft_state is not None:
            logger.debug(
                "election: partition=%d replica=%d role=%s term=%d",
                self.partition_id,
                self.replica_id,
                ready.soft_state.role.name.lower(),
                self.raft.term,
            )
            self._lead_or_follow(ready.soft_state.role)
        # These vouch for nothing that is still being written, so they need not wait for the sync.
        for message in ready.messages:
            self._context.send(self, message)
        if ready.number:
            assert ready.snapshot is None, "snapshots are taken over beside Raft, see `take_over`"
            self._persist(self.raft, ready)
        if ready.committed:
            self.applying.take(ready.committed, ready.configuration)
        for read in ready.read_states:
            self._reading.confirm(read.context, read.index)
        if self._reading.confirmed:
            self._reading.answer(self.log.applied)

    def _lead_or_follow(self, role: Role) -> None:
        if self.applying.has_only_writes:
            self.applying.apply()  # These are committed, so their writers can still get success.
        if role is Role.LEADER:
            self._proposing.lead()
        else:
            self._proposing.lead_no_more()
            self.commit.open.clear()
            self.commit.lead_no_more(self._context.now(), self.raft.term)
            self._reading.fail()
        self._context.on_changed(self)

    def _persist(self, raft: Raft, ready: Ready) -> None:
        operations = self.log.write(ready.hard_state, ready.entries)
        self.writing += 1

        def durable() -> None:
            self.writing -= 1
            self.log.written(ready.hard_state, ready.entries)
            if self.has_ended:
                return  # Its log is wiped, so it must not count as a copy of these entries.
            if raft is not (self.witness.raft if self.rebuilding else self.raft):
                self._take_over_if_still()
                return  # The Raft that made these promises is paused or replaced.
            for message in ready.messages_after_persistence:
                self._context.send(self, message)
            # Writes may have waited for this one to end (`proposing.PROPOSED_MAX`).
            if raft.persisted(self._context.now(), ready.number) or self.commit.has_more():
                self._context.process_soon(self)

        self._context.sync.append(operations, durable)

    # Taking part without a state.

    def _start_witness(self) -> Raft | None:
        """Start a Raft from the stored log, once no earlier Raft's write is under way."""
        if self.writing or self.has_lost_entries or self.state is None:
            return None
        raft = self._new_raft()
        raft.set_reluctant(False)  # A witness campaigns only if the partition depends on it.
        return raft

    def _process_as_witness(self) -> None:
        """Do the duties of one Ready. A long log is thus read over several loop iterations."""
        raft, sync = self.witness.raft, self._context.sync
        if raft is None or (ready := self.witness.ready(self._context.now())) is None:
            return
        for message in ready.messages:
            self._context.send(self, message)
        if (position := ready.snapshot) is not None:
            # A snapshot from before this position would no longer join up with the log.
            self.needs_snapshot = max(position.index, self.needs_snapshot or 0)
            self.configuration = position.configuration
            operations = self.log.install(position, self._skipped_timestamp)
            sync.append([*operations, self.record()], lambda: None)
        if ready.number:
            self._persist(raft, ready)
        if position is not None:
            sync.write_queued()  # Otherwise this record could overwrite a newer one.
        self._context.process_soon(self)

    def skip_log_to(self, leader: int, position: SnapshotMetadata, timestamp: int) -> None:
        """Have the witness continue its log from a position that its leader has applied."""
        if not self.lacks_room:
            self._skipped_timestamp = timestamp
            self.witness.skip_to(self._context.now(), leader, position)
            self._process_as_witness()

    def note_damage(self, damage: ReplicaDamaged) -> None:
        """Limit what a rebuilding replica does as a witness, because of damage to its log."""
        if self.witness.raft is not None:
            self.witness.found_damage()
        if isinstance(damage, EntriesLost) and self.rebuilding:
            logger.error(
                "partition %d: this replica has lost log entries, so it does not vote until a "
                "leader that the other replicas elect has sent it a snapshot",
                self.partition_id,
            )
            self.has_lost_entries = True
            self._context.sync.write_now([self.record()])

    # Handing over, pausing and resuming.

    def hand_over(self, is_up: Callable[[str], bool]) -> bool:
        """Offer the leadership to a voter whose node `is_up`. Return whether one was asked.

        A voter that has stopped answering, as a rebuilding one has, is passed over for another.
        """
        peers = [
            peer
            for peer in self.raft.state.incoming  # Only a leader has any.
            if peer.replica != self.replica_id
            if (node_id := self.node_of(peer.replica)) is not None and is_up(node_id)
        ]
        if not peers:
            return False
        newest = max(peer.acknowledged_send_time for peer in peers)
        since = newest - SILENT_HEARTBEATS * self._context.settings.heartbeat_interval
        successor = min(peer.replica for peer in peers if peer.acknowledged_send_time >= since)
        with contextlib.suppress(Refusal):
            self.raft.transfer_leadership(self._context.now(), successor)
        self._context.process_soon(self)
        return True

    def step_down(self) -> None:
        """Have a peer campaign at once, and follow it to learn the outcome of proposed writes."""
        if self.raft.leads:
            self.commit.expected_term = self.raft.term + 1
            self.raft.resign(self._context.now())
            self._context.process_soon(self)

    def resign(self) -> None:
        """Step down and have a peer campaign at once, because this replica will pause or end.

        Waiting requests fail at once, so that they can go to the new leader. Raft's other duties
        are skipped: afterwards it restarts from the disk, or not at all.
        """
        if self.raft.leads:
            # The damage behind this may also keep Raft from sending. That only costs time.
            with contextlib.suppress(ReplicaDamaged, StorageFailed):
                self.raft.resign(self._context.now())
                ready = self.raft.ready()
                for message in () if ready is None else ready.messages:
                    self._context.send(self, message)
        self.commit.stand_still()
        self._reading.fail()

    def end(self) -> None:
        """End a removed replica. Drop an arrived snapshot, which would overwrite its tombstone."""
        self._arrived, self.has_ended = None, True
        self.commit.stand_still()
        self._reading.fail()

    def stop(self, record: ReplicaRecord) -> None:
        """Stop, and go back to `record`, which is what the disk holds."""
        self.resign()
        self.stopped = True
        self.applying.clear()
        self.state, self.configuration = record.state, record.configuration
        self.raft = self._new_raft()  # It does not lead, and gets no events.
        self._proposing.lead_no_more()
        self._context.on_changed(self)

    def begin_rebuilding(self, until: int, coming: PartitionState | None = None) -> list[Operation]:
        """Pause until a snapshot of at least index `until` arrives.

        A replica without a state adopts `coming`, the snapshot's, so that the data received so far
        is deleted if the replica is destroyed.

        Returns the writes that must be durable before the old state is touched. Otherwise a crash
        could leave half-deleted data that passes for whole.
        """
        self.resign()
        self.applying.clear()
        self.needs_snapshot, self.rebuilding = max(until, self.needs_snapshot or 0), True
        self.state = self.state or coming
        self._arrived = self.arrival = self.received = self.next_chunk = self.scrubbed = None
        return [self.record()]

    def take_over(self, state: PartitionState, snapshot: SnapshotMetadata, timestamp: int) -> None:
        """Resume from a snapshot whose content is written. `timestamp` is its newest entry's."""
        self._arrived = state, snapshot, timestamp
        self.witness = Witness(self._start_witness)
        self._take_over_if_still()

    def _take_over_if_still(self) -> None:
        """Start the new Raft once no write of the old one is left that could land after it."""
        if self._arrived is None or self.writing:
            return
        (state, snapshot, timestamp), self._arrived = self._arrived, None
        assert self.needs_snapshot is not None
        assert snapshot.index >= self.needs_snapshot
        log = self.log
        in_log = log.first_index() - 1 <= snapshot.index <= log.last_index()
        if in_log and log.term(snapshot.index) == snapshot.term:
            # Later entries may have been acknowledged, so they must stay (thesis, 5.1).
            operations = [log.apply(snapshot.index, timestamp)]
        else:
            operations = log.install(snapshot, timestamp)
        operations += log.reach_term(snapshot.term)
        self.state, self.configuration = state, snapshot.configuration
        self.needs_snapshot, self.rebuilding, self.has_lost_entries = None, False, False
        operations.append(self.record())
        self._context.store.write(operations, sync=True)
        self.raft = self._new_raft()
        self._proposing.lead_no_more()
        self.applying.taken_over()
        self._context.on_changed(self)
        self._context.process_soon(self)

    def snapshot_message(self, receiver: int) -> InstallSnapshot | None:
        """Return the message for a replica that asks for a snapshot, or None if none can go now."""
        snapshot = self.log.snapshot()
        if not self.may_propose or snapshot is None:
            return None
        term = self.raft.term
        return InstallSnapshot(self.replica_id, receiver, term, snapshot, self._context.now())

    def record(self) -> Operation:
        """Return the write that stores this replica's state and configuration."""
        known = self.replica_id, self.state, self.configuration, self.needs_snapshot
        record = ReplicaRecord(*known, False, self.received, self.has_lost_entries)
        return replica_operation(self.partition_id, record)

    def _new_raft(self) -> Raft:
        context = self._context
        context.stamps.observe(self.log.newest_timestamp)
        self.log.configuration = lambda: self.configuration
        start = Start(self.replica_id, self.log.applied, self.configuration, context.now())
        raft = Raft(start, self.log, context.settings, context.random_below)
        raft.set_reluctant(context.is_unfit)
        return raft
