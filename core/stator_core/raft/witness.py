"""A witness: a replica that has its log but no state, and takes part when its group has no leader.

A replica is silent while a snapshot replaces its state. If another voter is lost meanwhile, the
third has no majority, and without a leader nobody finishes the snapshot. So a pre-vote starts an
ordinary `Raft` from the stored term, vote and log. That Raft votes and stores entries, and its
committed entries are not applied.

This is safe because Raft's rules depend on the term, the vote and the log, and never on the state
machine. To its peers, a witness is a replica that restarts now and then, loses some messages, and
is slow to apply.

What would break it: a witness whose disk has lost entries that it acknowledged. It could elect a
leader that lacks them, so the shell must not start one after `EntriesLost`.

It is safe in each part of Raft's proof. A term has one leader, because a replica has one active
Raft at a time, which starts only when the writes of the last are durable. A leader has every
committed entry, because a snapshot keeps the entries after its index. Skipping to the leader's
applied position is InstallSnapshot with the items following later, so no older snapshot is taken
afterwards. Leases hold, because every Raft that starts refuses to vote for one election timeout,
and a witness serves no read or write. Quorums overlap, because it campaigns only if it could follow
the membership changes in its log. A witness with entries that the whole replica lacks leads just
long enough to send them.
"""

from __future__ import annotations

from collections.abc import Callable

from stator_core.raft.dispatch import FROM_LEADER, NOT_SENT
from stator_core.raft.messages import (
    FOLLOWER,
    NO_REPLICA,
    Heartbeat,
    InstallSnapshot,
    Message,
    RequestVote,
    SnapshotMetadata,
    TimeoutNow,
)
from stator_core.raft.progress import SNAPSHOT
from stator_core.raft.raft import Raft
from stator_core.raft.ready import Ready


class Witness:
    """Decides which events reach the Raft of a replica without a state.

    After a method has raised ReplicaDamaged, the shell must call `found_damage`.
    """

    def __init__(self, start: Callable[[], Raft | None]) -> None:
        """`start` makes a Raft from what is stored, or returns None if that is not safe now."""
        self._start = start
        self.raft: Raft | None = None  # None while the group does not need this replica
        self._first_term = 0  # the term in which `raft` was started
        self._can_read_log = True
        self._successor = NO_REPLICA  # the candidate that lacks entries of this log
        self._heartbeat_commit = 0
        self._is_stalled = False

    def found_damage(self) -> None:
        """Stop the Raft. The next one reads no old entries, and therefore never leads."""
        self.raft, self._can_read_log = None, False

    def step(self, now: int, message: Message) -> None:
        """Handle a message from a peer. Raises MessageRefused, ReplicaDamaged."""
        if self.raft is None and isinstance(message, RequestVote) and message.pre_vote:
            self.raft = self._start()
            self._first_term = 0 if self.raft is None else self.raft.term
        if (raft := self.raft) is None or isinstance(message, TimeoutNow):
            return
        if type(message) in FROM_LEADER and message.term >= raft.term:
            is_new_term = message.term == raft.term and raft.term > self._first_term
            if not (is_new_term and raft.state.vote == message.sender):
                self.raft = None  # This leader was elected without the witness.
                return
        raft.step(now, message)
        if isinstance(message, Heartbeat):
            self._is_stalled = message.leader_commit <= self._heartbeat_commit
            self._heartbeat_commit = message.leader_commit
        elif isinstance(message, RequestVote) and message.pre_vote:
            self._campaign_if_ahead(now, raft, message)

    def _campaign_if_ahead(self, now: int, raft: Raft, candidate: RequestVote) -> None:
        """Campaign if the candidate lacks entries of this log, because only a leader sends them."""
        log = raft.state.log
        if log.up_to_date(candidate.last_log_index, candidate.last_log_term):
            return
        if self._can_read_log and candidate.last_log_index >= log.first_index - 1:
            self._successor = candidate.sender
            raft.campaign(now)

    def tick(self, now: int) -> None:
        """Run the timers of a campaign or a leadership. A witness begins no campaign by a timer."""
        if (raft := self.raft) is None or raft.role is FOLLOWER:
            return
        raft.tick(now)
        peer = raft.state.progress.get(self._successor)
        if (
            peer is None
            or peer.match == raft.last_index
            or peer.state is SNAPSHOT
            or now - peer.heard_at > raft.state.settings.election_timeout
        ):
            raft.resign(now)  # The successor has the whole log, or cannot get it from here.

    def take_stalled_leader(self) -> int:
        """Return the leader, once, if its heartbeats show no progress here. Else NO_REPLICA.

        Its log may no longer reach back to this one. The shell then asks it for the position of
        its applied state, and calls `skip_to`.
        """
        is_stalled, self._is_stalled = self._is_stalled, False
        return self.raft.leader if is_stalled and self.raft is not None else NO_REPLICA

    def skip_to(self, now: int, leader: int, position: SnapshotMetadata) -> None:
        """Continue the log from a position that the leader has applied, as after a snapshot."""
        raft = self.raft
        if raft is not None and raft.leader == leader and position.term <= raft.term:
            own = raft.state.replica
            raft.step(now, InstallSnapshot(leader, own, raft.term, position, NOT_SENT))

    def ready(self, now: int) -> Ready | None:
        """Return what must be stored and sent. The shell ignores the committed entries."""
        if (raft := self.raft) is None:
            return None
        log = raft.state.log
        if not self._can_read_log:
            log.handed_out = max(log.handed_out, min(log.commit, log.persisted))
        ready = raft.ready()
        raft.applied(now, log.handed_out)  # This frees their memory. The stored log keeps them.
        if ready is not None:
            ready.messages = [it for it in ready.messages if not isinstance(it, InstallSnapshot)]
        return ready
