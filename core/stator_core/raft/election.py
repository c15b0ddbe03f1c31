"""Leader election: section 5.2 and 5.4.1, with the pre-vote of thesis 9.6.

A pre-candidate asks whether it could win, without raising its term. A candidate raises the term and
asks for votes. A new leader opens its term with an empty entry.

A candidate's requests, and its vote for itself, wait until its term, vote and whole log are
durable. Otherwise it could crash, return with a shorter log, and use votes given to the longer one.

Invariants: a replica votes once in a term. It does not vote while it protects a live leader
(`lease.py`), unless that leader has asked for the election.
"""

from __future__ import annotations

from stator_core.raft.lease import protected
from stator_core.raft.messages import (
    CANDIDATE,
    LEADER,
    NO_REPLICA,
    NORMAL,
    PRE_CANDIDATE,
    RequestVote,
    RequestVoteResponse,
    TimeoutNow,
)
from stator_core.raft.quorum import VoteResult, joint_vote_result
from stator_core.raft.replication import append
from stator_core.raft.state import ReplicaState


def can_campaign(state: ReplicaState) -> bool:
    """Return whether this replica is a voter whose configuration is current enough to stand."""
    log = state.log
    return (
        state.is_voter
        and state.role is not LEADER
        and log.snapshot is None
        # With a committed change not yet in effect it could be two configurations behind, and win a
        # quorum that does not overlap the current one (`reconfiguration.py`).
        and not log.holds_membership(log.handed_out, log.commit)
    )


def campaign(state: ReplicaState, *, transfer: bool = False) -> bool:
    """Start an election, with a pre-vote unless it is a transfer. Return whether it started.

    The election timer restarts either way, so that a replica that cannot stand tries again later.
    """
    state.defers_applying = False  # No leader is left to end the wait.
    if not can_campaign(state):
        state.restart_election_timer()
        return False
    if transfer:
        _become_candidate(state, transfer=True)
    else:
        _become_pre_candidate(state)
    return True


def _become_pre_candidate(state: ReplicaState) -> None:
    """Ask whether an election could be won. The term stays, so asking deposes no leader."""
    state.become_follower(state.term, NO_REPLICA)
    state.role = PRE_CANDIDATE
    state.votes[state.replica] = True
    for replica in _voters(state):
        _ask_for_pre_vote(state, replica)
    _count(state)


def _ask_for_pre_vote(state: ReplicaState, voter: int) -> None:
    last = state.log.last_index, state.log.last_term
    state.send(RequestVote(state.replica, voter, state.term + 1, *last, pre_vote=True))


def _become_candidate(state: ReplicaState, *, transfer: bool) -> None:
    """Raise the term and ask for votes. The candidate's own vote counts once it is durable."""
    assert transfer or not protected(state), "the own vote would break the promise to the leader"
    state.become_follower(state.term + 1, NO_REPLICA)
    state.role = CANDIDATE
    state.vote = state.replica
    log = state.log
    for replica in _voters(state):
        state.send_after_persistence(
            RequestVote(
                state.replica,
                replica,
                state.term,
                log.last_index,
                log.last_term,
                leadership_transfer=transfer,
            )
        )


def _voters(state: ReplicaState) -> list[int]:
    configuration = state.configuration
    voters = configuration.voters | configuration.voters_outgoing
    return sorted(voters - {state.replica})


def count_own_vote(state: ReplicaState) -> None:
    """Count the candidate's vote for itself, now that its term and vote are durable."""
    assert state.role is CANDIDATE
    assert state.durable_term == state.term
    state.votes[state.replica] = True
    _count(state)


def _count(state: ReplicaState) -> None:
    configuration = state.configuration
    result = joint_vote_result(configuration.voters, configuration.voters_outgoing, state.votes)
    if result is VoteResult.LOST:
        state.become_follower(state.term, NO_REPLICA)
    elif result is VoteResult.WON:
        if state.role is CANDIDATE:
            become_leader(state)
        elif protected(state):
            # The pre-vote is won, but this replica's promise still holds. Voting for itself now
            # could elect it during the old leader's lease.
            state.become_follower(state.term, NO_REPLICA)
        else:
            _become_candidate(state, transfer=False)


