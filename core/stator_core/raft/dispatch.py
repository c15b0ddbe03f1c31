"""Applies the rules about terms to each message, then dispatches it to its handler.

Called by `Raft.step`. Section 5.1: a higher term turns any replica into a follower, and a lower
term is refused. Two exceptions keep a healthy leader in place. A replica ignores vote requests
while its leader is alive (thesis 4.2.3), and a pre-vote raises no term (thesis 9.6).
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from stator_core.raft.election import (
    handle_request_vote,
    handle_timeout_now,
    handle_vote_response,
)
from stator_core.raft.lease import protected
from stator_core.raft.messages import (
    LEADER,
    NO_REPLICA,
    AppendEntries,
    AppendEntriesResponse,
    Heartbeat,
    HeartbeatResponse,
    InstallSnapshot,
    Message,
    Quiesce,
    RequestVote,
    RequestVoteResponse,
    TimeoutNow,
)
from stator_core.raft.quiescence import handle_quiesce, wake_by
from stator_core.raft.refusals import MessageRefused
from stator_core.raft.replication import (
    handle_append,
    handle_append_response,
    handle_heartbeat,
    handle_heartbeat_response,
    handle_install_snapshot,
)
from stator_core.raft.state import ReplicaState

NOT_SENT: Final = 0  # a send time for an answer that must not renew any lease

# The handler of each kind of message. A leader's messages turn a candidate of the same term into a
# follower (section 5.2). Only a leader handles the answers to them.
FROM_LEADER: Final[dict[type, Callable[[ReplicaState, Any], None]]] = {
    AppendEntries: handle_append,
    Heartbeat: handle_heartbeat,
    InstallSnapshot: handle_install_snapshot,
    Quiesce: handle_quiesce,
}
TO_LEADER: Final[dict[type, Callable[[ReplicaState, Any], None]]] = {
    AppendEntriesResponse: handle_append_response,
    HeartbeatResponse: handle_heartbeat_response,
}
ABOUT_VOTES: Final[dict[type, Callable[[ReplicaState, Any], None]]] = {
    RequestVote: handle_request_vote,
    RequestVoteResponse: handle_vote_response,
    TimeoutNow: handle_timeout_now,
}


def handle(state: ReplicaState, message: Message) -> None:
    """Check a message's term, and call its handler. Raises MessageRefused, ReplicaDamaged."""
    kind = type(message)
    if message.term == state.term and message.receiver == state.replica:
        # Fast path: no rule below concerns the messages between a leader and its followers.
        if state.role is LEADER:
            if kind in TO_LEADER and not state.quiesced and message.sender != state.replica:
                TO_LEADER[kind](state, message)
                return
        elif kind in FROM_LEADER and message.sender == state.leader and state.leader != NO_REPLICA:
            state.quiesced = False
            FROM_LEADER[kind](state, message)
            return
    if message.receiver != state.replica or message.sender == state.replica:
        raise MessageRefused(
            f"replica {state.replica} got a message of {message.sender} for {message.receiver}"
        )
    if state.quiesced:
        wake_by(state, message)
    if message.term < state.term:
        _answer_old_term(state, message)
        return
    if kind in FROM_LEADER and message.term == state.term:
        _check_leader(state, message.sender)
    # This comes before the term is adopted, or the request would depose a healthy leader.
    if isinstance(message, RequestVote) and _disturbs(state, message):
        state.ignore("vote asked for while a leader lives")
        return
    if message.term > state.term and not _of_a_pre_vote(message):
        state.become_follower(message.term, message.sender if kind in FROM_LEADER else NO_REPLICA)
    handler = TO_LEADER.get(kind)
    if handler is not None:
        if state.role is LEADER:
            handler(state, message)
        else:
            state.ignore("answer to a leader that is none")
        return
    handler = FROM_LEADER.get(kind) or ABOUT_VOTES[kind]
    handler(state, message)


def _check_leader(state: ReplicaState, sender: int) -> None:
    """Refuse a second leader of this term. There is one only if a voter forgot its vote."""
    if state.leader not in (NO_REPLICA, sender):
        raise MessageRefused(
            f"replica {sender} claims to lead term {state.term}, but {state.leader} does"
        )


def _disturbs(state: ReplicaState, message: RequestVote) -> bool:
    """Return whether to ignore a vote request because a live leader is protected.

    A transfer is exempt, since the leader has given up its lease for it. So is the repeat of a
    request that was already granted, whose answer may have been lost.
    """
    repeated = not message.pre_vote and message.term == state.term and message.sender == state.vote
    return not message.leadership_transfer and not repeated and protected(state)


def _of_a_pre_vote(message: Message) -> bool:
    """Return whether the message's term is only proposed, and so must not be adopted.

    That is so for a pre-vote request and its grant. A refusal carries its sender's real term.
    """
    if isinstance(message, RequestVote):
        return message.pre_vote
    return isinstance(message, RequestVoteResponse) and message.pre_vote and message.vote_granted


def _answer_old_term(state: ReplicaState, message: Message) -> None:
    """Send a sender with an old term the current one, where it could otherwise stay stuck."""
    state.ignore("message of an old term")
    if type(message) in FROM_LEADER:
        # The sender still leads an old term. This replica's pre-votes would never raise that term,
        # so without this answer it could neither follow that leader nor depose it.
        state.send_after_persistence(
            AppendEntriesResponse(state.replica, message.sender, state.term, False, 0, NOT_SENT)
        )
    elif isinstance(message, RequestVote) and message.pre_vote:
        state.send(
            RequestVoteResponse(state.replica, message.sender, state.term, False, pre_vote=True)
        )
