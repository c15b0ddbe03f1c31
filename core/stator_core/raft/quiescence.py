"""Quiescence: an idle group sends nothing and sets no timer until something wakes it.

Called by `raft` with the leader's ticks, by `dispatch` with messages. A leader that sees everybody
hold everything says Quiesce instead of a heartbeat or a notice of its commit index; whoever hears
it stops its timer. A proposal or a read wakes the group for one round, so its cost does not depend
on how many groups share the load. Anything else keeps it awake for `quiesce_after`: an election, a
change of members, or the shell that saw a node die. A peer without a link is not waited for.

Invariant: a quiet replica's log is committed to its end. Leases run out in quiet groups, so quiet
never makes a read stale; and who missed the Quiesce, or was woken alone, wakes the others with its
pre-vote, which a woken follower first refuses: its leader, woken too, is to be heard before it.
"""

from __future__ import annotations

from stator_core.raft.messages import (
    LEADER,
    NO_REPLICA,
    AppendEntriesResponse,
    HeartbeatResponse,
    Message,
    Quiesce,
    RequestVote,
)
from stator_core.raft.quorum import VoteResult, joint_vote_result
from stator_core.raft.replication import broadcast_heartbeat
from stator_core.raft.state import ReplicaState


def may_quiesce(state: ReplicaState) -> bool:
    """Whether everybody in reach has everything, and nothing unusual has happened for a while."""
    quiesce_after, log = state.settings.quiesce_after, state.log
    last = log.last_index
    if not (
        0 < quiesce_after <= state.now - state.active_at
        and log.commit == log.applied == log.persisted == last
        and not state.outgoing
        and state.transfer_target == NO_REPLICA
        and not state.reads.pending
        and not state.postponed_reads
    ):
        return False
    is_whole = True
    for peer in state.others:
        if peer.is_disconnected:
            is_whole = False
        elif peer.match != last:
            return False
    return is_whole or _has_links_to_a_quorum(state)


def _has_links_to_a_quorum(state: ReplicaState) -> bool:
    linked = {peer.replica: not peer.is_disconnected for peer in state.progress.values()}
    voters = state.configuration.voters, state.configuration.voters_outgoing
    return joint_vote_result(*voters, linked) is VoteResult.WON


def quiesce(state: ReplicaState) -> None:
    """Send everybody to sleep."""
    assert state.role is LEADER
    state.quiesced = True
    state.commit_notice_at = None
    commit = state.log.commit
    for peer in state.others:
        if not peer.is_disconnected:
            peer.commit_sent = commit
            state.messages.append(Quiesce(state.replica, peer.replica, state.term, commit))


def handle_quiesce(state: ReplicaState, message: Quiesce) -> None:
    """Stop the election timer, unless there is something that the leader did not know."""
    state.hear_leader(message.sender)
    if state.log.last_index == message.commit == state.log.persisted:
        state.log.commit_to(message.commit)
        state.quiesced = state.in_step = True
    else:
        state.ignore("quiesce of a group whose log goes on here")


def wake(state: ReplicaState) -> None:
    """Start the timers again; a leader says at once that it is there."""
    state.active_at = state.now
    if not state.quiesced:
        return
    if state.role is LEADER:
        wake_for_a_round(state)
        broadcast_heartbeat(state)
    else:
        state.quiesced = False
        state.restart_election_timer()
        state.draw_election_timeout()


def wake_for_a_round(state: ReplicaState) -> None:
    """Start a quiet leader's timers; what it is about to send wakes the others."""
    state.quiesced = False
    state.heartbeat_at = state.now + state.settings.heartbeat_interval
    for peer in state.others:
        if not peer.is_disconnected:
            peer.heard_at = state.now  # Silence was agreed upon.


def miss_peer(state: ReplicaState, replica: int) -> None:
    """A leader has no link to this peer. Without a quorum it wakes, in order to step down."""
    peer = state.progress.get(replica)
    if peer is not None and replica != state.replica:
        peer.is_disconnected = True
        if not _has_links_to_a_quorum(state):
            wake(state)


def miss_leader(state: ReplicaState) -> None:
    """Wake, and wait only for the promise to end and for the other followers to notice too."""
    if state.leader == NO_REPLICA:
        return
    wake(state)
    settings = state.settings
    may_campaign_at = max(state.promise_until, state.now + settings.heartbeat_interval)
    # One that was woken just before, by a request, has a whole timeout before it.
    start = may_campaign_at - settings.election_timeout
    state.election_timer_start = min(state.election_timer_start, start)


def wake_by(state: ReplicaState, message: Message) -> None:
    """A message for a quiet replica; answers that were still under way wake nobody."""
    assert state.quiesced
    if message.term < state.term or isinstance(message, (Quiesce, HeartbeatResponse)):
        return
    if isinstance(message, AppendEntriesResponse) and message.success:
        return
    wake(state)
    if isinstance(message, RequestVote) and state.role is not LEADER:
        state.promise()
