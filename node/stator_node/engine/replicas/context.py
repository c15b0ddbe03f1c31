"""The context that a hosted replica needs from its pod, as a Protocol.

`host.PartitionHost` is the product's. The replica's type is a parameter: it is only handed back.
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

# Applies an entry of one kind: given the replica, the entry's timestamp and its body, it adds to
# the batch, the same on every replica. The store does not show the batch's earlier entries yet.
# False: the entry has to wait, and nothing was added. Raises EntryRefused.
Applier = Callable[[Hosted_contra, int, bytes, Batch], bool]


class Lineage(Protocol):
    """What splits and merges do to the pod's other replicas. The product's is in `lifecycle.py`."""

    def child_born(
        self, child: PartitionState, operations: list[Operation], timestamp: int
    ) -> bool:
        """A split of this timestamp makes a partition here: add its first records to `operations`.

        False if this pod knows it already, or by another replica. `child_stored` follows when
        they are written, or `child_refused` when the parent owns less.
        """

    def child_refused(self, child: PartitionState) -> None:
        """What the split took from the parent is nobody's here: it can go."""

    def child_stored(self, child: PartitionState) -> None:
        """The records of a child are written: it can begin to live."""

    def absorb(self, right: PartitionState, operations: list[Operation]) -> bool:
        """A merge ends this partition here: add what ends it to `operations`.

        `absorbed` follows when they are written. False: it is not frozen here yet. Raises
        ReplicaDamaged where it never will be.
        """

    def absorbed(self, right: PartitionState) -> None:
        """The records that end a partition are written: its items are its neighbour's."""


class ReplicaContext(Protocol[Hosted_contra]):
    """What a hosted partition needs of its pod. `host.PartitionHost` is the product's."""

    store: ItemStore
    sync: SyncLoop
    stamps: HybridClock
    knows_time: bool  # False until the pod has learned the cluster's time
    settings: Settings
    random_below: Callable[[int], int]
    is_unfit: bool  # whether the pod should lead only what no other can

    @property
    def lives(self) -> Lineage:
        """Who makes and ends replicas here."""

    @property
    def appliers(self) -> Mapping[EntryKind, Applier[Hosted_contra]]:
        """The kinds of entry that are registered."""

    def now(self) -> int:
        """Monotonic milliseconds, for Raft."""

    def now_milliseconds(self) -> int:
        """Milliseconds since the epoch, for timestamps."""

    def send(self, partition: Hosted_contra, message: Message) -> None:
        """Send a Raft message to its receiver; before an InstallSnapshot, all that is applied."""

    def process_soon(self, partition: Hosted_contra) -> None:
        """Call `partition.process()` in a later turn of the event loop."""

    def apply_soon(self, partition: Hosted_contra) -> None:
        """Apply its committed writes at the end of the pod's turn, with those of all others."""

    def followed(self, partition: Hosted_contra) -> None:
        """Something has been applied here that somebody may follow."""

    def has_open(self, partition: Hosted_contra) -> None:
        """It leads, and has locks or decisions that somebody must see to."""

    def changed(self, partition: Hosted_contra) -> None:
        """Leader, range, members or table have changed: tell who wants to know."""
