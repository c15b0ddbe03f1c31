"""What all snapshots of a pod share: its worker, its limit on bytes, and the transport of files."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from stator_core.engine.full_disk import Space
from stator_core.engine.scheduling import Clients
from stator_node.engine.replicas.file_transport import FileTransport
from stator_node.engine.replicas.host import Host
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage.worker.range_walks import ALWAYS_WORTH_A_WORKER, Walker
from stator_node.engine.transport.byte_limit import ByteLimit
from stator_node.scheduler import scheduler_of

SMALL_FILE_BYTES: Final = 4 << 20


class SnapshotResources:
    def __init__(self, host: Host) -> None:
        self.host = host
        self.walker = Walker(host.store)  # `node.py` sets these four.
        self.size_of: Callable[[HostedReplica], int] = lambda _: 0  # an estimate, in bytes
        self.growth_of: Callable[[HostedReplica], int] = lambda _: 0  # at most, since that estimate
        self.room_bytes: Callable[[], int] = lambda: 0  # until the disk counts as full
        # A snapshot stops at a damaged item, unless its source is known to have one and does not
        # decline: then no better copy is left. See `rebuilding.py`.
        self.has_damaged_item: Callable[[HostedReplica], bool] = lambda _: False
        self.declines: Callable[[HostedReplica], bool] = lambda _: False
        # The survivor of a quorum recovery has no peer to be rebuilt from: `damaged_items.py`.
        self.removes_damage: Callable[[HostedReplica, Exception], bool] = lambda *_: False
        self.clients = Clients(host.served)
        is_scarce = partial(scheduler_of(host.loop).is_scarce_for, self.clients)
        self.limit = ByteLimit(host.loop.time, is_scarce)
        self.files = FileTransport(host.links, self.limit, host.settings.snapshot_chunk_bytes)

    def knows_files(self, node_id: str) -> bool:
        """Return whether a node is reached and takes snapshots as files, which releases do not."""
        link = self.host.links.route(node_id)
        return link is not None and link.peer is not None and link.peer.knows_files

    def file_bytes(self) -> int:
        """Return the size of a snapshot's files: small if room is short, or there is no worker.

        Without a worker the event loop itself waits for each file's sync.
        """
        size = min(self.host.settings.snapshot_file_bytes, self.walker.staging.file_bytes)
        is_easy = self.host.space is Space.AMPLE and self.walker.has_worker(ALWAYS_WORTH_A_WORKER)
        return size if is_easy else min(size, SMALL_FILE_BYTES)
