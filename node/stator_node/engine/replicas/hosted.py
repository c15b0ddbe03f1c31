"""One replica on this pod: drives its Raft, its log and its state machine.

In: messages, ticks and proposals from `host.py`. It asks Raft what to do (`Ready`) and
does it in the order that `stator_core.raft.raft` lays down: messages leave at once, what must be
durable goes into the pod's next sync, committed entries go to `applying.py`. What enters the log
is decided in `proposing.py`; strong reads wait in `reading.py`. Out: messages for peers, answers of
writes (`raft_commit.py`), confirmed reads.

A replica whose state cannot be trusted, or is being replaced by a snapshot, is `rebuilding`: its
Raft stands still and says nothing, its log stays as it is, until a whole state of some index has
arrived (`snapshots.py`); then Raft begins anew from log and state.

One that meets an entry which this version of the code cannot apply is `stopped`: it must neither
pass over the entry nor answer without it, so it does nothing more until the process ends. So is
one whose table's key is away at the start, until that is back.

Invariants: stored state and applied index move together; a rebuilding replica promises nothing;
what a snapshot brings is not shown before all of it is durable; timestamps grow with the index,
across leaders, restarts, snapshots and splits, wherever the wall clocks are set.
"""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Callable

from stator_core.engine.ingestion.tickets import Tickets
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.messages import (
    InstallSnapshot,
    Message,
    Role,
    SnapshotMetadata,
)
from stator_core.raft.raft import Raft, Start
from stator_core.raft.ready import Ready
from stator_core.raft.refusals import Refusal, ReplicaDamaged
from stator_core.raft.state import LONG_AGO
from stator_node.engine.commit.committed import Batch
from stator_node.engine.commit.raft_commit import RaftCommit
from stator_node.engine.replicas.applying import Applying
from stator_node.engine.replicas.arrival import Arrival
from stator_node.engine.replicas.context import ReplicaContext
from stator_node.engine.replicas.proposing import Proposing
from stator_node.engine.replicas.reading import PendingReads
from stator_node.engine.replicas.scrub import Scrubbed
from stator_node.engine.storage.log_store import LogStore, ReplicaRecord
from stator_node.interfaces import Operation, StorageFailed
from stator_node.pending import Pending

logger = logging.getLogger(__name__)


