"""The leader's lease for reads without messages (thesis 6.4.1), and check-quorum.

The promise: while `now < lease_until`, no other replica leads a later term, and every acknowledged
write is applied here. So the applied state answers a strong read. It holds because:

- A follower that hears its leader promises not to vote, not even for itself, for one election
  timeout (`hear_leader`, `protected`). It renews the promise after a restart (`state.py`).
- Appends and heartbeats carry their send time, and the answers echo it. If a quorum has answered
  messages sent at `s` or later, the lease lasts until `s + lease_duration`. That is shorter than
  the promises by the most that clocks may drift, and any new leader needs a vote from that quorum.
- The lease begins only when this term's first entry is applied, and with it all that earlier
  leaders acknowledged.
- TimeoutNow releases the followers from their promises, so the leader first gives up leases for the
  rest of its term. The message, or the votes that follow from it, may be delayed for any time.
  Reads then go through `read_index.py`.

What would break it: counting from the answer's arrival. After a slow answer the lease would outlast
the promise, and the old leader would serve items that a new one has overwritten. So would a clock
that stands still while its machine is paused. See docs/design/replication.md.

Check-quorum (thesis 6.2) is only for availability. A leader that has not heard from a quorum for an
election timeout steps down, so that its clients go elsewhere. Its own messages may still arrive, so
it also sends TimeoutNow, which spares the followers their election timeout.

The election timeout and the allowed drift must be equal everywhere, and the clock must count sleep.
"""

from __future__ import annotations

from stator_core.raft.messages import LEADER, NO_REPLICA, TimeoutNow
from stator_core.raft.progress import Progress
from stator_core.raft.quorum import UNBOUNDED, joint_reached, reached
from stator_core.raft.state import LONG_AGO, ReplicaState


def renew_lease(state: ReplicaState) -> None:
    """Compute the lease from the latest send time that a quorum of voters has echoed."""
    if state.lease_surrendered or state.log.applied < state.term_start:
        state.lease_until = LONG_AGO
        return
    if state.alone:
        state.lease_until = UNBOUNDED
        return
    own = state.replica
    now = state.now
    round_sent = reached(
        [now if p.replica == own else p.acknowledged_send_time for p in state.incoming]
    )
    # In a joint configuration a rival may stand under either set, so both must have promised.
    if state.outgoing:
        outgoing = [now if p.replica == own else p.acknowledged_send_time for p in state.outgoing]
        round_sent = min(round_sent, reached(outgoing))
    if round_sent < 0:
        state.lease_until = LONG_AGO  # No quorum has answered this term yet.
    else:
        state.lease_until = round_sent + state.settings.lease_duration


def surrender_lease(state: ReplicaState) -> None:
    """End the lease, and take no new one for the rest of this term."""
    state.lease_surrendered = True
    state.lease_until = LONG_AGO


def quorum_heard_at(state: ReplicaState) -> int:
    """Return the latest time since which a quorum, counting this leader, has answered."""
    assert state.role is LEADER

    def heard(voters: list[Progress]) -> list[int]:
        return [state.now if p.replica == state.replica else p.heard_at for p in voters]

    return joint_reached(heard(state.incoming), heard(state.outgoing))


def in_touch(state: ReplicaState, grace: int = 0) -> bool:
    """Return whether a quorum has answered within the last election timeout and `grace`."""
    return state.now < quorum_heard_at(state) + state.settings.election_timeout + grace


def protected(state: ReplicaState) -> bool:
    """Return whether this replica must refuse votes, because it is or follows a live leader."""
    if state.role is LEADER:
        return in_touch(state)
    return state.now < state.promise_until


def hand_over(state: ReplicaState, target: Progress) -> None:
    """Tell a peer that has the whole log to campaign at once (thesis 3.10)."""
    assert target.match == state.log.last_index
    surrender_lease(state)
    state.send(TimeoutNow(state.replica, target.replica, state.term))


def step_down(state: ReplicaState) -> None:
    """Become a follower, and tell the voter with the most of the log to campaign at once.

    The votes that follow break promises, but the lease ends here. This replica never leads the term
    again, so the message is safe however late it arrives.
    """
    assert state.role is LEADER
    followers = [peer for peer in state.incoming if peer.replica != state.replica]
    state.become_follower(state.term, NO_REPLICA)
    if followers:
        best = max(followers, key=lambda peer: (peer.match, peer.heard_at, -peer.replica))
        state.send(TimeoutNow(state.replica, best.replica, state.term))
