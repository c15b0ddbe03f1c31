"""Creates and destroys a pod's replicas, and carries out splits and merges on the pod.

The promise: no key is ever served by two partitions, or lost between them. No item moves, because
all replicas of a pod share one store.

A split is one entry of the parent's log. From its proposal on, the leader proposes no writes
(`proposing.py`) and does not use its lease (`hosted_replica.py`). Each replica stores the parent's
smaller range and the child's first records in one batch (`applying.py`), so all children start
alike. A write behind the split in the parent's log would break that: it could overwrite the child's
newer one.

A merge spans two logs. The right partition freezes first, and then serves only eventual reads. The
left commits MERGE once that is durable on all nodes, and each node applies it only after its own
right replica is frozen, and so has every write. The right thaws only when MERGE can no longer apply
(the core's `partitions/merge_steps.py`). Thawing after a timeout would give its keys two owners.

A pod that is behind may hear of a child before it has created the parent. Whichever claims the keys
first keeps them (`other_owners`), or the parent would replay old writes over the child's snapshot.

A destroyed replica leaves a tombstone. Without that, a late message would create it again, with no
memory of its votes.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial

from stator_core.engine.partitions.changes import first_configuration
from stator_core.engine.partitions.descriptor import WHOLE_SPACE
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.evidence.replicas import DestroyEvidence
from stator_core.model.formats.log_format import REPLICA_MAX, LogDamaged
from stator_core.raft.log import BOOTSTRAP_INDEX, BOOTSTRAP_TERM
from stator_core.raft.messages import Configuration, SnapshotMetadata
from stator_core.raft.refusals import ReplicaDamaged
from stator_node.engine.replicas.host import Host
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.owned_data import delete_owned, share_data
from stator_node.engine.storage.log_store import (
    NOTHING_PROMISED,
    LockedLog,
    ReplicaRecord,
    ended_record,
    first_records,
    read_replica,
    replica_operation,
    stored_partitions,
)
from stator_node.engine.storage.worker.range_walks import applied_index
from stator_node.interfaces import Operation

logger = logging.getLogger(__name__)

CHILD_CAMPAIGN_SECONDS = 0.02  # until the peers have applied the split, too
NEW_CAMPAIGN_SECONDS = 0.1  # until the peers have created their replicas


class ReplicaLifecycle:
    """Tracks which replicas are being created, being destroyed, and gone."""

    def __init__(self, host: Host) -> None:
        self._host = host
        self._store = host.store
        self._partitions = host.partitions
        self.on_gone: Callable[[int], None] = lambda _: None
        # By partition: the id of the last replica destroyed here, or REPLICA_MAX if it was merged
        # away.
        self._destroyed: dict[int, int] = {}
        self._leaving: set[int] = set()  # partitions whose destruction is not durable yet
        self._coming: dict[int, PartitionState] = {}  # and those whose first records are not

    @property
    def tombstones(self) -> Mapping[int, int]:
        """By partition, the greatest id of a replica that can never be here again."""
        return self._destroyed

    def take_up(self) -> None:
        """Start the stored replicas, and clear destroyed ones. Raises log_format.LogDamaged."""
        left: list[tuple[int, ReplicaRecord]] = []
        for partition_id in stored_partitions(self._store):
            record = read_replica(self._store, partition_id)
            if record is None:
                logger.error("partition %d has a log but no replica record", partition_id)
            elif record.destroyed:
                self._destroyed[partition_id] = record.replica_id
                left.append((partition_id, record))
            else:
                self._host.adopt(partition_id, record)
        for partition_id, record in left:
            self._clear_destroyed(partition_id, record)
            if record.replica_id == REPLICA_MAX:
                self._wipe_merged_log(partition_id)

    def _wipe_merged_log(self, partition_id: int) -> None:
        """Wipe the log of a replica that was merged away, if a crash has kept `end` from that.

        The table's key may be missing by now. Nothing needs this log, so its damage stops no start.
        """
        with suppress(LogDamaged):
            if applied_index(self._store, partition_id):
                self._store.write(LockedLog(self._store, partition_id).wipe(), sync=False)

    def create(self, state: PartitionState, done: Callable[[], None]) -> None:
        """Create this node's replica of a new partition, and call `done` when it is durable.

        A repeated request changes nothing. Nor does one that comes after a snapshot of the
        partition's child: this replica then gets a snapshot too. Raises ValueError.
        """
        self.check_identifiers(state)
        partition_id = state.descriptor.partition_id
        member = state.descriptor.replica_on(self._host.node_id)
        known = self._partitions.get(partition_id)
        is_late = self.other_owners(state) or self._host.is_source(state)
        if partition_id in self._destroyed or member is None or is_late:
            done()
            return
        record = ReplicaRecord(member.replica_id, state, first_configuration(state.descriptor))
        if known is not None:
            if is_blank(known, member.replica_id):
                # Filling it syncs on the event loop, so first see that the disk does not hang.
                self._host.sync.append((), partial(self._fill_blank, known, record, done))
            elif awaits_first_state(known, member.replica_id):
                self._host.sync.append((), partial(self._end_first_snapshot, known, done))
            else:
                done()
            return

        def durable() -> None:
            self._coming.pop(partition_id, None)
            if partition_id not in self._partitions:
                hosted = self._host.adopt(partition_id, record)
                hosted.range_since = self._host.now()
                if member is state.descriptor.voters[0]:
                    self._host.loop.call_later(NEW_CAMPAIGN_SECONDS, self._host.campaign, hosted)
            done()

        self._coming[partition_id] = state
        self._host.sync.append(first_records(partition_id, record), durable)

    def _fill_blank(
        self, blank: HostedReplica, record: ReplicaRecord, done: Callable[[], None]
    ) -> None:
        partition_id = blank.partition_id
        assert record.state is not None
        is_here = self._partitions.get(partition_id) is blank
        if is_here and is_blank(blank, record.replica_id) and not self.other_owners(record.state):
            self._store.write(first_records(partition_id, record, blank.log.promised), sync=True)
            del self._partitions[partition_id]
            self._host.adopt(partition_id, record)
        done()

    def _end_first_snapshot(self, hosted: HostedReplica, done: Callable[[], None]) -> None:
        """Its sender may be lost, and may be the only replica that was created."""
        is_here = self._partitions.get(hosted.partition_id) is hosted
        if is_here and hosted.state is not None and awaits_first_state(hosted, hosted.replica_id):
            configuration = first_configuration(hosted.state.descriptor)
            snapshot = SnapshotMetadata(BOOTSTRAP_INDEX, BOOTSTRAP_TERM, configuration)
            self.delete_data(hosted.state, hosted)  # Files may have brought a later state.
            hosted.next_chunk = hosted.received = None
            self._host.guard(hosted, hosted.take_over, hosted.state, snapshot, 0)
        done()

    def other_owners(self, state: PartitionState) -> list[int]:
        """Return the other partitions that own some of its keys here, or are being created to."""
        own = state.descriptor
        held = (each.state for each in self._partitions.values() if each.state is not None)
        return [
            other.descriptor.partition_id
            for other in (*held, *self._coming.values())
            if other.descriptor.table_identifier == own.table_identifier
            if other.descriptor.partition_id != own.partition_id and share_data(state, other)
        ]

    def check_identifiers(self, state: PartitionState) -> None:
        """Raise ValueError if the partition's id or identifier belongs to another table here."""
        try:
            for hosted in self._partitions.values():
                if hosted.state is not None:
                    hosted.state.check_beside(state)
        except ValueError as error:
            logger.error("a partition of %s is refused: %s", state.descriptor.table_name, error)
            raise

    def may_begin(self, partition_id: int, replica_id: int) -> bool:
        """Return whether a peer's message may create a replica that is not here."""
        if self._destroyed.get(partition_id, 0) >= replica_id or self._host.is_source(None):
            return False
        if partition_id in self._leaving:
            return False  # The old replica's pending deletions would hit the new one.
        # One that is being created will have a state. An empty one must not replace it.
        return partition_id not in self._coming

    def begin_empty(self, partition_id: int, replica_id: int) -> HostedReplica:
        """Create a replica without a state, which its peers count on.

        A request for a vote creates one too. If the parent's snapshot skipped the split, nothing
        else would, and without its vote the child might never have a leader. It may vote, because
        with nothing on the disk it cannot have voted before.
        """
        record = ReplicaRecord(replica_id, None, Configuration())
        self._host.sync.write_now([replica_operation(partition_id, record)])
        return self._host.adopt(partition_id, record)

    def destroy(self, evidence: DestroyEvidence, done: Callable[[], None]) -> None:
        """Destroy a replica with its data, unless the one here has a greater id or is a source."""
        partition_id = evidence.partition_id
        hosted = self._partitions.get(partition_id)
        is_later = hosted is not None and hosted.replica_id > evidence.replica_id
        if hosted is None or is_later or self._host.is_source(hosted.state):
            done()
            return
        logger.debug("the replica of partition %d is destroyed: %s", partition_id, evidence.reason)
        # The tombstone keeps the state until the data is deleted, so that a restart can finish.
        record = ReplicaRecord(hosted.replica_id, hosted.state, Configuration(), destroyed=True)
        self._forget_replica(hosted, record)
        self._leaving.add(partition_id)
        operations = hosted.log.wipe()
        operations.append(replica_operation(partition_id, record))

        def durable() -> None:
            self._leaving.discard(partition_id)
            self._clear_destroyed(partition_id, record)
            self.on_gone(partition_id)
            done()

        self._host.sync.append(operations, durable)
        # A snapshot may take the range from now on. If that became durable without the tombstone,
        # the range would have two owners after a crash.
        self._host.sync.write_queued()

    def _forget_replica(self, hosted: HostedReplica, tombstone: ReplicaRecord) -> None:
        """Stop running a replica, and keep late messages from creating it again."""
        partition_id = hosted.partition_id
        self._host.drop(partition_id)
        self._destroyed[partition_id] = tombstone.replica_id
        hosted.end()

    def end(self, hosted: HostedReplica) -> None:
        """End a replica that was merged away. Its tombstone must be written already."""
        record = ended_record(hosted.state)
        self._forget_replica(hosted, record)
        # Delete at once. A later deletion could hit what a snapshot writes into this range.
        self._clear_destroyed(hosted.partition_id, record)
        self._host.sync.append(hosted.log.wipe(), lambda: self.on_gone(hosted.partition_id))

    def absorber_of(self, partition_id: int) -> HostedReplica | None:
        """Return the replica here that has absorbed this partition, if any."""
        for hosted in self._partitions.values():
            if hosted.state is not None and partition_id in hosted.state.absorbed:
                return hosted
        return None

    def _clear_destroyed(self, partition_id: int, record: ReplicaRecord) -> None:
        """Delete what a destroyed replica has left; only its tombstone stays.

        The last one of a table also takes along what snapshots have left for replicas that never
        came (`snapshots.py`).
        """
        if (state := record.state) is not None:
            all_keys = replace(state, descriptor=replace(state.descriptor, range=WHOLE_SPACE))
            self.delete_data(state if self.other_owners(all_keys) else all_keys, None)
            tombstone = replace(record, state=None)
            self._store.write([replica_operation(partition_id, tombstone)], sync=False)

    def delete_data(self, state: PartitionState, of: HostedReplica | None) -> None:
        """Delete what a replica held, except for what replicas other than `of` own by now."""
        others = [
            hosted.state
            for hosted in self._partitions.values()
            if hosted is not of and hosted.state is not None
        ]
        delete_owned(self._store, state, others)

    # `context.SplitsAndMerges` says what each of the following does, and when it is called.

    def child_born(
        self, child: PartitionState, operations: list[Operation], timestamp: int
    ) -> bool:
        partition_id = child.descriptor.partition_id
        known = self._partitions.get(partition_id)
        member = child.descriptor.replica_on(self._host.node_id)
        if member is None or self._destroyed.get(partition_id, 0) >= member.replica_id:
            if known is None:  # So that a restart deletes the data, if a crash comes first.
                operations.append(replica_operation(partition_id, self._tombstone_of(child)))
            return False
        if known is not None and not is_blank(known, member.replica_id):
            return False
        record = ReplicaRecord(member.replica_id, child, first_configuration(child.descriptor))
        # Faster peers may have got its vote already. Forgetting that would let it vote twice.
        promised = NOTHING_PROMISED if known is None else known.log.promised
        operations += first_records(partition_id, record, promised, timestamp)
        return True

    def child_refused(self, child: PartitionState) -> None:
        partition_id = child.descriptor.partition_id
        if partition_id in self._partitions:
            self.delete_data(child, None)
        else:
            self._clear_destroyed(partition_id, self._tombstone_of(child))

    def _tombstone_of(self, child: PartitionState) -> ReplicaRecord:
        """Return a tombstone that names a refused child's data, and keeps out no new replica."""
        last = self._destroyed.get(child.descriptor.partition_id, 0)
        return ReplicaRecord(last, child, Configuration(), destroyed=True)

    def child_stored(self, child: PartitionState) -> None:
        partition_id = child.descriptor.partition_id
        record = read_replica(self._store, partition_id)
        assert record is not None
        blank = self._partitions.pop(partition_id, None)  # A peer's message may have created one.
        hosted = self._host.adopt(partition_id, record)
        if blank is not None and blank.writing:
            hosted.raft.started_unsynced(blank.log.hard_state())
        hosted.range_since = self._host.now()
        # The node that leads the parent campaigns, so that no client waits for an election timeout.
        parent = self._partitions.get(child.descriptor.parent_id or 0)
        if parent is not None and parent.raft.leads:
            self._host.loop.call_later(CHILD_CAMPAIGN_SECONDS, self._host.campaign, hosted)

    def absorb(self, right: PartitionState, operations: list[Operation]) -> bool:
        partition_id = right.descriptor.partition_id
        known = self._partitions.get(partition_id)
        if self._destroyed.get(partition_id, 0) == REPLICA_MAX:
            raise ReplicaDamaged(f"partition {partition_id} was ended here by another's snapshot")
        if known is None or known.rebuilding or known.stopped or known.state is None:
            return False
        if known.state.frozen_for != right.frozen_for:
            return False
        operations.append(replica_operation(partition_id, ended_record(known.state)))
        return True

    def absorbed(self, right: PartitionState) -> None:
        self.end(self._partitions[right.descriptor.partition_id])


def is_blank(hosted: HostedReplica, replica_id: int) -> bool:
    """Return whether this is that very replica, and it has no state yet, only term and vote."""
    return hosted.replica_id == replica_id and hosted.state is None and not hosted.rebuilding


def awaits_first_state(hosted: HostedReplica, replica_id: int) -> bool:
    """Return whether it was blank, and lacks only the snapshot that a new partition begins with.

    That has no items, unless a split has made the partition. Nobody asks to create such a one.
    """
    is_first = hosted.rebuilding and hosted.needs_snapshot == BOOTSTRAP_INDEX
    is_fetching = hosted.received is not None and hosted.arrival is not None
    if is_fetching or hosted.has_lost_entries or hosted.stopped:
        return False
    return hosted.replica_id == replica_id and is_first and not hosted.log.last_index()
