"""Strong reads that wait for a quorum to confirm the leader, where its lease does not.

In: reads, Raft's confirmations and the applied index, from `hosted.py`. Out: each read is told
once that it may go on, or that another replica leads. Invariant: none goes on before all is applied
that was committed when it asked.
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
        self.confirmed: list[tuple[int, Pending[None]]] = []  # (index to be applied, who waits)

    def ask(self, raft: Raft, now: int) -> Pending[None]:
        """Have Raft ask a quorum. What is returned has failed already where it cannot."""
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
        """A quorum has answered: this read may go on once `index` is applied."""
        assert isinstance(waiting, Pending)
        if waiting in self._asked:  # Else it has heard that the leadership is lost.
            del self._asked[waiting]
            self.confirmed.append((index, waiting))

    def answer(self, applied: int) -> None:
        """Let those go on for which enough is applied."""
        waiting, self.confirmed = self.confirmed, []
        for index, read in waiting:
            if index <= applied:
                read.resolve(None)
            else:
                self.confirmed.append((index, read))

    def fail(self) -> None:
        """Nobody is told that it may read here."""
        waiting = [read for _, read in self.confirmed]
        waiting += self._asked
        self.confirmed, self._asked = [], {}
        for read in waiting:
            read.fail(NotLeading())
