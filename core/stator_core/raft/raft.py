"""One replica of one Raft group: events in, a Ready out. The entry point of this package.

A shell owns each `Raft`, calls it from one thread, and does all input and output. Every call that
may depend on time takes `now`, in milliseconds of a monotonic clock that also counts while the
machine sleeps (CLOCK_BOOTTIME where there is one). After one or more events the shell calls
`ready()` until it returns None, and carries out each Ready as follows:

 1. `messages` leave at once, in order, while the write of 2 is still under way.
 2. `hard_state`, `entries` and `snapshot` are written as one atomic batch and synced. Writes may
    queue up behind each other but must become durable in the order of their numbers.
 3. When the write with this `number` and all before it are durable, `messages_after_persistence`
    leave and `persisted(now, number)` is called. A number may come without anything to write: it
    then waits for the writes before it.
 4. `committed` entries are applied in order, then `applied(now, index)` is called; applying may lag
    behind, and further Readies may be taken meanwhile. The applied index is stored with the state,
    and so is `configuration`, when it is given. A `snapshot` brings both with it: the state machine
    stands at its index once its number was `persisted`.
 5. A read in `read_states` is served when its index is applied. When `soft_state` says that this
    replica does not lead, reads and proposals still waiting get no answer from here.
 6. `tick(now)` is called at `deadline()` or soon after; a replica without a deadline costs nothing.

A lost message costs time, never safety, and messages may be duplicated and reordered. For an
InstallSnapshot the shell streams the data itself, and delivers the message once all data has
arrived. Whether or not that succeeds, it calls `snapshot_finished` on the sender. Stator's node
starts a new Raft from the snapshot instead (`replicas/hosted_replica.py`, and see `witness.py`).

After ReplicaDamaged the object must not be used again: the replica has to be rebuilt.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from stator_core.raft.currency import current_at, doubt
from stator_core.raft.dispatch import handle
from stator_core.raft.election import campaign, count_own_vote
from stator_core.raft.lease import in_touch, renew_lease, step_down
from stator_core.raft.log import Log, Storage
from stator_core.raft.membership import MembershipChange
from stator_core.raft.messages import (
    CANDIDATE,
    ENTRY_OVERHEAD_BYTES,
    FOLLOWER,
    LEADER,
    NO_REPLICA,
    NORMAL,
    AppendEntriesResponse,
    Configuration,
    HardState,
    Message,
    Role,
)
from stator_core.raft.progress import REPLICATE, SNAPSHOT
from stator_core.raft.quiescence import (
    may_quiesce,
    miss_leader,
    miss_peer,
    quiesce,
    wake,
    wake_for_a_round,
)
from stator_core.raft.ready import Ready, take_ready
from stator_core.raft.reconfiguration import (
    keeps_quorum,
    leave_joint_if_due,
    propose_change,
    transfer,
)
from stator_core.raft.refusals import (
    LeadershipMoving,
    NotLeader,
    TooManyReads,
    TooMuchUncommitted,
)
from stator_core.raft.replication import (
    advance_commit,
    append,
    ask_quorum,
    broadcast_heartbeat,
    postpone_heartbeat,
)
from stator_core.raft.settings import Settings
from stator_core.raft.state import LONG_AGO, ReplicaState


@dataclass(frozen=True, slots=True)
class Start:
    """A replica's id, and what its state machine has stored.

    `configuration` is the one at `applied`. In a new group `applied` is 1 (`BOOTSTRAP_INDEX`). For
    a replica that awaits its first snapshot it is 0.
    """

    replica: int
    applied: int
    configuration: Configuration
    now: int


class Raft:
    """One replica. Raises ReplicaDamaged if `storage` contradicts `start`."""

    __slots__ = ("_state",)

    def __init__(
        self,
        start: Start,
        storage: Storage,
        settings: Settings,
        random_below: Callable[[int], int],
    ) -> None:
        """`random_below(n)` draws from 0 to n - 1, like `random.Random.randrange`."""
        log = Log(storage, start.applied)
        self._state = ReplicaState(
            start.replica, log, start.configuration, settings, random_below, start.now
        )

    # ------------------------------------------------------------------------------- looking

    @property
    def term(self) -> int:
        return self._state.term

    @property
    def role(self) -> Role:
        return self._state.role

    @property
    def leads(self) -> bool:
        return self._state.role is LEADER

    @property
    def leader(self) -> int:
        """The id of this term's leader, or NO_REPLICA if none is known."""
        return self._state.leader

    @property
    def configuration(self) -> Configuration:
        return self._state.configuration

    @property
    def commit_index(self) -> int:
        return self._state.log.commit

    @property
    def applied_index(self) -> int:
        return self._state.log.applied

    @property
    def last_index(self) -> int:
        return self._state.log.last_index

    @property
    def quiesced(self) -> bool:
        return self._state.quiesced

    @property
    def defers_applying(self) -> bool:
        return self._state.defers_applying

    @property
    def state(self) -> ReplicaState:
        """The inner state, for status pages, tests and checkers. Do not change it."""
        return self._state

    def lease_valid(self, now: int) -> bool:
        """Return whether the applied state holds every acknowledged write. See `lease.py`."""
        return now < self._state.lease_until

    def lease_is_ending(self, now: int) -> bool:
        """Return whether a quiet leader's lease ends soon, so that `extend_lease` is due."""
        state = self._state
        return state.quiesced and state.lease_until - now < state.settings.heartbeat_interval

    def is_keeping_up(self, replica: int) -> bool:
        """Return whether a peer has this leader's whole log, or gets it without probing."""
        peer = self._state.progress.get(replica)
        if peer is None:
            return False
        return peer.state is REPLICATE or peer.match == self._state.log.last_index

    def current_at(self, now: int) -> int:
        """Return when this replica was last sure to have applied all that was committed."""
        return current_at(self._set_time(now))

    def deadline(self) -> int | None:
        """Return when `tick` is next due, or None if no timer runs."""
        state = self._state
        if state.quiesced:
            return None
        if state.role is not LEADER:
            return state.campaign_at if state.is_voter else None
        due = [state.heartbeat_at] if state.others else []
        if state.commit_notice_at is not None:
            due.append(state.commit_notice_at)
        if state.transfer_target != NO_REPLICA:
            due.append(state.transfer_deadline)
        return min(due) if due else None

    # -------------------------------------------------------------------------------- events

    def tick(self, now: int, grace: int = 0) -> None:
        """Act on the timers that have run out. Does nothing before `deadline()`.

        It waits `grace` milliseconds longer before it campaigns or steps down.
        """
        state = self._set_time(now)
        if state.quiesced:
            return
        if state.role is LEADER:
            self._tick_leader(grace)
        elif state.is_voter and now >= state.campaign_at + grace:
            campaign(state)

    def _tick_leader(self, grace: int) -> None:
        state = self._state
        if state.transfer_target != NO_REPLICA and state.transfer_deadline <= state.now:
            state.transfer_target = NO_REPLICA  # A surrendered lease stays surrendered.
        if not state.others:
            return
        if state.heartbeat_at > state.now or postpone_heartbeat(state):
            notice_at = state.commit_notice_at
            if notice_at is not None and notice_at <= state.now and may_quiesce(state):
                quiesce(state)  # Quiesce carries the commit index too, and needs no answer.
        # Check-quorum (thesis 6.2): a leader that is cut off must not keep its clients waiting.
        elif not in_touch(state, grace) and state.now >= state.patient_until:
            step_down(state)
        elif may_quiesce(state):
            quiesce(state)
        else:
            broadcast_heartbeat(state)

    def step(self, now: int, message: Message, *, may_defer: bool = False) -> bool:
        """Handle a message from a peer. Raises MessageRefused, ReplicaDamaged.

        Returns False if no new Ready can result, as after most acknowledgements but a quorum's.

        `may_defer` is for appends with entries. A follower then keeps a few committed entries back,
        so that they are applied together. Any other message, a campaign or `resume_applying` hands
        them out. No timer is needed, since a heartbeat or a Quiesce follows the last append.
        """
        state = self._state
        if now > state.now:
            state.now = now
        state.defers_applying = False
        handle(state, message)
        if state.role is LEADER and type(message) is AppendEntriesResponse:
            log = state.log
            return log.handed_out < log.commit or state.append_due or bool(state.messages)
        if may_defer and state.role is FOLLOWER and not state.quiesced:
            log, settings = state.log, state.settings
            state.defers_applying = (
                0 < log.commit - log.handed_out < settings.deferred_entries_max
                and log.tail_bytes < settings.deferred_bytes_max
            )
        return True

    def resume_applying(self) -> None:
        """Have the next Ready hand out the committed entries that `step` has kept back."""
        self._state.defers_applying = False

    def propose(self, now: int, data: bytes, *, announce: bool = True) -> int:
        """Append an entry to this leader's log, in the current term, and return its index.

        Without `announce`, its commit causes no message. Followers then learn of it from the next
        append, or a heartbeat interval after the last one.

        Raises NotLeader, LeadershipMoving, TooMuchUncommitted.
        """
        state = self._begin_round(now)
        if state.transfer_target != NO_REPLICA:
            raise LeadershipMoving("leadership is moving to another replica")
        if not self.has_room_for(len(data)):
            raise TooMuchUncommitted(f"{state.uncommitted_bytes} bytes wait to be committed")
        return append(state, NORMAL, data, announce=announce)

    def announce_at_once(self, index: int) -> None:
        """Announce this entry's commit without the usual delay, unless another entry follows it."""
        self._state.urgent_index = index

    def announce_at(self, moment: int) -> None:
        """Move the next commit notice to `moment`, after a proposal that was not announced."""
        if self._state.others:
            self._state.commit_notice_at = moment

    def has_room_for(self, size: int) -> bool:
        """Return whether `propose` would accept data of this size on top of the uncommitted."""
        waiting, limit = self._state.uncommitted_bytes, self._state.settings.uncommitted_bytes_max
        # An entry above the limit is accepted when nothing else waits, or it never would be.
        return not waiting or waiting + size + ENTRY_OVERHEAD_BYTES <= limit

    def propose_change(self, now: int, change: MembershipChange) -> int:
        """Append a membership change and return its index. It takes effect when handed out.

        Raises NotLeader, LeadershipMoving, MembershipRefused.
        """
        return propose_change(self._act_as_leader(now), change)

    def keeps_quorum(self, now: int, change: MembershipChange, behind_max: int) -> bool:
        """Return whether a majority of the voters after `change` answers and is nearly current.

        Each may lack up to `behind_max` entries. A group that this call has just woken has no
        recent answers, so ask again after a heartbeat. Raises NotLeader, MembershipRefused.
        """
        return keeps_quorum(self._act_as_leader(now), change, behind_max)

    def read_index(self, now: int, context: object) -> None:
        """Begin a linearizable read. A later Ready answers with a ReadState for `context`.

        Raises NotLeader, TooManyReads.
        """
        state = self._begin_round(now)
        if state.reads.pending + len(state.postponed_reads) >= state.settings.pending_reads_max:
            raise TooManyReads("too many reads wait for a quorum")
        ask_quorum(state, context)

    def extend_lease(self, now: int) -> None:
        """Send heartbeats, so that the lease is renewed before it ends. Raises NotLeader."""
        broadcast_heartbeat(self._begin_round(now))

    def transfer_leadership(self, now: int, target: int) -> None:
        """Begin to hand the leadership to `target`. Raises NotLeader, TransferRefused."""
        transfer(self._act_as_leader(now), target)

    def resign(self, now: int) -> None:
        """Step down if leading, and tell a follower to campaign. Call it before a replica stops."""
        state = self._set_time(now)
        if state.role is LEADER:
            step_down(state)

    def campaign(self, now: int) -> bool:
        """Start a pre-vote now, and return whether it was started.

        None is started if this replica may not stand, is reluctant, already leads or campaigns, or
        has promised a leader not to vote.
        """
        state = self._set_time(now)
        wake(state)
        if state.role is not FOLLOWER or state.now < state.promise_until or state.is_reluctant:
            return False
        return campaign(state)

    def set_reluctant(self, is_reluctant: bool) -> None:
        """A reluctant replica accepts no transfer, and campaigns only long after the others would.

        It still votes, and it does lead in the end if no other replica can.
        """
        self._state.is_reluctant = is_reluctant

    def wake(self, now: int) -> None:
        """Prepare to campaign soon, because the leader's node is out of contact or stopping."""
        miss_leader(self._set_time(now))

    def doubt(self) -> None:
        """Stop counting this replica as current, because the leader's messages may be lost."""
        doubt(self._state)

    def stay_awake(self, now: int) -> None:
        """Restart a quiet replica's timers. Unlike `wake`, this leaves a full election timeout."""
        wake(self._set_time(now))

    def disconnected(self, now: int, replica: int) -> None:
        """Note that the link to a peer's node is down, until the shell calls `connected`."""
        self.unreachable(now, replica)
        miss_peer(self._state, replica)

    def connected(self, now: int, replica: int) -> None:
        """Note that the link to a peer's node is back. A leader asks what the peer has missed."""
        peer = self._set_time(now).progress.get(replica)
        if peer is not None and peer.is_disconnected:
            peer.is_disconnected = False
            self.extend_lease(now)

    def unreachable(self, now: int, replica: int) -> None:
        """Stop sending entries to a peer whose messages were lost, until it answers again."""
        peer = self._set_time(now).progress.get(replica)
        if peer is not None and peer.state is not SNAPSHOT and replica != self._state.replica:
            peer.wait_for_answer()

    def expect_silence(self, now: int) -> None:
        """Neither campaign nor step down for a while, because a replica works on a large item."""
        self._state.patient_until = now + self._state.settings.large_entry_patience

    def snapshot_finished(self, now: int, replica: int, *, delivered: bool) -> None:
        """Note that an InstallSnapshot has reached this peer, or never will."""
        peer = self._set_time(now).progress.get(replica)
        if peer is not None and peer.state is SNAPSHOT:
            peer.snapshot_finished(delivered=delivered)

    def snapshot_taken(self, now: int, replica: int, index: int) -> None:
        """Note that a peer has a snapshot at `index`, from any source, and probe from there."""
        state = self._set_time(now)
        peer = state.progress.get(replica)
        if peer is not None and peer.state is not REPLICATE and 0 < index <= state.log.last_index:
            peer.become_snapshot(index)
        self.snapshot_finished(now, replica, delivered=True)

    def entries_loaded(self, now: int) -> None:
        """Resume sending, because entries that `Storage.is_at_hand` denied are now in memory."""
        state = self._set_time(now)
        if state.role is LEADER:
            state.append_due = True

    # ----------------------------------------------------------------- Ready and its answers

    def ready(self) -> Ready | None:
        """Return the work that is due, or None. It is returned once, so the shell must do it.

        Raises ReplicaDamaged for a membership entry that cannot be.
        """
        return take_ready(self._state)

    def started_unsynced(self, durable: HardState) -> None:
        """Note, before the first Ready, that a crash could take term and vote back to `durable`.

        That Ready then writes them again, and the answers that depend on them wait for it.
        """
        state = self._state
        assert state.last_number == 0
        state.hard_state_given, state.durable_term = durable, durable.term

    def persisted(self, now: int, number: int) -> bool:
        """Note that the write of Ready `number`, and all earlier ones, are durable.

        Returns False if no new Ready can result, so the shell need not ask for one.
        """
        state = self._set_time(now)
        assert 0 < number <= state.last_number
        log = state.log
        news = log.written(number)
        while state.term_writes and state.term_writes[0][0] <= number:
            state.durable_term = state.term_writes.popleft()[1]
        if state.role is LEADER:
            if news:
                own = state.progress[state.replica]
                own.match = log.persisted
                own.next = own.match + 1
                advance_commit(state)
        elif state.role is CANDIDATE and state.durable_term == state.term:
            if state.replica not in state.votes:
                count_own_vote(state)
            return True
        return log.handed_out < log.commit and not state.defers_applying

    def applied(self, now: int, index: int) -> None:
        """Note that the state machine has applied the entries up to `index`."""
        state = self._set_time(now)
        log = state.log
        log.applied_to(index)
        wanted_from = index + 1
        if state.role is LEADER:
            if state.lease_until == LONG_AGO and index >= state.term_start:
                # The term's first entry is applied, which `renew_lease` has been waiting for.
                renew_lease(state)
            if state.configuration.auto_leave:
                leave_joint_if_due(state)
            for peer in state.others:
                if peer.match < wanted_from and not peer.is_disconnected:
                    wanted_from = peer.match + 1
        log.trim(wanted_from, state.settings.tail_bytes_max)

    # ---------------------------------------------------------------------------- compaction

    def compaction_limit(self) -> int:
        """Return how far the log can be compacted without costing a reachable peer a snapshot."""
        state = self._state
        limit = state.log.applied
        for peer in state.others:
            if peer.heard_at + state.settings.election_timeout > state.now:
                limit = min(limit, max(peer.match, peer.pending_snapshot))
        return limit

    def applied_and_replicated(self) -> int:
        """Return the last applied index that all peers are known to have, reachable or not."""
        state = self._state
        return min([state.log.applied, *[peer.match for peer in state.others]])

    def compact(self, to: int) -> None:
        """Drop the applied entries up to `to` from memory, before the shell deletes them.

        `Storage.snapshot` must be able to offer a snapshot at or above `to`.
        """
        assert to <= self._state.log.applied
        self._state.log.trim(to + 1, 0)

    def _set_time(self, now: int) -> ReplicaState:
        state = self._state
        if now > state.now:
            state.now = now
        return state

    def _begin_round(self, now: int) -> ReplicaState:
        """Prepare for a write or a read, which wakes a quiet leader for one round only."""
        state = self._set_time(now)
        if state.role is not LEADER:
            wake(state)
            raise NotLeader(state.leader)
        if state.quiesced:
            wake_for_a_round(state)
        return state

    def _act_as_leader(self, now: int) -> ReplicaState:
        """Prepare for a change of members or leader, which keeps the group awake for a while."""
        state = self._set_time(now)
        if state.quiesced:
            wake(state)
        if state.role is not LEADER:
            raise NotLeader(state.leader)
        state.active_at = now
        return state
