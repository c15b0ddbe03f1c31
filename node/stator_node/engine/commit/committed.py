"""Queues committed Raft entries until `replicas/applying.py` applies them in batches.

Raft hands entries out in parts, each with the configuration after its last entry. Invariant: that
configuration takes effect in the batch of that entry, so that every replica counts the same
membership changes.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable

from stator_core.engine.partitions.state import PartitionState
from stator_core.raft.messages import Configuration, Entry
from stator_node.engine.commit.group_commit import Group
from stator_node.interfaces import Operation


class Committed:
    """The entries that are committed and not applied, in the parts in which Raft gave them.

    `held_since` is the time in milliseconds since which the first entry has had to wait, or None.
    """

    def __init__(self) -> None:
        self._parts: deque[tuple[list[Entry], Configuration | None]] = deque()
        self.held_since: int | None = None

    def __bool__(self) -> bool:
        return bool(self._parts)

    def add(self, entries: list[Entry], configuration: Configuration | None) -> None:
        """Queue one part. `entries` must not be empty."""
        self._parts.append((entries, configuration))

    def entries(self) -> list[Entry]:
        """Return the entries of the first part. The queue must not be empty."""
        return self._parts[0][0]

    def take(self, count: int) -> Configuration | None:
        """Remove `count` entries of the first part. If that ends it, return its configuration."""
        entries, configuration = self._parts.popleft()
        if count == len(entries):
            return configuration
        self._parts.appendleft((entries[count:], configuration))
        return None

    def clear(self) -> None:
        self._parts.clear()
        self.held_since = None


class Batch:
    """The effects of several committed entries, which are stored in one write."""

    def __init__(self, state_before: PartitionState, applied_before: int) -> None:
        self.state_before = state_before
        self.applied_before = applied_before
        self.term = 0  # of its last entry
        self.is_changed = False  # the partition's state or its members have changed
        self.operations: list[Operation] = []
        self.groups: list[Group] = []  # the groups whose writers wait on this node
        # The children of its splits: those that get a replica on this node, and the others.
        self.children: list[PartitionState] = []
        self.refused_children: list[PartitionState] = []
        self.absorbed: PartitionState | None = None
        # Called with the batch's last index, when the store holds that entry and no later one.
        self.when_stored: Callable[[int], None] | None = None

    @property
    def ends_here(self) -> bool:
        """Whether no entry may follow: a scrub needs exactly this index, and a merge comes last."""
        return self.when_stored is not None or self.absorbed is not None
