"""Tracks when a replica was last sure to have applied all that its group had committed.

This bounds the age of eventual reads. No safety of Raft rests on it. An append gives a follower the
leader's commit index, and Quiesce tells it that nothing follows. A heartbeat says neither, because
its commit index stops at what the follower is known to have. A follower that has once had
everything stays `in_step` while no message is lost, since the leader sends each new entry unasked.

Only the shell knows of lost messages, and then calls `doubt`. A quiet group has no sign of life, so
the shell must also cap these times at its last contact with the leader's node, or for a leader with
a quorum's nodes.
"""

from __future__ import annotations

from stator_core.raft.lease import quorum_heard_at
from stator_core.raft.messages import LEADER
from stator_core.raft.state import LONG_AGO, ReplicaState


def note_commit(state: ReplicaState, leader_commit: int) -> None:
    """Note the commit index of an append. The replica is current as of now once that is applied."""
    log = state.log
    state.in_step = leader_commit <= log.commit
    if leader_commit <= log.applied:
        state.current_at = state.now
    elif state.awaited_commit <= log.applied:
        state.current_at = max(state.current_at, state.awaited_at)
        state.awaited_commit, state.awaited_at = leader_commit, state.now


def doubt(state: ReplicaState) -> None:
    """Forget how current this replica is, because the leader's messages may be lost or late."""
    state.in_step = False
    state.current_at = state.awaited_at = LONG_AGO


def current_at(state: ReplicaState) -> int:
    """Return when this replica was last sure to be current, or LONG_AGO if it cannot tell."""
    log = state.log
    if state.role is LEADER:
        if log.applied < state.term_start:
            return LONG_AGO
        return state.now if state.quiesced else quorum_heard_at(state)
    if state.in_step and log.applied == log.last_index:
        return state.now if state.quiesced else state.election_timer_start
    if state.awaited_commit <= log.applied:
        return max(state.current_at, state.awaited_at)
    return state.current_at
