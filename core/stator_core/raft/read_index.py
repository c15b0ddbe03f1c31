"""ReadIndex: reads that wait for a quorum to confirm the leader (thesis 6.4), in batches.

All reads that arrive between two Readies form one batch. The batch gets a number, its *context*,
which heartbeats carry to the peers and back. When a quorum has echoed a context, no later leader
had been elected when the reads of that batch and all earlier ones began. Each may be served once
the commit index noted with its batch is applied. A leader with a lease needs none of this.

Invariant: contexts grow, and a batch's index is the leader's commit index at or after the moment
its reads arrived.
"""

from __future__ import annotations

from collections import deque

from stator_core.raft.messages import NO_CONTEXT, ReadState


class ReadQueue:
    """The waiting reads of one leadership. They are dropped unanswered when it ends."""

    __slots__ = ("_batches", "_open", "context", "pending")

    def __init__(self) -> None:
        self._open: list[object] = []  # no heartbeat has left since these arrived
        self._batches: deque[tuple[int, int, list[object]]] = deque()  # context, index, reads
        self.context = NO_CONTEXT  # the newest batch's
        self.pending = 0

    def add(self, context: object) -> None:
        """Queue a read. `context` is the caller's handle for it, not a batch's number."""
        self._open.append(context)
        self.pending += 1

    @property
    def has_open(self) -> bool:
        return bool(self._open)

    @property
    def has_batches(self) -> bool:
        return bool(self._batches)

    def close_batch(self, commit: int) -> int:
        """Make a batch of the reads that have arrived, and return its context for heartbeats."""
        assert self._open
        self.context += 1
        self._batches.append((self.context, commit, self._open))
        self._open = []
        return self.context

    def confirm(self, context: int) -> list[ReadState]:
        """Release the batch whose context a quorum has echoed, and all earlier ones."""
        released: list[ReadState] = []
        while self._batches and self._batches[0][0] <= context:
            _, index, reads = self._batches.popleft()
            released.extend(ReadState(read, index) for read in reads)
        self.pending -= len(released)
        return released
