"""Sends this pod's snapshots, and prepares its replicas to install those that arrive.

In: Raft's request to send a state, and chunks from peers (`snapshot_transfer.py`). Out: one
transfer for each receiver; a whole state for a replica to take over. Invariant: two partitions of
this pod never own one key.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Protocol

from stator_core.engine.partitions.state import PartitionState
from stator_core.raft.messages import (
    InstallSnapshot,
)
from stator_core.raft.settings import Settings
from stator_node.engine.replicas.arrival import Arrival
from stator_node.engine.replicas.hosted import HostedPartition
from stator_node.engine.replicas.lifecycle import ReplicaLifecycle
from stator_node.engine.replicas.owned_data import share_data
from stator_node.engine.replicas.snapshot_transfer import (
    Chunk,
    ChunkRefused,
    content_of,
    send_snapshot,
)
from stator_node.engine.storage.log_store import ended_record, replica_operation
from stator_node.engine.transport.byte_limit import ByteLimit
from stator_node.engine.transport.links import Links
from stator_node.interfaces import ItemStore, Operation

PIECE_BYTES = 16 << 10  # A chunk is read in pieces, between which the loop may serve others.


class Host(Protocol):
    """Who runs the replicas."""

    links: Links
    settings: Settings
    store: ItemStore
    loop: asyncio.AbstractEventLoop
    partitions: dict[int, HostedPartition]

    def now(self) -> int: ...

    def process_soon(self, partition: HostedPartition) -> None: ...

    def guard(self, hosted: HostedPartition, work: Callable[[], None]) -> None: ...

    def is_locked(self, state: PartitionState | None) -> bool: ...

    def keep_time(self, hosted: HostedPartition) -> None: ...


class Snapshots:
    """The transfers of one pod."""

    def __init__(self, host: Host, lives: ReplicaLifecycle) -> None:
        self._host = host
        self._lifecycle = lives
        self._senders: dict[tuple[int, int], asyncio.Task[None]] = {}
        self.limit = ByteLimit(host.loop.time)
        self.size_of: Callable[[HostedPartition], int] = lambda _: 0  # an estimate, in bytes

    def stop(self) -> None:
        """Send no further."""
        for task in self._senders.values():
            task.cancel()

    def send(self, partition: HostedPartition, message: InstallSnapshot) -> None:
        """Begin to send what is applied now, and `message` behind it."""
        key = partition.partition_id, message.receiver
        node_id = partition.node_of(message.receiver)
        state = partition.state
        if node_id is None or state is None or key in self._senders:
            partition.raft.snapshot_finished(self._host.now(), message.receiver, delivered=False)
            return
        # Now: what is applied is what the message says.
        chunk_bytes = self._host.settings.snapshot_chunk_bytes
        content = content_of(self._host.store, state, min(chunk_bytes, PIECE_BYTES))
        timestamp = partition.log.newest_timestamp

        async def send() -> None:
            arrived = await send_snapshot(
                self._host.links,
                node_id,
                partition.partition_id,
                state,
                timestamp,
                content,
                message,
                chunk_bytes,
                self._host.store,
                self.limit,
                self.size_of(partition),
            )
            if not arrived:
                await asyncio.sleep(1.0)  # The receiver may be busy or gone; do not hurry it.
            partition.raft.snapshot_finished(self._host.now(), message.receiver, delivered=arrived)
            self._host.process_soon(partition)

        task = self._host.loop.create_task(send())
        self._senders[key] = task
        task.add_done_callback(lambda _: self._senders.pop(key, None))

    def chunk_received(self, partition_id: int, chunk: Chunk) -> bool:
        """A piece of a snapshot. False: all of it is here already. Raises ChunkRefused."""
        hosted = self._host.partitions.get(partition_id)
        if hosted is None:
            raise ChunkRefused("no replica of the partition is here")
        if self._host.is_locked(chunk.state):
            raise ChunkRefused("the key of its table is away here")
        if hosted.stopped:
            raise ChunkRefused("this replica has stopped at an entry that it cannot apply")
        if not hosted.rebuilding and hosted.log.applied >= chunk.until:
            return False
        if chunk.sequence == 0:
            self._begin_receiving(hosted, chunk)
            hosted.arrival = Arrival(self._host.now(), chunk.sender, chunk.size_bytes)
        elif hosted.next_chunk != (chunk.transfer, chunk.sequence):
            raise ChunkRefused("this is not the chunk that comes next")
        hosted.next_chunk = chunk.transfer, chunk.sequence + 1
        operations: list[Operation] = [*chunk.writes]
        self._host.store.write(operations, sync=False)
        if hosted.arrival is not None:
            size = sum([len(key) + len(value or b"") for _, key, value in operations])
            hosted.arrival.add(self._host.now(), size)
        if chunk.message is not None:
            hosted.next_chunk = None
            snapshot = chunk.message.snapshot
            self._host.guard(
                hosted, lambda: hosted.take_over(chunk.state, snapshot, chunk.timestamp)
            )
        return True

    def _begin_receiving(self, hosted: HostedPartition, chunk: Chunk) -> None:
        """Prepare for a snapshot: forget the old state durably, then delete what is left of it.

        Whoever is in what comes ends here with it: a replica that is behind would write old values
        over new ones.
        """
        try:
            self._lifecycle.check_identifiers(chunk.state)
        except ValueError as error:
            raise ChunkRefused(str(error)) from None
        ended = [
            other
            for other in self._host.partitions.values()
            if other is not hosted and other.partition_id in chunk.state.absorbed
        ]
        for other in ended:
            if self._is_awaited(other, hosted):
                raise ChunkRefused(f"partition {other.partition_id} here is being taken over")
        for other in self._host.partitions.values():
            if other is hosted or other in ended or other.state is None:
                continue
            if share_data(chunk.state, other.state):
                raise ChunkRefused(f"partition {other.partition_id} here still owns a part of it")
        before = hosted.state
        if hosted.log.applied > chunk.until:
            raise ChunkRefused(f"this replica stands at {hosted.log.applied} already")
        self._host.keep_time(hosted)
        operations = hosted.begin_rebuilding(chunk.until, chunk.state)
        operations += [
            replica_operation(each.partition_id, ended_record(each.state)) for each in ended
        ]
        self._host.store.write(operations, sync=True)
        for other in ended:
            self._lifecycle.end(other)
        if before is not None:
            self._lifecycle.delete_data(before, hosted)
        self._lifecycle.delete_data(chunk.state, hosted)

    def _is_awaited(self, right: HostedPartition, coming: HostedPartition) -> bool:
        """Whether a partition here, other than who comes, is about to take over a frozen one."""
        frozen_for = None if right.state is None else right.state.frozen_for
        left = None if frozen_for is None else self._host.partitions.get(frozen_for.partition_id)
        if left is None or left is coming or left.state is None or left.rebuilding:
            return False
        return left.state.descriptor.generation == frozen_for
