"""What the parts of a replica need from their replica and from their pod.

These are base classes because `hosted_replica.py` and `replica_host.py` import those parts, and
compiled code would look a Protocol's members up by name. The replica's type is a parameter, so that
the pod gets a whole `HostedReplica` handed back.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Protocol

from stator_core.clock import HybridClock
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.messages import Configuration, Message
from stator_core.raft.raft import Raft
from stator_core.raft.ready import Ready
from stator_core.raft.settings import Settings
from stator_node.engine.commit.committed import Batch
from stator_node.engine.commit.raft_commit import RaftCommit, WritesInFlight
from stator_node.engine.replicas.sync_loop import SyncLoop
from stator_node.engine.storage.log_store import LogStore
from stator_node.engine.transport.links import Links
from stator_node.interfaces import ItemStore, Operation


class ReplicaParts(ABC):
    """What `applying.py` and `proposing.py` need of `HostedReplica`."""

    partition_id: int
    raft: Raft
    log: LogStore
    commit: RaftCommit
    state: PartitionState | None
    configuration: Configuration
    range_since: int | None
    rebuilding: bool
    writing: int
    on_stored: dict[str, Callable[[list[Operation]], None]]

    @property
    @abstractmethod
    def may_propose(self) -> bool: ...

    @property
    @abstractmethod
    def may_write(self) -> bool: ...

    @abstractmethod
    def handle(self, ready: Ready) -> None: ...

    @abstractmethod
    def record(self) -> Operation: ...


# Applies an entry of one kind. Given the replica, the entry's timestamp and its body, it adds the
# same writes to the batch on every replica. The store does not show the batch's earlier entries
# yet. Returns False, having added nothing, if the entry has to wait. Raises EntryRefused.
type Applier[Hosted] = Callable[[Hosted, int, bytes, Batch], bool]


class SplitsAndMerges(Protocol):
    """What splits and merges do to the pod's other replicas. `lifecycle.py` implements it."""

    def child_born(
        self, child: PartitionState, operations: list[Operation], timestamp: int
    ) -> bool:
        """Add the first records of a split's child to `operations`. `child_stored` must follow.

        Returns False if the child cannot be hosted here, or the pod knows it already. Then
        `child_refused` must follow instead, once the parent's smaller range is stored.
        """

    def child_refused(self, child: PartitionState) -> None:
        """Delete the child's data, except for what another replica here owns."""

    def child_stored(self, child: PartitionState) -> None:
        """Start running a child whose first records are stored."""

    def absorb(self, right: PartitionState, operations: list[Operation]) -> bool:
        """Add the tombstone of a merge's right side to `operations`. `absorbed` must follow.

        Returns False if it is not frozen here yet. Raises ReplicaDamaged if it never will be.
        """

    def absorbed(self, right: PartitionState) -> None:
        """End a merged replica whose tombstone is stored. Its items are its neighbour's now."""


class ReplicaContext[Hosted: ReplicaParts](ABC):
    """What a hosted replica needs from its pod."""

    store: ItemStore
    sync: SyncLoop
    links: Links
    writes_in_flight: WritesInFlight
    stamps: HybridClock
    knows_time: bool  # False until the pod has learned the cluster's time
    settings: Settings
    random_below: Callable[[int], int]
    is_unfit: bool  # whether the pod should lead only what no other can
    is_busy: bool  # whether so many partitions are awake that commits of writes go unannounced
    appliers: dict[EntryKind, Applier[Hosted]]  # the kinds of entry that are registered
    on_changed: Callable[[Hosted], None]  # Its leader, range, members or table have changed.
    on_diverged: Callable[[str], None]  # This node leads without an entry that is committed here.
    on_feed_changed: Callable[[Hosted], None]  # A leader with feed consumers has applied entries.
    on_open: Callable[[Hosted], None]  # A leader has locks or decisions, which recovery must watch.
    on_log_grown: Callable[[int], None]  # A replica has applied entries of so many bytes.
    splits_and_merges: SplitsAndMerges

    @abstractmethod
    def now(self) -> int:
        """Monotonic milliseconds, for Raft."""

    @abstractmethod
    def now_milliseconds(self) -> int:
        """Milliseconds since the epoch, for timestamps."""

    @abstractmethod
    def send(self, partition: Hosted, message: Message) -> None:
        """Send a Raft message. An InstallSnapshot starts the transfer of the applied state."""

    @abstractmethod
    def process_soon(self, partition: Hosted) -> None:
        """Call `partition.process()` in a later iteration of the event loop."""

    @abstractmethod
    def apply_soon(self, partition: Hosted) -> None:
        """Apply its committed writes at the end of the loop iteration, with all the others."""
