"""Decides how a snapshot travels, and prepares this pod's replicas for those that arrive.

A leader sends item by item (`snapshot_transfer.py`) if the partition is small or its own disk is
full. Otherwise it only offers the snapshot, and the replica fetches it as files
(`snapshot_fetch.py`) from any peer (`snapshot_source.py`).

The promise: a snapshot that cannot be finished costs its receiver no item, unless a *second copy*
exists: a whole voter besides the leader. A source sends no damaged entry, and the receiver deletes
old entries only where the chunk or file that replaces them has arrived. Half replaced, it is no
state to serve or recover from. So without a second copy, the leader first reads all of its own.

Invariant: two partitions of this pod never own the same key.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Iterable

import orjson

from stator_core.engine.full_disk import Space
from stator_core.engine.partitions.received import Received, difference
from stator_core.engine.partitions.state import OwnedRange, PartitionState
from stator_core.engine.scheduling import WorkClass
from stator_core.model.formats.item_format import Damaged
from stator_core.raft.messages import InstallSnapshot
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.raft_commit import size_of
from stator_node.engine.replicas.file_transport import TransferFailed, ask
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.lifecycle import ReplicaLifecycle
from stator_node.engine.replicas.owned_data import delete_held
from stator_node.engine.replicas.snapshot_fetch import KEEP_AFTERWARDS_SECONDS, SnapshotFetch
from stator_node.engine.replicas.snapshot_parts import Offer
from stator_node.engine.replicas.snapshot_resources import SnapshotResources
from stator_node.engine.replicas.snapshot_source import Checksums, SnapshotSource
from stator_node.engine.replicas.snapshot_transfer import (
    CHUNK_SECONDS_MAX,
    Chunk,
    ChunkRefused,
    content_of,
    send_snapshot,
)
from stator_node.engine.replicas.timing.arrival import Arrival
from stator_node.engine.storage.log_store import ended_record, replica_operation
from stator_node.engine.storage.worker.range_walks import RangeJob
from stator_node.interfaces import StorageDamaged, StorageFailed

logger = logging.getLogger(__name__)

PIECE_BYTES = 16 << 10  # A chunk is read in pieces, between which the loop may serve others.
FETCHES_MAX = 4  # Each has two files in staging at most.
RETRY_SECONDS = 1.0  # The receiver may be busy or gone; do not hurry it.
DAMAGED_RETRY_SECONDS = 5.0  # Each try reads up to the damage.
DISK_IS_FULL = "this node's disk is full"


class Snapshots:
    """The transfers of one pod."""

    def __init__(self, resources: SnapshotResources, lifecycle: ReplicaLifecycle) -> None:
        self._resources, self._host = resources, resources.host
        self._lifecycle = lifecycle
        self._senders: dict[tuple[int, int], asyncio.Task[None]] = {}
        self._fetches: dict[int, tuple[SnapshotFetch, asyncio.Task[None]]] = {}
        # By partition: term and first index when it was read through. A next snapshot has others.
        self._sound_at: dict[int, tuple[int, int]] = {}
        self.source = SnapshotSource(resources)

    def stop(self) -> None:
        """Cancel all transfers."""
        for task in (*self._senders.values(), *(task for _, task in self._fetches.values())):
            task.cancel()
        self.source.stop()
        self._resources.files.stop()

    def forget(self, partition_id: int) -> None:
        self._sound_at.pop(partition_id, None)

    def send(
        self,
        partition: HostedReplica,
        message: InstallSnapshot,
        *,
        is_rebuilding: bool = False,
        has_files: bool = False,
    ) -> None:
        """Send or offer a snapshot. A receiver that asks for one says what it is and has."""
        host, raft, receiver = self._host, partition.raft, message.receiver
        key = partition.partition_id, receiver
        if partition.node_of(receiver) is None or key in self._senders:
            raft.snapshot_finished(host.now(), receiver, delivered=False)
            return

        async def attempt() -> tuple[int | None, float]:
            """Return the receiver's index if it has the snapshot, and else how long to pause."""
            since = partition.log.first_index() - 1
            has_second_copy = await self._resources.whole_peers(partition, since, receiver) > 0
            may_be_whole = not is_rebuilding and partition.configuration.votes(receiver)
            is_at_risk = may_be_whole and not has_second_copy
            if is_at_risk and not await self._can_replace(partition, receiver):
                return None, DAMAGED_RETRY_SECONDS
            if not (_is_same(partition, raft) and raft.leads and raft.term == message.term):
                return None, RETRY_SECONDS
            index = await self._send_state(partition, receiver, has_files, has_second_copy)
            return index, RETRY_SECONDS

        async def send() -> None:
            index, pause = None, RETRY_SECONDS
            try:
                index, pause = await attempt()
            except (StorageDamaged, Damaged) as damage:
                pause = DAMAGED_RETRY_SECONDS
                if _is_same(partition, raft):
                    host.repair(partition, damage)  # The next leader sends the snapshot.
            except StorageFailed as error:
                logger.warning("partition %d sends no snapshot: %s", partition.partition_id, error)
            if index is None:
                await asyncio.sleep(pause)
                partition.raft.snapshot_finished(host.now(), receiver, delivered=False)
            else:
                partition.applying.keep_log(receiver, index, KEEP_AFTERWARDS_SECONDS)
                partition.raft.snapshot_taken(host.now(), receiver, index)
            host.process_soon(partition)

        self._senders[key] = host.loop.create_task(send())
        self._senders[key].add_done_callback(lambda _: self._senders.pop(key))

    async def _can_replace(self, partition: HostedReplica, receiver: int) -> bool:
        """Return whether this pod has all keys of a receiver sound. Raises StorageFailed.

        A snapshot also takes from it the keys that a split has given to other partitions.
        """
        held = await self._resources.state_of(partition, receiver)
        heirs = [] if held is None else self._lifecycle.other_owners(held)
        for partition_id in (partition.partition_id, *heirs):
            hosted = self._host.partitions.get(partition_id)
            if hosted is not None and not await self._reads_through(hosted):
                return False
        return True

    async def _reads_through(self, hosted: HostedReplica) -> bool:
        """Check all that a snapshot would send, unless an earlier try of that snapshot has."""
        raft, position = hosted.raft, (hosted.raft.term, hosted.log.first_index())
        if hosted.state is None or hosted.rebuilding:
            return True  # It is no source.
        if self._sound_at.get(hosted.partition_id) == position:
            return True
        ranges, size = hosted.state.content_ranges(), self._resources.size_of(hosted)
        try:
            await self._resources.walker.recent(RangeJob(Checksums, ranges, size, WorkClass.REPAIR))
        except (StorageDamaged, Damaged) as damage:
            if _is_same(hosted, raft):
                self._host.repair(hosted, damage)
            return False
        if not hosted.has_ended:
            self._sound_at[hosted.partition_id] = position
        return True

    async def _send_state(
        self, partition: HostedReplica, receiver: int, has_files: bool, has_second_copy: bool
    ) -> int | None:
        """Send or offer the present state. Return its index if the receiver has it by then."""
        host, resources = self._host, self._resources
        node_id, state = partition.node_of(receiver), partition.state
        snapshot = host.guard(partition, partition.log.snapshot)
        if node_id is None or state is None or snapshot is None:
            return None
        size = resources.size_of(partition)
        size_max = size + resources.growth_of(partition)
        is_large = has_files or size_max >= host.settings.snapshot_files_from_bytes
        # Files need room here too, and this move may be what frees the disk.
        if is_large and host.space is not Space.EXHAUSTED:
            numbers = snapshot.index, partition.log.first_index(), size
            secret = host.secret_for_peer(state)
            offer = Offer(host.node_id, receiver, state, *numbers, secret, has_second_copy)
            return await self._offer(partition.partition_id, node_id, offer)
        term = partition.raft.term
        message = InstallSnapshot(partition.replica_id, receiver, term, snapshot, host.now())
        return await self._by_items(partition, node_id, state, message, has_second_copy)

    async def _offer(self, partition_id: int, node_id: str, offer: Offer) -> int | None:
        """Offer a snapshot. Return the receiver's applied index if it needs none, else None."""
        asked = OperationCode.OFFER_SNAPSHOT, offer.to_json(), CHUNK_SECONDS_MAX
        try:
            answer = await ask(self._host.links, node_id, partition_id, *asked)
        except TransferFailed as error:
            logger.warning("node %s takes no snapshot of %d: %s", node_id, partition_id, error)
            return None
        applied: int | None = orjson.loads(answer)["applied"]
        return applied

    async def _by_items(
        self,
        partition: HostedReplica,
        node_id: str,
        state: PartitionState,
        message: InstallSnapshot,
        has_second_copy: bool,
    ) -> int | None:
        """The cursors are opened before any wait, while the applied state matches the message."""
        host, resources, index = self._host, self._resources, message.snapshot.index
        chunk_bytes = host.settings.snapshot_chunk_bytes
        content = content_of(host.store, state, min(chunk_bytes, PIECE_BYTES))
        sent = partition.partition_id, state, partition.log.newest_timestamp, content, message
        means = chunk_bytes, host.store, resources.limit, resources.size_of(partition)
        secret = host.secret_for_peer(state)
        partition.applying.keep_log(message.receiver, index, math.inf)
        try:
            is_sent = await send_snapshot(
                host.links, node_id, *sent, *means, secret, has_second_copy=has_second_copy
            )
        finally:
            partition.applying.keep_log(message.receiver, index, 0)
        return index if is_sent else None

    def offered(self, partition_id: int, offer: Offer) -> int | None:
        """Start fetching an offered snapshot, unless too many are running. Raises ChunkRefused.

        Returns the applied index if the replica needs no snapshot.
        """
        hosted = self._receiver(partition_id, offer.state)
        if hosted.replica_id != offer.replica_id:
            raise ChunkRefused(f"the replica here is number {hosted.replica_id}")
        if not hosted.rebuilding and hosted.log.applied >= max(1, offer.first - 1):
            return hosted.log.applied
        if partition_id in self._fetches:
            self._fetches[partition_id][0].offer = offer
        elif len(self._fetches) < FETCHES_MAX:
            is_full = self._host.space is Space.EXHAUSTED
            if is_full and not offer.has_second_copy:  # Its state stays one to recover from.
                raise ChunkRefused(DISK_IS_FULL)
            self._host.adopt_secret(offer.state, offer.secret)
            if hosted.received is None:
                self._begin_receiving(hosted, offer, Received.nothing(offer.state, offer.until))
            assert hosted.received is not None
            if is_full:
                self._make_room(hosted, hosted.received.rest)
                raise ChunkRefused(DISK_IS_FULL)
            fetch = SnapshotFetch(self._resources, hosted, offer)
            task = self._host.loop.create_task(fetch.run())
            self._fetches[partition_id] = fetch, task
            task.add_done_callback(lambda _: self._fetches.pop(partition_id))
        return None

    def chunk_received(self, partition_id: int, chunk: Chunk) -> bool:
        """Store a snapshot's chunk. Return False if it is not needed. Raises ChunkRefused."""
        hosted = self._receiver(partition_id, chunk.state)
        if not hosted.rebuilding and hosted.log.applied >= chunk.until:
            return False
        if chunk.sequence == 0:
            self._host.adopt_secret(chunk.state, chunk.secret)
            self._begin_receiving(hosted, chunk, None)
            hosted.arrival = Arrival(self._host.now(), chunk.sender, chunk.size_bytes)
            old = chunk.state.owned_ranges()
            if self._host.space is Space.EXHAUSTED and chunk.has_second_copy:
                self._make_room(hosted, old)
        elif hosted.next_chunk is None or hosted.next_chunk[:2] != (chunk.transfer, chunk.sequence):
            raise ChunkRefused("this is not the chunk that comes next")
        elif (hosted.needs_snapshot or 0) > chunk.until:  # As a witness, it has skipped entries.
            raise ChunkRefused(f"this replica needs a state of index {hosted.needs_snapshot}")
        else:
            old = hosted.next_chunk[2]
        rest = chunk.rest_of(old)
        hosted.next_chunk = chunk.transfer, chunk.sequence + 1, rest
        for replaced in difference(old, rest):
            self._host.store.delete_range(*replaced)
        self._host.store.write(chunk.writes, sync=False)
        if hosted.arrival is not None:
            hosted.arrival.add(self._host.now(), size_of(chunk.writes))
        if chunk.message is not None:
            hosted.next_chunk, hosted.whole_since = None, self._resources.walker.mark()
            snapshot = chunk.message.snapshot
            self._host.guard(hosted, hosted.take_over, chunk.state, snapshot, chunk.timestamp)
        return True

    def _receiver(self, partition_id: int, coming: PartitionState) -> HostedReplica:
        hosted = self._host.partitions.get(partition_id)
        if hosted is None:
            raise ChunkRefused("no replica of the partition is here")
        if self._host.is_locked(coming):
            raise ChunkRefused("the key of its table is unavailable here")
        if hosted.stopped or self._host.is_source(coming):
            raise ChunkRefused("this replica has stopped")
        return hosted

    def _make_room(self, hosted: HostedReplica, old: Iterable[OwnedRange]) -> None:
        """Delete the old state of a full disk, which it may have filled. Needs a second copy."""
        for each in old:
            self._host.guard(hosted, delete_held, self._host.store, each)

    def _begin_receiving(
        self, hosted: HostedReplica, sent: Offer | Chunk, received: Received | None
    ) -> None:
        """Prepare for a snapshot: durably mark the old state as lost, and claim the new range.

        Partitions that the snapshot has absorbed end here too, because a replica of theirs that is
        behind would write old values over new ones.
        """
        coming, until = sent.state, sent.until
        try:
            self._lifecycle.check_identifiers(coming)
        except ValueError as error:
            raise ChunkRefused(str(error)) from None
        ended = [
            other
            for other in self._host.partitions.values()
            if other is not hosted and other.partition_id in coming.absorbed
        ]
        for other in ended:
            if self._is_awaited(other, hosted):
                raise ChunkRefused(f"partition {other.partition_id} here is being taken over")
        for owner in self._lifecycle.other_owners(coming):
            if owner not in coming.absorbed or owner not in self._host.partitions:
                raise ChunkRefused(f"partition {owner} here still owns a part of it")
        before = hosted.state
        if hosted.log.applied > until:
            raise ChunkRefused(f"this replica stands at {hosted.log.applied} already")
        if (hosted.needs_snapshot or 0) > until:
            raise ChunkRefused(f"this replica needs a state of index {hosted.needs_snapshot}")
        self._host.keep_time(hosted)
        self._host.store.write(hosted.begin_rebuilding(until, coming), sync=True)
        hosted.state, hosted.received = coming, received
        # What a split has given away. If it stays, the child's snapshot replaces it.
        if before is not None and sent.has_second_copy:
            self._lifecycle.delete_data(before, None)
        tombstones = [replica_operation(it.partition_id, ended_record(it.state)) for it in ended]
        self._host.sync.write_now([hosted.record(), *tombstones])
        if ended:
            self._host.store.sync()  # An ingested file is durable at once.
        for other in ended:
            self._lifecycle.end(other)

    def _is_awaited(self, right: HostedReplica, coming: HostedReplica) -> bool:
        """Return whether a replica here, other than `coming`, is about to absorb a frozen one."""
        frozen_for = None if right.state is None else right.state.frozen_for
        left = None if frozen_for is None else self._host.partitions.get(frozen_for.partition_id)
        if left is None or left is coming or left.state is None or left.rebuilding:
            return False
        return left.state.descriptor.generation == frozen_for


def _is_same(hosted: HostedReplica, raft: object) -> bool:
    """Return whether a replica that had this Raft has been neither rebuilt nor removed since."""
    return hosted.raft is raft and not (hosted.rebuilding or hosted.has_ended)
