"""Decides how a snapshot travels, and prepares this pod's replicas for those that arrive.

A leader sends item by item (`snapshot_transfer.py`) if the partition is small or the receiver runs
0.2.0 or older. Otherwise it only offers the snapshot, and the replica fetches it as files
(`snapshot_fetch.py`) from any peer (`snapshot_source.py`). Invariant: two partitions of this pod
never own the same key.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections.abc import Coroutine
from typing import Any

import orjson

from stator_core.engine.full_disk import Space
from stator_core.engine.partitions.received import Received
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats.item_format import Damaged
from stator_core.raft.messages import InstallSnapshot
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.raft_commit import size_of
from stator_node.engine.replicas.arrival import Arrival
from stator_node.engine.replicas.file_transport import TransferFailed, ask
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.lifecycle import ReplicaLifecycle
from stator_node.engine.replicas.snapshot_fetch import KEEP_AFTERWARDS_SECONDS, SnapshotFetch
from stator_node.engine.replicas.snapshot_parts import Offer
from stator_node.engine.replicas.snapshot_resources import SnapshotResources
from stator_node.engine.replicas.snapshot_source import SnapshotSource
from stator_node.engine.replicas.snapshot_transfer import (
    CHUNK_SECONDS_MAX,
    Chunk,
    ChunkRefused,
    content_of,
    send_snapshot,
)
from stator_node.engine.storage.log_store import ended_record, replica_operation
from stator_node.interfaces import StorageDamaged

logger = logging.getLogger(__name__)

PIECE_BYTES = 16 << 10  # A chunk is read in pieces, between which the loop may serve others.
FETCHES_MAX = 4  # Each has two files in staging at most.
RETRY_SECONDS = 1.0  # The receiver may be busy or gone; do not hurry it.


class Snapshots:
    """The transfers of one pod."""

    def __init__(self, resources: SnapshotResources, lifecycle: ReplicaLifecycle) -> None:
        self._resources, self._host = resources, resources.host
        self._lifecycle = lifecycle
        self._senders: dict[tuple[int, int], asyncio.Task[None]] = {}
        self._fetches: dict[int, tuple[SnapshotFetch, asyncio.Task[None]]] = {}
        self.source = SnapshotSource(resources)

    def stop(self) -> None:
        """Cancel all transfers."""
        for task in (*self._senders.values(), *(task for _, task in self._fetches.values())):
            task.cancel()
        self.source.stop()
        self._resources.files.stop()

    def send(
        self, partition: HostedReplica, message: InstallSnapshot, *, has_files: bool = False
    ) -> None:
        """Send or offer a snapshot. `has_files`: the receiver has fetched some files already."""
        host, resources = self._host, self._resources
        key = partition.partition_id, message.receiver
        node_id, state = partition.node_of(message.receiver), partition.state
        if node_id is None or state is None or key in self._senders:
            partition.raft.snapshot_finished(host.now(), message.receiver, delivered=False)
            return
        size = resources.size_of(partition)
        size_max = size + resources.growth_of(partition)
        is_large = has_files or size_max >= host.settings.snapshot_files_from_bytes
        # Sending items to an unreachable node would drop the log that is kept for its files.
        may_know_files = resources.knows_files(node_id) or not host.links.is_up(node_id)
        # Files need room here too, and this move may be what frees the disk.
        if is_large and may_know_files and host.space is not Space.EXHAUSTED:
            indexes = message.snapshot.index, partition.log.first_index()
            secret = host.secret_for_peer(state)
            offer = Offer(host.node_id, message.receiver, state, *indexes, size, secret)
            sending = self._offer(partition.partition_id, node_id, offer)
        else:
            sending = self._by_items(partition, node_id, state, message)

        async def send() -> None:
            if (index := await sending) is None:
                await asyncio.sleep(RETRY_SECONDS)
                partition.raft.snapshot_finished(host.now(), message.receiver, delivered=False)
            else:
                partition.applying.keep_log(message.receiver, index, KEEP_AFTERWARDS_SECONDS)
                partition.raft.snapshot_taken(host.now(), message.receiver, index)
            host.process_soon(partition)

        def ended(_: object) -> None:
            del self._senders[key]
            sending.close()  # It may never have begun.

        self._senders[key] = host.loop.create_task(send())
        self._senders[key].add_done_callback(ended)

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

    def _by_items(
        self,
        partition: HostedReplica,
        node_id: str,
        state: PartitionState,
        message: InstallSnapshot,
    ) -> Coroutine[Any, Any, int | None]:
        """Open the cursors now, while the applied state matches the message. Return the sending."""
        host, resources, index = self._host, self._resources, message.snapshot.index
        chunk_bytes = host.settings.snapshot_chunk_bytes
        piece_bytes, checks = (
            min(chunk_bytes, PIECE_BYTES),
            not resources.has_damaged_item(partition),
        )
        content = content_of(host.store, state, piece_bytes, checks=checks)
        sent = partition.partition_id, state, partition.log.newest_timestamp, content, message

        async def send() -> int | None:
            if resources.declines(partition):
                return None
            partition.applying.keep_log(message.receiver, index, math.inf)
            means = chunk_bytes, host.store, resources.limit, resources.size_of(partition)
            try:
                secret = host.secret_for_peer(state)
                is_sent = await send_snapshot(host.links, node_id, *sent, *means, secret)
                return index if is_sent else None
            except (StorageDamaged, Damaged) as damage:
                host.repair(partition, damage)  # The next leader sends the snapshot.
                return None
            finally:
                partition.applying.keep_log(message.receiver, index, 0)

        return send()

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
            self._host.adopt_secret(offer.state, offer.secret)
            if hosted.received is None:
                self._begin_receiving(hosted, offer.state, offer.until)
                # Claim the incoming range, so that no other replica takes or deletes it.
                hosted.state = offer.state
                hosted.received = Received.nothing(offer.state, offer.until)
                self._host.guard(hosted, self._host.sync.write_now, [hosted.record()])
            # Checked late: the old state may have filled it.
            if self._host.space is Space.EXHAUSTED:
                raise ChunkRefused("this node's disk is full")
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
            self._begin_receiving(hosted, chunk.state, chunk.until)
            self._lifecycle.delete_data(chunk.state, hosted)
            # Claim the incoming range, which a merge may have made larger than the old one.
            hosted.state = chunk.state
            self._host.guard(hosted, self._host.sync.write_now, [hosted.record()])
            hosted.arrival = Arrival(self._host.now(), chunk.sender, chunk.size_bytes)
        elif hosted.next_chunk != (chunk.transfer, chunk.sequence):
            raise ChunkRefused("this is not the chunk that comes next")
        elif (hosted.needs_snapshot or 0) > chunk.until:  # As a witness, it has skipped entries.
            raise ChunkRefused(f"this replica needs a state of index {hosted.needs_snapshot}")
        hosted.next_chunk = chunk.transfer, chunk.sequence + 1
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
        if hosted.stopped:
            raise ChunkRefused("this replica has stopped at an entry that it cannot apply")
        return hosted

    def _begin_receiving(self, hosted: HostedReplica, coming: PartitionState, until: int) -> None:
        """Prepare for a snapshot: durably mark the old state as lost, then delete its data.

        Partitions that the snapshot has absorbed end here too, because a replica of theirs that is
        behind would write old values over new ones.
        """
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
        operations = hosted.begin_rebuilding(until, coming)
        operations += [
            replica_operation(each.partition_id, ended_record(each.state)) for each in ended
        ]
        self._host.store.write(operations, sync=True)
        for other in ended:
            self._lifecycle.end(other)
        if before is not None:
            self._lifecycle.delete_data(before, hosted)

    def _is_awaited(self, right: HostedReplica, coming: HostedReplica) -> bool:
        """Return whether a replica here, other than `coming`, is about to absorb a frozen one."""
        frozen_for = None if right.state is None else right.state.frozen_for
        left = None if frozen_for is None else self._host.partitions.get(frozen_for.partition_id)
        if left is None or left is coming or left.state is None or left.rebuilding:
            return False
        return left.state.descriptor.generation == frozen_for
