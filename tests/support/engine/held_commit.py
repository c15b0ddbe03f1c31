"""A leader's `RaftCommit` without Raft: its entries are committed when the test says so."""

from __future__ import annotations

from stator_core.model.formats.transaction_format import Attempt, Effect, Lock
from stator_node.engine.commit.raft_commit import RaftCommit
from stator_node.memory import MemoryItemStore


class HeldCommit(RaftCommit):
    """The leader has its lease."""

    def __init__(self):
        super().__init__(MemoryItemStore(), lambda: None, lambda: True)

    def apply(self, *writes):
        """Commit and apply all that is staged, and these writes."""
        self.answer_after(self.stage_together(writes), b"")
        while (group := self.take()) is not None:
            self.store.write(group.operations, sync=True)
            self.applied(group)


def lock_on(item_key, prepared_at=1):
    """A condition check's lock. Its attempt's primary is the item's own partition."""
    return Lock(item_key, Attempt(bytes(16), item_key[:12]), prepared_at, Effect.NONE)
