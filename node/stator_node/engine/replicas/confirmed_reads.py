"""Strong reads that wait for a quorum to confirm the leader, because it has no lease.

The promise: a strong read sees every write that was answered before it began. Writes are answered
after the leader has applied them, so it is enough to show that no later leader has answered any.

A lease shows that without a message, because a quorum has promised not to vote until it ends
(`HostedReplica.confirm_lead`; Ongaro's thesis, 6.4.1). Otherwise the read waits here: Raft notes
its commit index and asks a quorum, and the read runs once that index is applied (thesis, 6.4).

What would break it: reading because `raft.leads` is true. A leader that was cut off or paused still
believes so while its successor answers writes. `raft/lease.py` has the lease's proof.
"""

from __future__ import annotations

from stator_core.raft.raft import Raft
from stator_core.raft.refusals import Refusal
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.pending import Pending


class PendingReads:
    """The waiting reads of one replica."""

    def __init__(self) -> None:
        self._asked: dict[Pending[None], None] = {}  # in the order of asking
        self.confirmed: list[tuple[int, Pending[None]]] = []  # (index to apply, waiting read)

    def ask(self, raft: Raft, now: int) -> Pending[None]:
        """Have Raft ask a quorum. If it cannot, the result has already failed with NotLeading."""
        waiting: Pending[None] = Pending()
        if not raft.leads:
            waiting.fail(NotLeading())
            return waiting
        try:
            raft.read_index(now, waiting)
        except Refusal:
            waiting.fail(NotLeading())
            return waiting
        self._asked[waiting] = None
        return waiting

    def confirm(self, waiting: object, index: int) -> None:
        """Note that a quorum has answered, so this read may run once `index` is applied."""
        assert isinstance(waiting, Pending)
        if waiting in self._asked:  # Otherwise `fail` has answered it already.
            del self._asked[waiting]
            self.confirmed.append((index, waiting))

    def answer(self, applied: int) -> None:
        """Release the confirmed reads whose index is applied."""
        waiting, self.confirmed = self.confirmed, []
        for index, read in waiting:
            if index <= applied:
                read.resolve(None)
            else:
                self.confirmed.append((index, read))

    def fail(self) -> None:
        """Fail every waiting read with NotLeading, because this replica no longer leads."""
        waiting = [read for _, read in self.confirmed]
        waiting += self._asked
        self.confirmed, self._asked = [], {}
        for read in waiting:
            read.fail(NotLeading())
