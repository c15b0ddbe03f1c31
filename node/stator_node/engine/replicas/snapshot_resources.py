"""What all snapshots of a pod share: its worker, its limit on bytes, and the transport of files."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Final

import orjson

from stator_core.engine.full_disk import Space
from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.scheduling import Clients
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.file_transport import FileTransport, TransferFailed, ask
from stator_node.engine.replicas.host import Host
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.snapshot_parts import End, without_checksum
from stator_node.engine.storage.worker.range_walks import ALWAYS_WORTH_A_WORKER, Walker
from stator_node.engine.transport.byte_limit import ByteLimit
from stator_node.scheduler import scheduler_of

SMALL_FILE_BYTES: Final = 4 << 20
ANSWER_SECONDS_MAX: Final = 2.0


class SnapshotResources:
    def __init__(self, host: Host) -> None:
        self.host = host
        self.walker = Walker(host.store)  # `node.py` sets these four.
        self.size_of: Callable[[HostedReplica], int] = lambda _: 0  # an estimate, in bytes
        self.growth_of: Callable[[HostedReplica], int] = lambda _: 0  # at most, since that estimate
        self.room_bytes: Callable[[], int] = lambda: 0  # until the disk counts as full
        self.clients = Clients(host.served)
        is_scarce = partial(scheduler_of(host.loop).is_scarce_for, self.clients)
        self.limit = ByteLimit(host.loop.time, is_scarce)
        self.files = FileTransport(host.links, self.limit, host.settings.snapshot_chunk_bytes)

    async def whole_peers(self, hosted: HostedReplica, index: int, without: int = 0) -> int:
        """Count the other voters that say that they have all items, and have applied `index`."""
        voters = () if hosted.state is None else hosted.state.descriptor.voters
        peers = [
            it.replica_id for it in voters if it.replica_id not in (hosted.replica_id, without)
        ]
        states = await asyncio.gather(*(self.state_of(hosted, peer, index) for peer in peers))
        return sum(state is not None for state in states)

    async def state_of(
        self, hosted: HostedReplica, replica_id: int, index: int = 0
    ) -> PartitionState | None:
        """Return a peer's state, if that peer says that it is whole and has applied `index`."""
        if (node_id := hosted.node_of(replica_id)) is None:
            return None
        members = {"at_least": index, "to_pause": True}
        asked = OperationCode.SNAPSHOT_END, members, ANSWER_SECONDS_MAX
        try:
            answer = await ask(self.host.links, node_id, hosted.partition_id, *asked)
            return End.from_json(orjson.loads(without_checksum(answer))).state
        except TransferFailed, ValueError:
            return None

    def file_bytes(self) -> int:
        """Return the size of a snapshot's files: small if room is short, or there is no worker.

        Without a worker the event loop itself waits for each file's sync.
        """
        size = min(self.host.settings.snapshot_file_bytes, self.walker.staging.file_bytes)
        is_easy = self.host.space is Space.AMPLE and self.walker.has_worker(ALWAYS_WORTH_A_WORKER)
        return size if is_easy else min(size, SMALL_FILE_BYTES)
