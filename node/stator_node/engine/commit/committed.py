"""Queues committed Raft entries and hands them to the state machine in batches.

In: what Raft hands out (`replicas/applying.py`): entries, and the configuration after the last of
them. Out: the part that is applied next, and what a batch gathers while its entries are applied.
Invariant: a configuration takes effect in the batch of the last entry of its part, so that every
replica counts the same changes of members.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field

from stator_core.engine.partitions.state import PartitionState
from stator_core.raft.messages import Configuration, Entry
from stator_node.engine.commit.group_commit import Group
from stator_node.interfaces import Operation


class Committed:
    """Entries that are committed and not applied, in the parts in which Raft gave them.

    `held_since`: since when (milliseconds) the first one cannot be applied; None: it can.
    """

    def __init__(self) -> None:
        self._parts: deque[tuple[list[Entry], Configuration | None]] = deque()
        self.held_since: int | None = None

    def __bool__(self) -> bool:
        return bool(self._parts)

    def add(self, entries: list[Entry], configuration: Configuration | None) -> None:
        """Raft has handed them out. `entries` are not empty."""
        self._parts.append((entries, configuration))

    def entries(self) -> list[Entry]:
        """Those of the first part. Only where there is one."""
        return self._parts[0][0]

    def take(self, count: int) -> Configuration | None:
        """So many of the first part are applied. The configuration that takes effect with it."""
        entries, configuration = self._parts.popleft()
        if count == len(entries):
            return configuration
        self._parts.appendleft((entries[count:], configuration))
        return None

    def clear(self) -> None:
        self._parts.clear()
        self.held_since = None


@dataclass(slots=True)
class Batch:
    """What committed entries do together, in one write to the store."""

    state_before: PartitionState
    applied_before: int
    term: int = 0  # of its last entry
    is_changed: bool = False  # the partition's state, or its members
    operations: list[Operation] = field(default_factory=list)
    groups: list[Group] = field(default_factory=list)  # whose writers wait here
    children: list[PartitionState] = field(default_factory=list)
    strangers: list[PartitionState] = field(default_factory=list)  # who have no replica here
    absorbed: PartitionState | None = None
    # Called with the index of the entry that asked, when the store holds it and nothing later.
    when_stored: Callable[[int], None] | None = None

    @property
    def ends_here(self) -> bool:
        """A digest is of that very index, and who takes over stands alone in its batch's end."""
        return self.when_stored is not None or self.absorbed is not None