class HostedPartition:
    """A replica with its log. Make it with records that `LogStore` has read or just written."""

    def __init__(
        self, replica_context: ReplicaContext[HostedPartition], log: LogStore, record: ReplicaRecord
    ) -> None:
        """Raises raft.refusals.ReplicaDamaged where log and state cannot belong together."""
        self._around = replica_context
        self.log = log
        self.partition_id = log.partition_id
        self.replica_id = record.replica_id
        self.state: PartitionState | None = record.state
        self.configuration = record.configuration
        self.needs_snapshot = record.needs_snapshot
        self.received = record.received
        self.whole_since = 0  # the walker's mark when a snapshot's last entries were written
        self.rebuilding = record.needs_snapshot is not None  # stands still, and waits for a state
        self.commit = RaftCommit(
            replica_context.store,
            lambda: replica_context.process_soon(self),
            lambda: self._has_lease(replica_context.now()),
        )
        self.raft = self._new_raft()
        log.on_loaded = self._entries_loaded
        self.last_active = replica_context.now()
        self.current_at = LONG_AGO  # It was current then, and maybe later: see `peer_contact.py`.
        self.scrubbed: Scrubbed | None = None  # the newest digest of what is held here
        self.stopped = False
        self.lacks_room = False  # It stands still, as it is, until its disk has room again.
        self.bundled = 0  # The archive has its changes up to here, though its cursor is behind.
        self.on_stored: dict[str, Callable[[list[Operation]], None]] = {}  # by feature
        self.ingestions = 0  # of table files under way: the entry that names one waits for it
        self.tickets = Tickets(self.partition_id, 0)  # for such files, of its last term as leader
        self.writing = 0  # Ready writes under way
        self.range_since: int | None = (
            None  # when its range last changed, if since this process started
        )
        # What is to be taken over: state, index and newest timestamp.
        self._arrived: tuple[PartitionState, SnapshotMetadata, int] | None = None
        self.next_chunk: tuple[str, int] | None = None  # of a snapshot: transfer and sequence
        self.arrival: Arrival | None = None  # of the snapshot that it gets, or got last
        self._reading = PendingReads()
        self._proposing: Proposing[HostedPartition] = Proposing(self, replica_context)
        self.applying: Applying[HostedPartition] = Applying(self, replica_context, self._proposing)

    # Looking.

    @property
    def may_propose(self) -> bool:
        """Whether it leads, all of the past is applied, and the time of its stamps is sure."""
        return (
            self.raft.leads
            and 0 < self._proposing.term_start <= self.log.applied
            and not self.rebuilding
            and (self._around.knows_time or len(self.configuration.voters) == 1)
        )

    @property
    def may_write(self) -> bool:
        """Whether writes may be evaluated here: it may propose them, and is not frozen."""
        return self.may_propose and self.state is not None and self.state.frozen_for is None

    @property
    def held_since(self) -> int | None:
        """Since when (milliseconds) a merge waits for its right side on this pod."""
        return self.applying.committed.held_since

    @property
    def lacks_from(self) -> int:
        """The index that a state must have at least to take the place of this one."""
        return self.log.applied + bool(self.applying.committed)

    @property
    def is_closed(self) -> bool:
        """Whether it takes no change of its range, its members or its table, now or soon."""
        return self._proposing.wall > 0 or (
            self.state is not None and self.state.frozen_for is not None
        )

    def node_of(self, replica_id: int) -> str | None:
        """The node that holds a replica of this partition."""
        if self.state is None:
            return None
        member = self.state.descriptor.replica(replica_id)
        return None if member is None else member.node_id

    # Events.

    def step(self, message: Message) -> None:
        """A message of a peer has arrived."""
        if self.rebuilding or self.lacks_room:
            return
        try:
            self.raft.step(self._around.now(), message)
        except Refusal as refusal:
            logger.warning("partition %d: %s", self.partition_id, refusal)
        self._around.process_soon(self)

    def deadline(self) -> int | None:
        """When `tick` should be called, if nothing happens before; None: not at all."""
        of_raft, of_writes = self.raft.deadline(), self.commit.deadline
        if of_raft is None or of_writes is None:
            return of_writes if of_raft is None else of_raft
        return min(of_raft, of_writes)

    def tick(self) -> None:
        """Time has passed."""
        now = self._around.now()
        self.commit.tick(now)
        if not (self.rebuilding or self.lacks_room):
            self.raft.tick(now)
            self._around.process_soon(self)

    def _entries_loaded(self) -> None:
        if not (self.rebuilding or self.lacks_room):
            self.raft.entries_loaded(self._around.now())
            self._around.process_soon(self)

    def confirm_lead(self) -> Pending[None] | None:
        """None if what is applied may be read now as the latest; else resolved when it may.

        Fails with NotLeading where another replica leads.
        """
        now = self._around.now()
        if self._has_lease(now):
            if self.raft.lease_is_ending(now):
                self.raft.extend_lease(now)
                self._around.process_soon(self)
            return None
        waiting = self._reading.ask(self.raft, now)
        if not waiting.done:
            self._around.process_soon(self)
        return waiting if self.commit.watch is None else self.commit.watch.waits(None, waiting)

    def _has_lease(self, now: int) -> bool:
        # While a split or a freeze is under way, peers may have applied it before this replica, and
        # another partition may serve: only what is committed by now says what is still held here.
        return self.raft.lease_valid(now) and not self._proposing.wall

    def propose_change(self, kind: EntryKind, body: bytes) -> int:
        """Propose an entry of any kind but writes. Raises raft.refusals.Refusal."""
        return self._proposing.propose_change(kind, body)

    def process(self) -> None:
        """Propose what waits, then do all that Raft wants done."""
        if self.rebuilding:
            return
        proposing = self._proposing
        if proposing.term_start:
            proposing.add_named_learner()
        if self.applying.committed.held_since is not None:
            self.applying.apply()
        while True:
            if self.commit.has_more():
                proposing.propose_writes()
            if (ready := self.raft.ready()) is None:
                return
            self.handle(ready)
            if not ready.committed:
                return  # Only applying makes more for Raft to do.

    def stored(self, batch: Batch) -> None:
        """The pod has stored the writes that `applying.gather` returned."""
        self.applying.stored(batch)
        if self._reading.confirmed:
            self._reading.answer(self.log.applied)

    # What a Ready wants.

    def handle(self, ready: Ready) -> None:
        """Do what Raft wants done."""
        if ready.soft_state is not None:
            self._lead_or_follow(ready.soft_state.role)
        for message in ready.messages:
            self._around.send(self, message)
        if ready.number:
            self._persist(ready)
        if ready.committed:
            self.applying.take(ready.committed, ready.configuration)
        for read in ready.read_states:
            self._reading.confirm(read.context, read.index)
        if self._reading.confirmed:
            self._reading.answer(self.log.applied)

    def _lead_or_follow(self, role: Role) -> None:
        if self.applying.has_only_writes:
            self.applying.apply()  # Their writers are answered as by the leader that it was.
        if role is Role.LEADER:
            self._proposing.lead()
        else:
            self._proposing.lead_no_more()
            self.commit.open.clear()
            self.commit.lead_no_more(self._around.now(), self.raft.term)
            self._reading.fail()
        self._around.changed(self)

    def _persist(self, ready: Ready) -> None:
        assert ready.snapshot is None, "snapshots are taken over beside Raft, see `take_over`"
        operations = self.log.write(ready.hard_state, ready.entries)
        self.writing += 1
        raft = self.raft

        def durable() -> None:
            self.writing -= 1
            self.log.written(ready.hard_state, ready.entries)
            if self.rebuilding or self.raft is not raft:
                self._take_over_if_still()
                return  # Nobody is told: Raft stands still.
            for message in ready.messages_after_persistence:
                self._around.send(self, message)
            if raft.persisted(self._around.now(), ready.number):
                self._around.process_soon(self)

        self._around.sync.append(operations, durable)

    # Standing still.

    def hand_over(self, is_up: Callable[[str], bool]) -> bool:
        """Ask Raft to have a replica on a node that is up lead. False: nobody is asked."""
        for replica_id in sorted(self.configuration.voters - {self.replica_id}):
            node_id = self.node_of(replica_id)
            if self.raft.leads and node_id is not None and is_up(node_id):
                with contextlib.suppress(Refusal):
                    self.raft.transfer_leadership(self._around.now(), replica_id)
                self._around.process_soon(self)
                return True
        return False

    def resign(self) -> None:
        """Have another replica lead at once: this one is about to stand still, or to end.

        Who waits here hears that at once, too, and can ask there.

        What Raft wants besides is not done: it is begun anew from the disk after this, or never.
        """
        if self.raft.leads:
            # What makes this replica stand still may keep Raft from speaking: no harm in that.
            with contextlib.suppress(ReplicaDamaged, StorageFailed):
                self.raft.resign(self._around.now())
                ready = self.raft.ready()
                for message in () if ready is None else ready.messages:
                    self._around.send(self, message)
        self.commit.stand_still()
        self._reading.fail()

    def end(self) -> None:
        """It is no more. A snapshot that is taken over now would write over its tombstone."""
        self._arrived = None
        self.commit.stand_still()

    def stop(self, record: ReplicaRecord) -> None:
        """Do nothing more. What was not applied is undone: `record` is what the disk holds."""
        self.resign()
        self.stopped = True
        self.applying.clear()
        self.state, self.configuration = record.state, record.configuration
        self.raft = self._new_raft()  # One that leads nobody, and that nobody will ask.
        self._proposing.lead_no_more()
        self._around.changed(self)

    def begin_rebuilding(self, until: int, coming: PartitionState | None = None) -> list[Operation]:
        """Stand still; a state of at least index `until` must come.

        `coming` is the one that is about to arrive: a replica that never had a state goes by it, so
        that what has arrived by then is known to be its own if it is taken away.
        Returns what must be durable before anything of the old state is touched.
        """
        self.resign()
        self.applying.clear()
        self.needs_snapshot, self.rebuilding = max(until, self.needs_snapshot or 0), True
        self.state = self.state or coming
        self._arrived = self.arrival = self.received = self.next_chunk = None
        return [self.record()]

    def take_over(self, state: PartitionState, snapshot: SnapshotMetadata, timestamp: int) -> None:
        """All of a state's content is written: Raft goes on from it.

        `timestamp` is the newest in the log up to there.
        """
        self._arrived = state, snapshot, timestamp
        self._take_over_if_still()

    def _take_over_if_still(self) -> None:
        """Once nothing of the old Raft is under way to the disk, begin the new one."""
        if self._arrived is None or self.writing:
            return
        state, snapshot, timestamp = self._arrived
        assert self.needs_snapshot is not None
        assert snapshot.index >= self.needs_snapshot
        log = self.log
        in_log = log.first_index() - 1 <= snapshot.index <= log.last_index()
        if in_log and log.term(snapshot.index) == snapshot.term:
            # What the log holds behind it was promised, and stays.
            operations = [log.apply(snapshot.index, timestamp)]
        else:
            operations = log.install(snapshot, timestamp)
        operations += log.reach_term(snapshot.term)
        self.state, self.configuration = state, snapshot.configuration
        self.needs_snapshot, self.rebuilding, self._arrived = None, False, None
        operations.append(self.record())
        self._around.store.write(operations, sync=True)
        self.raft = self._new_raft()
        self._proposing.lead_no_more()
        self.applying.taken_over()
        self._around.changed(self)
        self._around.process_soon(self)

    def snapshot_message(self, receiver: int) -> InstallSnapshot | None:
        """What a replica that asks for the state is told with it; None: not from here, not now."""
        snapshot = self.log.snapshot()
        if not self.may_propose or snapshot is None:
            return None
        term = self.raft.term
        return InstallSnapshot(self.replica_id, receiver, term, snapshot, self._around.now())

    def record(self) -> Operation:
        """The write that stores what this replica is now."""
        known = self.replica_id, self.state, self.configuration, self.needs_snapshot
        return self.log.record(ReplicaRecord(*known, received=self.received))

    def _new_raft(self) -> Raft:
        around = self._around
        around.stamps.observe(self.log.newest_timestamp)
        self.log.configuration = lambda: self.configuration
        start = Start(self.replica_id, self.log.applied, self.configuration, around.now())
        raft = Raft(start, self.log, around.settings, around.random_below)
        raft.set_reluctant(around.is_unfit)
        return raft
