"""One replica's Raft state, and the outbox from which its next Ready is made.

`raft.py` creates the state, and the other modules are functions over it. Its methods are the few
steps that they share. Times are milliseconds of this replica's monotonic clock. `now` is the time
of the event being handled, so a message's send time is never later than its real departure.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Final

from stator_core.raft.log import BOOTSTRAP_TERM, Log
from stator_core.raft.membership import check_configuration
from stator_core.raft.messages import (
    FOLLOWER,
    LEADER,
    NO_REPLICA,
    Configuration,
    Message,
    ReadState,
    SoftState,
)
from stator_core.raft.progress import Inflights, Progress
from stator_core.raft.read_index import ReadQueue
from stator_core.raft.settings import Settings

LONG_AGO: Final = -(2**62)
RELUCTANT_TIMEOUTS: Final = 3  # enough for the other replicas to campaign twice


class ReplicaState:
    """One replica of one group. Only this package changes it."""

    __slots__ = (
        "active_at",
        "announced_index",
        "append_due",
        "awaited_at",
        "awaited_commit",
        "campaign_due",
        "commit_notice_at",
        "configuration",
        "current_at",
        "defers_applying",
        "durable_term",
        "election_timeout",
        "election_timer_start",
        "hard_state_given",
        "heartbeat_at",
        "ignored",
        "in_step",
        "incoming",
        "is_reluctant",
        "last_number",
        "leader",
        "lease_surrendered",
        "lease_until",
        "log",
        "messages",
        "messages_after_persistence",
        "now",
        "others",
        "outgoing",
        "pending_membership",
        "postponed_reads",
        "progress",
        "promise_until",
        "quiesced",
        "random_below",
        "read_states",
        "reads",
        "replica",
        "role",
        "settings",
        "soft_state_given",
        "term",
        "term_start",
        "term_writes",
        "transfer_deadline",
        "transfer_target",
        "uncommitted_bytes",
        "vote",
        "votes",
    )

    def __init__(
        self,
        replica: int,
        log: Log,
        configuration: Configuration,
        settings: Settings,
        random_below: Callable[[int], int],
    ) -> None:
        assert replica > 0
        check_configuration(configuration)
        hard_state = log.storage.hard_state()
        self.replica = replica
        self.settings = settings
        self.random_below = random_below
        self.log = log
        self.configuration = configuration
        self.term = self.durable_term = hard_state.term
        self.vote = hard_state.vote
        self.leader = NO_REPLICA
        self.role = FOLLOWER
        self.now = 0

        self.election_timer_start = 0
        self.election_timeout = settings.election_timeout
        self.promise_until = LONG_AGO  # until then this replica votes for nobody: see `lease`
        self.votes: dict[int, bool] = {}
        self.quiesced = False
        self.campaign_due = False  # TimeoutNow came, but a membership change must take effect first
        self.is_reluctant = False  # it leads only if nobody else does: see `Raft.set_reluctant`
        self.defers_applying = False  # Readies hand out no committed entries: see `Raft.step`

        # How current a follower knows itself to be: see `currency`.
        self.in_step = False
        self.current_at = LONG_AGO
        self.awaited_commit = 0  # once this is applied, it was current at `awaited_at`
        self.awaited_at = LONG_AGO

        # What only a leader has; reset by `become_follower`.
        self.progress: dict[int, Progress] = {}
        self.others: list[Progress] = []  # everybody but this replica
        self.incoming: list[Progress] = []  # the voters' progress
        self.outgoing: list[Progress] = []  # the outgoing voters' progress, while joint
        self.reads = ReadQueue()
        self.postponed_reads: list[object] = []  # until this term has a committed entry
        self.term_start = 0  # the index of the entry that opened this leadership
        self.pending_membership = 0  # no change is accepted until this index is applied
        self.uncommitted_bytes = 0
        self.append_due = False  # the next Ready sends peers the entries that they lack
        self.heartbeat_at = 0
        self.commit_notice_at: int | None = None
        self.announced_index = 0  # the last entry whose commit is worth a message of its own
        self.active_at = 0  # when something other than a write or a read last happened
        self.lease_until = LONG_AGO
        self.lease_surrendered = False
        self.transfer_target = NO_REPLICA
        self.transfer_deadline = 0

        # The outbox.
        self.messages: list[Message] = []
        self.messages_after_persistence: list[Message] = []
        self.read_states: list[ReadState] = []
        self.hard_state_given = hard_state
        self.soft_state_given = SoftState(NO_REPLICA, FOLLOWER)
        self.last_number = 0  # of the last write that was given to the shell
        self.term_writes: deque[tuple[int, int]] = deque()  # (write's number, term it holds)
        self.ignored: dict[str, int] = {}  # reason -> messages, for metrics and transcripts

    @property
    def is_voter(self) -> bool:
        return self.configuration.votes(self.replica)

    @property
    def may_have_promised(self) -> bool:
        """Whether this replica may have promised a leader, before a restart, not to vote.

        Promises are not stored, so `Raft` renews one at its start. That is needless before the
        first election, or if there is certainly no other voter.
        """
        if self.durable_term <= BOOTSTRAP_TERM:
            return False
        only_voter = self.configuration.voters == {self.replica} and not self.configuration.joint
        return not only_voter or self.log.holds_membership(self.log.applied, self.log.last_index)

    # ------------------------------------------------------------------------------- sending

    def send(self, message: Message) -> None:
        self.messages.append(message)

    def send_after_persistence(self, message: Message) -> None:
        """Queue a message that must not leave before the pending writes are durable."""
        self.messages_after_persistence.append(message)

    def ignore(self, reason: str) -> None:
        self.ignored[reason] = self.ignored.get(reason, 0) + 1

    # ------------------------------------------------------------------------ elections' clock

    def restart_election_timer(self) -> None:
        self.election_timer_start = self.now

    def draw_election_timeout(self) -> None:
        """Section 5.2: a random timeout, so that split votes are rare."""
        shortest = self.settings.election_timeout
        self.election_timeout = shortest + self.random_below(shortest)
        assert shortest <= self.election_timeout < 2 * shortest

    @property
    def campaign_at(self) -> int:
        """When this replica campaigns, unless it hears from a leader before."""
        shortest = self.settings.election_timeout
        spread = self.election_timeout - shortest
        if self.leader != NO_REPLICA:
            # Clients wait for the first attempt after a leader is lost, so it is spread less.
            spread //= 4
        if self.is_reluctant:
            spread += RELUCTANT_TIMEOUTS * shortest
        return self.election_timer_start + shortest + spread

    def promise(self) -> None:
        """Refuse all votes for one election timeout from now. Leases rest on this."""
        self.promise_until = self.now + self.settings.election_timeout

    def hear_leader(self, leader: int) -> None:
        """Follow this term's leader, restart the election timer and renew the promise."""
        assert self.role is not LEADER, "two leaders in one term"
        if self.role is not FOLLOWER:
            self.become_follower(self.term, leader)
        self.leader = leader
        self.election_timer_start = self.now
        self.promise_until = self.now + self.settings.election_timeout

    # --------------------------------------------------------------------------------- roles

    def enter_term(self, term: int) -> None:
        """Move to a later term, in which this replica has not voted yet."""
        assert term > self.term
        self.term = term
        self.vote = NO_REPLICA

    def become_follower(self, term: int, leader: int) -> None:
        """Follow `leader`, or wait to hear who leads. A leader drops its lease and its reads."""
        if term > self.term:
            self.enter_term(term)
        assert term == self.term
        self.leader = leader
        self.role = FOLLOWER
        self.in_step = False
        self.reset_leadership()
        self.restart_election_timer()
        self.draw_election_timeout()

    def reset_leadership(self) -> None:
        """Forget what only the leader or candidate of one term knows."""
        self.votes = {}
        self.campaign_due = False
        self.progress, self.others, self.incoming, self.outgoing = {}, [], [], []
        self.reads = ReadQueue()
        self.postponed_reads = []
        self.uncommitted_bytes = 0
        self.append_due = False
        self.commit_notice_at = None
        self.lease_until = LONG_AGO
        self.lease_surrendered = False
        self.transfer_target = NO_REPLICA
        self.quiesced = False

    # ---------------------------------------------------------------------- a leader's peers

    def follow_progress(self) -> None:
        """Track a Progress for each member of the configuration, and drop all others."""
        settings = self.settings
        next_index = self.log.last_index + 1
        kept: dict[int, Progress] = {}
        for replica in sorted(self.configuration.members | {self.replica}):
            kept[replica] = self.progress.get(replica) or Progress(
                replica,
                next_index,
                self.now,
                Inflights(settings.inflight_messages_max, settings.inflight_bytes_max),
            )
        self.progress = kept
        self.others = [peer for peer in kept.values() if peer.replica != self.replica]
        self.incoming = [kept[replica] for replica in sorted(self.configuration.voters)]
        self.outgoing = [kept[replica] for replica in sorted(self.configuration.voters_outgoing)]

    @property
    def own_progress(self) -> Progress:
        return self.progress[self.replica]

    @property
    def alone(self) -> bool:
        """Whether this leader is the only voter, and so a quorum by itself."""
        return (
            len(self.incoming) == 1
            and self.incoming[0].replica == self.replica
            and (not self.outgoing or (len(self.outgoing) == 1 and self.outgoing == self.incoming))
        )

    # ---------------------------------------------------------------------------- invariants

    def check_invariants(self) -> None:
        self.log.check_invariants()
        self.reads.check_invariants()
        check_configuration(self.configuration)
        assert self.durable_term <= self.term
        assert self.log.last_term <= self.term
        assert self.term_writes or self.durable_term == self.hard_state_given.term
        leads = self.role is LEADER
        assert leads == (self.leader == self.replica)
        assert leads == bool(self.progress)
        assert leads or self.lease_until == LONG_AGO
        assert not self.defers_applying or (self.role is FOLLOWER and not self.quiesced)
        assert leads or not (self.reads.pending or self.postponed_reads or self.transfer_target)
        assert self.role is FOLLOWER or self.leader in (NO_REPLICA, self.replica)
        for peer in self.progress.values():
            peer.check_invariants()
            assert peer.match <= self.log.last_index
            assert peer.acknowledged_send_time <= self.now
        if leads:
            assert self.vote == self.replica
            if self.term_start >= self.log.first_index:
                assert self.log.term(self.term_start) == self.term
            assert self.own_progress.match == self.log.persisted
            assert self.uncommitted_bytes >= 0
