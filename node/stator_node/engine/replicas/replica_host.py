"""Runs all replicas of one pod, which share its disk, links and timers.

It delivers Raft messages, and creates an empty replica if a peer addresses one that is not here
yet. Replicas with events do their work once per iteration of the event loop, so that the pod writes
one batch for their logs, sends one frame to each peer, and stores one batch of applied writes.
`lifecycle.py` creates and ends replicas, `snapshots.py` copies them, and `timing/` wakes them.

Invariant: damage that one replica finds stops no other (`guard`).
"""

from __future__ import annotations

import asyncio
import logging
from collections import defaultdict
from collections.abc import Callable
from typing import Final

from stator_core.clock import HybridClock
from stator_core.engine.full_disk import Space
from stator_core.engine.partitions.changes import KINDS as OF_THE_PARTITION
from stator_core.model.evidence.replicas import replica_replaced
from stator_core.model.formats import raft_message_format
from stator_core.model.formats.entry_format import EntryKind, EntryRefused
from stator_core.model.formats.log_format import LogDamaged
from stator_core.model.formats.raft_message_format import MessageGarbled, decode_batch
from stator_core.problems import forbid_leading
from stator_core.raft.messages import (
    AppendEntries,
    Heartbeat,
    InstallSnapshot,
    Message,
    Quiesce,
    RequestVote,
)
from stator_core.raft.refusals import ReplicaDamaged
from stator_core.raft.settings import Settings
from stator_node import periodic
from stator_node.engine.cluster_client.histories import raft_history
from stator_node.engine.commit.committed import Batch
from stator_node.engine.commit.raft_commit import WritesInFlight
from stator_node.engine.replicas.context import Applier
from stator_node.engine.replicas.host import Host
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.lifecycle import ReplicaLifecycle
from stator_node.engine.replicas.outbox import Outbox
from stator_node.engine.replicas.rebuilding import DamagedReplicas, SnapshotRequests
from stator_node.engine.replicas.registration import check_free
from stator_node.engine.replicas.seals import Seals
from stator_node.engine.replicas.snapshot_resources import SnapshotResources
from stator_node.engine.replicas.snapshots import Snapshots
from stator_node.engine.replicas.sync_loop import SyncLoop
from stator_node.engine.replicas.timing.ticks import Ticks
from stator_node.engine.storage.log_store import LockedLog, LogStore, ReplicaRecord, read_replica
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Links
from stator_node.engine.usage.meters import Meters
from stator_node.interfaces import Clock, ItemStore, Operation, StorageFailed
from stator_node.iteration_share import IterationShare
from stator_node.problems import Problems

logger = logging.getLogger(__name__)


CATCH_UP_SECONDS: Final = 0.5  # A follower may learn of a commit only by the next heartbeat.
CATCH_UP_LOOKS: Final = 25
LATE_MILLISECONDS: Final = 500  # by which a PONG may overtake an append that counts as recent
APPLIED_AT_ONCE: Final = 48  # Behind this many writes in a batch, the partitions of indexes wait.
FROM_LEADERS = AppendEntries | Heartbeat | InstallSnapshot
REPLICA_FAULTS: Final = ReplicaDamaged, EntryRefused, StorageFailed


