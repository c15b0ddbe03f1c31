"""One replica's Raft state, and the outbox from which its next Ready is made.

`raft.py` creates the state, and the other modules are functions over it. Its methods are the few
steps that they share. Times are milliseconds of this replica's monotonic clock. `now` is the time
of the event being handled, so a message's send time is never later than its real departure.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

from stator_core.raft.log import BOOTSTRAP_TERM, Log
from stator_core.raft.membership import check_configuration
from stator_core.raft.messages import (
    FOLLOWER,
    LEADER,
    NO_REPLICA,
    Configuration,
    HardState,
    Message,
    ReadState,
    Role,
    SoftState,
)
from stator_core.raft.progress import Progress
from stator_core.raft.read_index import ReadQueue
from stator_core.raft.settings import Settings

LONG_AGO: Final = -(2**62)
RELUCTANT_TIMEOUTS: Final = 3  # enough for the other replicas to campaign twice


@dataclass(slots=True, eq=False, repr=False)
class ReplicaState:
    """One replica of one group. Only this package changes it."""

    replica: int
    log: Log
    configuration: Configuration
    settings: Settings
    random_below: Callable[[int], int]
    now: int

    term: int = field(init=False)
    durable_term: int = field(init=False)
    vote: int = field(init=False)
    leader: int = NO_REPLICA
    role: Role = FOLLOWER

    election_timer_start: int = 0
    election_timeout: int = field(init=False)
    promise_until: int = LONG_AGO  # until then this replica votes for nobody: see `lease`
    votes: dict[int, bool] = field(default_factory=dict)
    quiesced: bool = False
    campaign_due: bool = False  # TimeoutNow came, but a membership change must take effect first
    is_reluctant: bool = False  # it leads only if nobody else does: see `Raft.set_reluctant`
    defers_applying: bool = False  # Readies hand out no committed entries: see `Raft.step`

    # How current a follower knows itself to be: see `currency`.
    in_step: bool = False
    current_at: int = LONG_AGO
    awaited_commit: int = 0  # once this is applied, it was current at `awaited_at`
    awaited_at: int = LONG_AGO

    # What only a leader has; reset by `become_follower`.
    progress: dict[int, Progress] = field(default_factory=dict)
    others: list[Progress] = field(default_factory=list)  # everybody but this replica
    incoming: list[Progress] = field(default_factory=list)  # the voters
    outgoing: list[Progress] = field(default_factory=list)  # the outgoing voters, while joint
    reads: ReadQueue = field(default_factory=ReadQueue)
    postponed_reads: list[object] = field(default_factory=list)  # until this term's first commit
    term_start: int = 0  # the index of the entry that opened this leadership
    pending_membership: int = 0  # no change is accepted until this index is applied
    uncommitted_bytes: int = 0
    append_due: bool = False  # the next Ready sends peers the entries that they lack
    heartbeat_at: int = 0
    commit_notice_at: int | None = None
    announced_index: int = 0  # the last entry whose commit is worth a message of its own
    urgent_index: int = 0  # the last entry for which that message does not wait for an append
    active_at: int = 0  # when something other than a write or a read last happened
    lease_until: int = LONG_AGO
    lease_surrendered: bool = False
    transfer_target: int = NO_REPLICA
    transfer_deadline: int = 0

    patient_until: int = 0  # Until then a large entry may explain why a peer is silent.

    # The outbox.
    messages: list[Message] = field(default_factory=list)
    messages_after_persistence: list[Message] = field(default_factory=list)
    read_states: list[ReadState] = field(default_factory=list)
    hard_state_given: HardState = field(init=False)
    soft_state_given: SoftState = field(init=False)
    last_number: int = 0  # of the last write that was given to the shell
    term_writes: deque[tuple[int, int]] = field(default_factory=deque)  # (write's number, term)
    ignored: dict[str, int] = field(default_factory=dict)  # counts of messages, by reason

    def __post_init__(self) -> None:
        assert self.replica > 0
        assert self.now >= 0
        check_configuration(self.configuration)
        self.hard_state_given = stored = self.log.storage.hard_state()
        self.soft_state_given = SoftState(self.leader, self.role)
        self.term = self.durable_term = stored.term
        self.vote = stored.vote
        if self.may_have_promised:
            # A leader's lease may still rest on a promise that the restart has erased.
            self.promise()
        self.restart_election_timer()
        self.draw_election_timeout()

    @property
    def is_voter(self) -> bool:
        return self.configuration.votes(self.replica)

    @property
    def may_have_promised(self) -> bool:
        """Whether this replica may have promised a leader, before a restart, not to vote.

        Promises are not stored, so a replica renews one at its start. That is needless before the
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
        """Draw a random timeout, so that split votes are rare (section 5.2)."""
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
        return max(self.election_timer_start + shortest, self.patient_until) + spread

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

    def become_follower(self, term: int, leader: int) -> None:
        """Follow `leader`, or wait to hear who leads. A leader drops its lease and its reads."""
        if term > self.term:
            self.term, self.vote = term, NO_REPLICA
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
        next_index = self.log.last_index + 1
        kept: dict[int, Progress] = {}
        for replica in sorted(self.configuration.members | {self.replica}):
            known = self.progress.get(replica)
            kept[replica] = known or Progress(replica, next_index, self.now, self.settings)
        self.progress = kept
        self.others = [peer for peer in kept.values() if peer.replica != self.replica]
        self.incoming = [kept[replica] for replica in sorted(self.configuration.voters)]
        self.outgoing = [kept[replica] for replica in sorted(self.configuration.voters_outgoing)]

    @property
    def alone(self) -> bool:
        """Whether this leader is the only voter, and so a quorum by itself."""
        return (
            len(self.incoming) == 1
            and self.incoming[0].replica == self.replica
            and (not self.outgoing or (len(self.outgoing) == 1 and self.outgoing == self.incoming))
        )
