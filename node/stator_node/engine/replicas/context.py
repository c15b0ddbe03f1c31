"""What a hosted replica needs from its pod, as Protocols that `ReplicaHost` implements.

The replica's type is a parameter, because the pod only gets it handed back.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Protocol, TypeVar

from stator_core.clock import HybridClock
from stator_core.engine.partitions.state import PartitionState
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.messages import Message
from stator_core.raft.settings import Settings
from stator_node.engine.commit.committed import Batch
from stator_node.engine.replicas.sync_loop import SyncLoop
from stator_node.interfaces import ItemStore, Operation

Hosted_contra = TypeVar("Hosted_contra", contravariant=True)

# Applies an entry of one kind. Given the replica, the entry's timestamp and its body, it adds the
# same writes to the batch on every replica. The store does not show the batch's earlier entries
# yet. Returns False, having added nothing, if the entry has to wait. Raises EntryRefused.
Applier = Callable[[Hosted_contra, int, bytes, Batch], bool]


class Lineage(Protocol):
    """What splits and merges do to the pod's other replicas. `lifecycle.py` implements it."""

    def child_born(
        self, child: PartitionState, operations: list[Operation], timestamp: int
    ) -> bool:
        """Add the first records of a split's child to `operations`. `child_stored` must follow.

        Returns False if the child has no place here, or the pod knows it already. Then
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


class ReplicaContext(Protocol[Hosted_contra]):
    """What a hosted replica needs from its pod."""

    store: ItemStore
    sync: SyncLoop
    stamps: HybridClock
    knows_time: bool  # False until the pod has learned the cluster's time
    settings: Settings
    random_below: Callable[[int], int]
    is_unfit: bool  # whether the pod should lead only what no other can
    is_busy: bool  # whether so many partitions are awake that commits of writes go unannounced

    @property
    def lifecycle(self) -> Lineage:
        """Creates and ends the pod's replicas."""

    @property
    def appliers(self) -> Mapping[EntryKind, Applier[Hosted_contra]]:
        """The kinds of entry that are registered."""

    def now(self) -> int:
        """Monotonic milliseconds, for Raft."""

    def now_milliseconds(self) -> int:
        """Milliseconds since the epoch, for timestamps."""

    def send(self, partition: Hosted_contra, message: Message) -> None:
        """Send a Raft message. An InstallSnapshot starts the transfer of the applied state."""

    def process_soon(self, partition: Hosted_contra) -> None:
        """Call `partition.process()` in a later turn of the event loop."""

    def apply_soon(self, partition: Hosted_contra) -> None:
        """Apply its committed writes at the end of the pod's turn, with those of all others."""

    def followed(self, partition: Hosted_contra) -> None:
        """Wake the feed consumers, because the leader has applied entries."""

    def has_open(self, partition: Hosted_contra) -> None:
        """Note that a leader has locks or decisions, which recovery must watch."""

    def changed(self, partition: Hosted_contra) -> None:
        """Note that the leader, range, members or table have changed."""