def become_leader(state: ReplicaState) -> None:
    """Lead, and append an empty entry so that earlier terms' entries commit (section 5.4.2)."""
    assert state.role is CANDIDATE
    assert state.vote == state.replica
    assert not state.progress
    state.reset_leadership()
    state.role = LEADER
    state.leader = state.replica
    log = state.log
    # The log may hold an unapplied membership change, so accept none until all of it is applied.
    state.pending_membership = log.last_index
    state.follow_progress()
    own = state.progress[state.replica]
    own.match, own.next = log.persisted, log.persisted + 1
    state.term_start = append(state, NORMAL, b"")
    state.heartbeat_at = state.now + state.settings.heartbeat_interval
    state.active_at = state.now


def handle_request_vote(state: ReplicaState, message: RequestVote) -> None:
    """Grant or refuse a vote or pre-vote (figure 2). `dispatch.py` has dealt with older terms."""
    if message.pre_vote:
        free = message.term > state.term
    else:
        assert message.term == state.term
        free = state.vote == NO_REPLICA and state.leader == NO_REPLICA
        free = free or state.vote == message.sender
    granted = free and state.log.up_to_date(message.last_log_index, message.last_log_term)
    # A grant carries the term that was asked for. A refusal carries this replica's term, so that a
    # candidate that is behind catches up (thesis 9.6).
    response = RequestVoteResponse(
        state.replica,
        message.sender,
        message.term if granted else state.term,
        granted,
        message.pre_vote,
    )
    if message.pre_vote:
        state.send(response)
        if free and state.role is PRE_CANDIDATE:
            _meet_rival(state, message, granted=granted)
        return
    if granted:
        state.vote = message.sender
        state.restart_election_timer()
    # If a crash could erase the vote, this replica might vote twice in one term (thesis 3.8).
    state.send_after_persistence(response)


def _meet_rival(state: ReplicaState, rival: RequestVote, *, granted: bool) -> None:
    """Let one of two pre-candidates give way, so that no split vote costs another timeout.

    The one with the more current log goes on, or with equal logs the one with the lower id.
    """
    own = state.log.last_term, state.log.last_index
    if not granted:
        # The rival cannot win, and may have ignored this replica while its promise held.
        _ask_for_pre_vote(state, rival.sender)
    elif (rival.last_log_term, rival.last_log_index) > own or rival.sender < state.replica:
        state.become_follower(state.term, NO_REPLICA)


def handle_vote_response(state: ReplicaState, message: RequestVoteResponse) -> None:
    """Count a vote or pre-vote, unless this replica has left the stage that asked for it."""
    stage = PRE_CANDIDATE if message.pre_vote else CANDIDATE
    # A pre-vote's grant carries the term that was asked for, so one of this term is for an earlier
    # round. Counting it could raise the term although a quorum follows a leader by now.
    is_outdated = message.pre_vote and message.vote_granted and message.term != state.term + 1
    if state.role is not stage or is_outdated:
        state.ignore("vote that came late")
        return
    if message.sender not in state.votes:
        state.votes[message.sender] = message.vote_granted
        _count(state)


def handle_timeout_now(state: ReplicaState, message: TimeoutNow) -> None:
    """Campaign without a pre-vote, because this term's leader has asked for it (thesis 3.10)."""
    if state.leader != message.sender:
        state.ignore("TimeoutNow of a replica that is not the leader")
        return
    if state.is_reluctant:
        state.ignore("TimeoutNow for a replica that should not lead")
        return
    # If a committed membership change must take effect first, `take_ready` campaigns after it.
    state.campaign_due = not campaign(state, transfer=True)