class ReplicaHost(Host):
    """The replicas of this pod by partition id."""

    def __init__(
        self,
        store: ItemStore,
        sync: SyncLoop,
        links: Links,
        clock: Clock,
        loop: asyncio.AbstractEventLoop,
        settings: Settings,
        random_below: Callable[[int], int],
    ) -> None:
        self.store = store
        self.sync = sync
        self.links = links
        self.clock = clock
        self.started_at = self.now()
        self.loop = loop
        self.settings = settings
        self.random_below = random_below
        self.writes_in_flight = WritesInFlight()
        self.stamps = HybridClock()
        self.knows_time = True  # `time_keeping.py` clears it while the pod starts
        self.doubts_time: Callable[[], bool] = lambda: False  # A write would be dated by a guess.
        self.problems = Problems()
        self.meters = Meters(clock)
        self.node_id = links.hello.sender_id
        self.partitions = {}
        self.keys = None
        self.is_source = lambda _: False
        self.seals = Seals(store, sync, links)
        self.on_changed = lambda _: None
        self.on_diverged = lambda _: None
        self.on_feed_changed = lambda _: None
        self.on_open = lambda _: None
        self.on_log_grown = lambda _: None
        self.on_damage: Callable[[Exception], None] = lambda _: None
        # Called when the disk refuses a replica's write. Memory is then ahead of the disk, so the
        # pod must end, and restart from what is stored.
        self.on_storage_failed: Callable[[StorageFailed], None] = lambda _: None
        self._dirty: dict[int, HostedReplica] = {}
        self._to_apply: list[HostedReplica] = []
        self._apply_share = IterationShare(self.loop)
        self._scheduled = False
        self._peer_nodes: dict[int, dict[int, str]] = defaultdict(dict)  # by partition, replica
        self._snapshot_requests = SnapshotRequests(links, self._peer_nodes)
        self.ticks: Ticks = Ticks(self, self._snapshot_requests)
        links.is_idle = lambda: self.ticks.is_asleep
        # Each is called with the id of a partition that has left this pod, to forget it.
        self.on_dropped: list[Callable[[int], None]] = [self._snapshot_requests.forget]
        self._outbox = Outbox(links, self._message_lost)
        sync.on_synced = self._outbox.flush  # Acknowledgements need no iteration of their own.
        self._stopped = False
        self.is_started = False
        self.is_ending = False  # the pod is handing over, and should lead nothing again
        self.space = Space.AMPLE  # of its own disk
        self.is_unfit = False  # the pod has a problem with which it should not lead
        self.is_busy = False
        self.may_lead: Callable[[str], bool] = links.is_up  # whether a peer may be given a lead
        self.problems.listen(self._problems_changed)
        self.lifecycle: ReplicaLifecycle = ReplicaLifecycle(self)
        self.splits_and_merges = self.lifecycle
        self.snapshot_resources: SnapshotResources = SnapshotResources(self)
        self.snapshots: Snapshots = Snapshots(self.snapshot_resources, self.lifecycle)
        self.on_dropped.append(self.snapshots.forget)
        self._damaged: DamagedReplicas = DamagedReplicas(self.snapshot_resources)
        self.appliers = {}

    def register(self, kind: EntryKind, applier: Applier[HostedReplica]) -> None:
        """Set the applier for a kind of entry, before `start`. Raises ValueError if it has one."""
        check_free((kind,), self.appliers, OF_THE_PARTITION, (EntryKind.WRITES,))
        self.appliers[kind] = applier

    @property
    def is_whole(self) -> bool:
        """Whether no replica is being rebuilt, or waits for that."""
        return not (self._damaged.waiting or any(it.rebuilding for it in self.partitions.values()))

    def served(self) -> float:
        """Return a growing count of clients' work. Entries stand in for a follower's writes."""
        entries = [
            each.applying.data_entries
            for each in self.partitions.values()
            if each.state is not None and each.state.table.is_served
        ]
        return self.meters.consumed() + sum(entries)

    def take_active(self) -> set[int]:
        """Return the partitions that have done any work since the last call."""
        return self.ticks.take_active()

    def start(self) -> None:
        """Start the replicas that are on the disk. Raises log_format.LogDamaged."""
        self.lifecycle.take_up()
        self.is_started = True
        self.ticks.start()

    def stop(self) -> None:
        """Stop all work, because the process is about to end."""
        self._stopped = True
        self.ticks.stop()
        self.snapshots.stop()
        self._damaged.stop()

    def resign_all(self) -> None:
        """Give up every leadership at once, because this pod cannot go on."""
        for hosted in tuple(self.partitions.values()):
            hosted.resign()

    def transfer_all(self) -> bool:
        """Begin to transfer every leadership. Return whether any peer was asked to take one."""
        if self._stopped:
            return False
        asked = [hosted.hand_over(self.may_lead) for hosted in tuple(self.partitions.values())]
        return any(asked)

    def _problems_changed(self) -> None:
        self.is_unfit = forbid_leading(self.problems)
        for hosted in self.partitions.values():
            hosted.raft.set_reluctant(self.is_unfit)

    # Running replicas.

    def repair(self, hosted: HostedReplica, damage: Exception, *, at_once: bool = False) -> None:
        """Report that a replica holds other bytes than were written, and have it rebuilt.

        It stays a follower while the partition needs its vote (`rebuilding.py`). `at_once` is for a
        replica that cannot apply its log, or whose reads would be wrong without failing.
        """
        if at_once or hosted not in self._damaged.waiting:
            logger.error("partition %d: %s", hosted.partition_id, damage)
        self.on_damage(damage)
        if at_once:
            self.guard(hosted, self.rebuild, hosted)
        elif not hosted.rebuilding:
            self.guard(hosted, self._damaged.add, hosted, damage)

    def rebuild(self, hosted: HostedReplica) -> None:
        """Stop trusting a replica's state, and pause it until a peer has sent a snapshot."""
        if hosted.rebuilding or hosted.stopped:
            return
        if hosted.has_ended:
            return  # It was removed while it was read. Its record would overwrite the tombstone.
        logger.error("partition %d: this replica is rebuilt from its peers", hosted.partition_id)
        self.keep_time(hosted)
        self.sync.write_now(hosted.begin_rebuilding(hosted.lacks_from))
        self.on_changed(hosted)

    def adopt(self, partition_id: int, record: ReplicaRecord) -> HostedReplica:
        """Run a replica whose records are written."""
        is_locked = self.is_locked(record.state)
        log = (LockedLog if is_locked else LogStore)(self.store, partition_id)
        hosted = HostedReplica(self, log, record)
        hosted.stopped = is_locked or self.is_source(record.state)
        self.partitions[partition_id] = hosted
        if hosted.state is not None and not hosted.stopped:
            hosted.applying.forget()  # A crash may have come between an entry and its deletions.
            hosted.applying.settle_freeze()
        self.process_soon(hosted)
        self.on_changed(hosted)
        return hosted

    def keys_changed(self) -> None:
        """Run the replicas whose key is back."""
        for hosted in tuple(self.partitions.values()):
            is_waiting = isinstance(hosted.log, LockedLog) and not self._stopped
            if is_waiting and not self.is_locked(hosted.state):
                try:
                    self.keep_time(self.adopt(hosted.partition_id, self._record_of(hosted)))
                except ReplicaDamaged as damage:
                    logger.error("partition %d stays stopped: %s", hosted.partition_id, damage)
                except StorageFailed as error:
                    self.on_storage_failed(error)

    def stop_sources(self) -> None:
        """Stop the replicas that have become sources. Raises log_format.LogDamaged."""
        for hosted in tuple(self.partitions.values()):
            if self.is_source(hosted.state) and not hosted.stopped:
                hosted.stop(self._record_of(hosted))

    def restart(self, hosted: HostedReplica) -> None:
        """Run a stopped replica again, if none of its writes is under way. Raises LogDamaged."""
        self.drop(hosted.partition_id)
        self.keep_time(self.adopt(hosted.partition_id, self._record_of(hosted)))

    def _record_of(self, hosted: HostedReplica) -> ReplicaRecord:
        record = read_replica(self.store, hosted.partition_id)
        assert record is not None
        return record

    def drop(self, partition_id: int) -> None:
        del self.partitions[partition_id]
        self._dirty.pop(partition_id, None)
        self._peer_nodes.pop(partition_id, None)
        for forget in self.on_dropped:
            forget(partition_id)

    def apply_deferred(self, hosted: HostedReplica) -> None:
        """Apply the writes that a follower has kept back, if any, so that a read sees them."""
        if hosted.raft.defers_applying:  # Tested first, because `guard` gives a replica ticks.
            self.guard(hosted, hosted.apply_deferred)

    async def caught_up(self, partition_id: int, index: int) -> HostedReplica | None:
        """Wait a moment for a replica to apply `index`. None: it has not, or it is not whole."""
        for _ in range(CATCH_UP_LOOKS):
            hosted = self.partitions.get(partition_id)
            if hosted is not None:
                self.apply_deferred(hosted)
            if hosted is None or hosted.rebuilding or hosted.stopped or hosted.state is None:
                return None
            if hosted.log.applied >= index:
                return hosted
            await asyncio.sleep(CATCH_UP_SECONDS / CATCH_UP_LOOKS)
        return None

    def still_leads(self, hosted: HostedReplica, term: int) -> bool:
        """Return whether this very replica still runs here, and may propose in that term."""
        is_here = self.partitions.get(hosted.partition_id) is hosted
        return is_here and hosted.may_propose and hosted.raft.term == term

    def keep_time(self, hosted: HostedReplica) -> None:
        """Have each tick look at a replica, until it is quiet."""
        self.ticks.add(hosted.partition_id)

    def campaign(self, hosted: HostedReplica) -> None:
        """Start a new partition's election, so that clients do not wait for an election timeout."""

        def campaign() -> None:
            hosted.raft.campaign(self.now())
            self.process_soon(hosted)

        if not self._stopped:
            self.guard(hosted, campaign)

    # What hosted partitions ask for (`context.ReplicaContext`).

    def now(self) -> int:
        return int(self.clock.monotonic() * 1000)

    def now_milliseconds(self) -> int:
        return int(self.clock.now() * 1000)

    def send(self, partition: HostedReplica, message: Message) -> None:
        """Send a Raft message at the end of the iteration.

        If it is dropped instead, Raft is notified.
        """
        if type(message) is InstallSnapshot:
            self.snapshots.send(partition, message)
            return
        partition_id, receiver = partition.partition_id, message.receiver
        node_id = partition.node_of(receiver) or self._peer_nodes[partition_id].get(receiver)
        if node_id is None:
            return
        data = raft_message_format.encode(message)
        self._outbox.add(
            node_id, partition_id, receiver, data, raft_history(partition.state, message)
        )
        if not self._scheduled:
            self._schedule()

    def _message_lost(self, node_id: str, partition_id: int, receiver: int) -> None:
        hosted = self.partitions.get(partition_id)
        if hosted is None:
            return
        if self.links.is_up(node_id):
            hosted.raft.unreachable(self.now(), receiver)
        else:
            hosted.raft.disconnected(self.now(), receiver)
            self.process_soon(hosted)  # It may have woken.

    def process_soon(self, partition: HostedReplica) -> None:
        if self.partitions.get(partition.partition_id) is not partition:
            return  # It was dropped or replaced, and its last write has just ended.
        self._dirty[partition.partition_id] = partition
        if not self._scheduled:
            self._schedule()

    def apply_soon(self, partition: HostedReplica) -> None:
        self._to_apply.append(partition)
        if not self._scheduled:
            self._schedule()

    # What arrives.

    def raft_received(self, sender: Hello, partition_id: int, message: bytes) -> None:
        """Deliver a Raft message, or a batch of them. One that fails costs the others nothing."""
        node_id = sender.sender_id
        try:
            is_batch = partition_id == raft_message_format.BATCH
            messages = decode_batch(message) if is_batch else [(partition_id, message)]
        except MessageGarbled as error:
            logger.error("from %s: %s", node_id, error)
            return
        for addressed, data in messages:
            try:
                self._deliver(node_id, addressed, raft_message_format.decode(data))
            except MessageGarbled as error:
                logger.error("from %s: %s", node_id, error)
            except Exception:
                logger.exception("a Raft message for partition %d could not be handled", addressed)

    def _deliver(self, node_id: str, partition_id: int, decoded: Message) -> None:
        """Give a replica its message. If it is not here yet, create it where that is safe."""
        hosted = self.partitions.get(partition_id)
        if hosted is None:
            if not isinstance(decoded, FROM_LEADERS | RequestVote):
                return
            if not self.lifecycle.may_begin(partition_id, decoded.receiver):
                return
            hosted = self.lifecycle.begin_empty(partition_id, decoded.receiver)
        if self.seals.revisions and self.seals.shuts_out(hosted.state, node_id):
            return
        self._peer_nodes[partition_id][decoded.sender] = node_id
        if hosted.replica_id == decoded.receiver:
            if self.ticks.is_asleep:
                if type(decoded) in (AppendEntries, Heartbeat, Quiesce):
                    self.ticks.add_follower(partition_id)
                else:  # It may be about to lead, and then cannot wait for a follower's late tick.
                    self.ticks.add(partition_id)
            try:
                if self._may_work(hosted):
                    hosted.step(decoded)
            except REPLICA_FAULTS as fault:
                self._handle(hosted, fault)
            if type(decoded) is AppendEntries:
                link = self.links.route(node_id)
                if link is not None and decoded.send_time + LATE_MILLISECONDS < link.peer_clock:
                    hosted.raft.doubt()  # Raft would take its commit index for the present one.
            elif type(decoded) is Quiesce and not self.links.is_up(node_id):
                hosted.raft.wake(self.now())  # The link is down already, so no event will wake it.
        elif isinstance(decoded, FROM_LEADERS):
            if evidence := replica_replaced(partition_id, hosted.replica_id, decoded.receiver):
                self.lifecycle.destroy(evidence, lambda: None)

    # Iterations of the event loop.

    def _schedule(self) -> None:
        self._scheduled = True
        self.loop.call_soon(self._process)

    def _process(self) -> None:
        dirty, self._dirty = self._dirty, {}
        if not self.is_busy:  # A busy pod lets the next iterations' writes share the sync.
            self.sync.expect_begin()
        try:
            if not self._stopped:
                for hosted in dirty.values():
                    try:
                        self._process_one(hosted)
                    except Exception as error:  # noqa: BLE001  # The others must do their work.
                        periodic.report(f"the work of partition {hosted.partition_id}", error)
            self._outbox.flush()  # Even when stopped: a leader that resigns names its successor.
            while self._to_apply and not self._stopped:
                if not self._apply_writes() or self._apply_share.is_used_up():
                    break
        finally:
            self._scheduled = False
            if self._outbox.waiting or ((self._dirty or self._to_apply) and not self._stopped):
                self._schedule()
            if not self.is_busy:
                self.sync.begin_now()

    def process_now(self, hosted: HostedReplica) -> None:
        """Do a replica's work at once, and not with the others'."""
        self._dirty.pop(hosted.partition_id, None)
        self._process_one(hosted)

    def _process_one(self, hosted: HostedReplica) -> None:
        try:
            if self._may_work(hosted):
                hosted.process()
        except REPLICA_FAULTS as fault:
            self._handle(hosted, fault)

    def _gather(self, hosted: HostedReplica) -> Batch | None:
        try:
            if hosted.applying.has_only_writes and self._may_work(hosted):
                return hosted.applying.gather()
        except REPLICA_FAULTS as fault:
            self._handle(hosted, fault)
        return None

    def _stored(self, hosted: HostedReplica, batch: Batch) -> None:
        try:
            if self._may_work(hosted):
                hosted.stored(batch)
        except REPLICA_FAULTS as fault:
            self._handle(hosted, fault)

    def _apply_writes(self) -> bool:
        """Store the committed writes of many partitions in one batch. The logs make it durable.

        Return whether partitions of indexes, which no client waits for, are left for another.
        """
        waiting, self._to_apply = self._to_apply, []
        operations: list[Operation] = []
        batches = []
        for hosted in waiting:
            if len(operations) > APPLIED_AT_ONCE and hosted.state and hosted.state.is_of_index:
                self._to_apply.append(hosted)
                continue
            try:
                if (batch := self._gather(hosted)) is not None:
                    operations += batch.operations
                    batches.append((hosted, batch))
            except Exception:
                # Those gathered so far count their entries as applied: they must be stored.
                logger.exception("partition %d could not apply", hosted.partition_id)
        has_more = bool(self._to_apply)
        try:
            self.store.write(operations, sync=False)
        except StorageFailed as error:
            logger.error("the disk refuses: %s", error)
            self.on_storage_failed(error)
            return False
        for hosted, batch in batches:
            try:
                self._stored(hosted, batch)
            except Exception:
                logger.exception("partition %d could not go on after applying", hosted.partition_id)
        return has_more

    def guard[*Arguments, T](
        self, hosted: HostedReplica, work: Callable[[*Arguments], T], *arguments: *Arguments
    ) -> T | None:
        """Run one replica's work, and return None if the replica is gone, stopped or fails.

        The steps of every write repeat these lines, because calling a stored method is slow.
        """
        try:
            if self._may_work(hosted):
                return work(*arguments)
        except REPLICA_FAULTS as fault:
            self._handle(hosted, fault)
        return None

    def _may_work(self, hosted: HostedReplica) -> bool:
        """Return whether this very replica runs here. If so, the ticks look at it from now on."""
        if self.partitions.get(hosted.partition_id) is not hosted or hosted.stopped:
            return False
        if hosted.partition_id not in self.ticks.timed:
            self.keep_time(hosted)
        return True

    def _handle(self, hosted: HostedReplica, fault: Exception) -> None:
        """Damage rebuilds the replica, and an unknown entry stops it. A bad disk ends the pod."""
        if isinstance(fault, LogDamaged):
            self.repair(hosted, fault, at_once=True)
            self.guard(hosted, hosted.note_damage, fault)
        elif isinstance(fault, ReplicaDamaged):
            logger.error("partition %d: %s", hosted.partition_id, fault)
            self.guard(hosted, self.rebuild, hosted)
            self.guard(hosted, hosted.note_damage, fault)
        elif isinstance(fault, EntryRefused):
            self._stop_replica(hosted, fault)
        elif isinstance(fault, StorageFailed):
            logger.error("partition %d: the disk refuses: %s", hosted.partition_id, fault)
            self.on_storage_failed(fault)

    def _stop_replica(self, hosted: HostedReplica, refused: EntryRefused) -> None:
        """Stop a replica at an entry that it cannot apply, most likely from a newer version."""
        logger.error(
            "partition %d: this replica stops behind entry %d, for it cannot apply the next one: "
            "%s; it goes on when this pod is started with a version that can",
            hosted.partition_id,
            hosted.log.applied,
            refused,
        )
        hosted.stop(self._record_of(hosted))
