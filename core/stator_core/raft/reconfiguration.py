"""Carries out membership changes and leadership transfers (section 6; thesis 4, 3.10).

The promise: no two replicas can be elected, or commit, by quorums that do not overlap. In the
thesis a change takes effect when it is appended. Here, as in etcd, it does when it is committed and
handed out to be applied. So replicas may use an old configuration, but at most one step old:

- A leader accepts a change only when it has applied the one before. So the append that carries the
  second also carries a commit index that covers the first, and both become durable in one write
  (`ready.py`). A log thus holds at most one change that its replica does not know to be committed.
- No replica campaigns while a change that it knows to be committed is not in effect
  (`election.py`).
- The quorums before and after one step overlap (`membership.py`).

What would break it: storing entries without their commit index. Let {1, 2, 3} add 4 and then 5.
Replica 1 restarts with both changes in its log, takes neither for committed, and is elected by {1,
2}. Meanwhile {3, 4, 5} elect another leader.
"""

from __future__ import annotations

from stator_core.raft.lease import hand_over, renew_lease
from stator_core.raft.membership import (
    LEAVE_JOINT,
    MembershipChange,
    changed,
    decode_change,
    encode_change,
)
from stator_core.raft.messages import (
    FOLLOWER,
    LEADER,
    MEMBERSHIP,
    NO_REPLICA,
    Configuration,
    Entry,
)
from stator_core.raft.progress import NEVER
from stator_core.raft.quorum import majority_size
from stator_core.raft.refusals import (
    LeadershipMoving,
    MembershipRefused,
    ReplicaDamaged,
    TransferRefused,
)
from stator_core.raft.replication import advance_commit, append, broadcast_heartbeat, confirm_reads
from stator_core.raft.state import ReplicaState


def propose_change(state: ReplicaState, change: MembershipChange) -> int:
    """Append a change and return its index. Raises LeadershipMoving, MembershipRefused."""
    if state.transfer_target != NO_REPLICA:
        raise LeadershipMoving("leadership is moving to another replica")
    if state.pending_membership > state.log.applied:
        raise MembershipRefused(f"the entry at {state.pending_membership} is not applied yet")
    changed(state.configuration, change)
    return _append_change(state, change)


def keeps_quorum(state: ReplicaState, change: MembershipChange, behind_max: int) -> bool:
    """Return whether a majority of the voters after `change` answers and is nearly up to date.

    Raft itself would follow a change to voters that are gone for good, and could never commit
    again. etcd calls this guard `strict-reconfig-check`. A peer counts if it has answered a message
    sent within the last election timeout, so none does after a long quiet. A change that leaves the
    voters as they are always passes. Raises MembershipRefused for one that does not fit.
    """
    assert state.role is LEADER
    voters = changed(state.configuration, change).voters
    if voters == state.configuration.voters:
        return True
    sent_after = max(state.now - state.settings.election_timeout, NEVER)
    needed_from = state.log.last_index - behind_max
    good = sum(
        peer.acknowledged_send_time > sent_after and peer.match >= needed_from
        for peer in state.others
        if peer.replica in voters
    )
    return good + (state.replica in voters) >= majority_size(len(voters))


def _append_change(state: ReplicaState, change: MembershipChange) -> int:
    state.pending_membership = append(state, MEMBERSHIP, encode_change(change))
    return state.pending_membership


def leave_joint_if_due(state: ReplicaState) -> None:
    """As the leader of a joint configuration, propose to leave it once it is applied."""
    if state.pending_membership <= state.log.applied:
        _append_change(state, LEAVE_JOINT)


def take_effect(state: ReplicaState, entry: Entry) -> Configuration:
    """Switch to the configuration of a committed change that is handed out, and return it."""
    assert entry.kind is MEMBERSHIP
    try:
        configuration = changed(state.configuration, decode_change(entry.data))
    except MembershipRefused as refusal:
        # The leader checked it against this very configuration.
        raise ReplicaDamaged(f"entry {entry.index} cannot be applied: {refusal}") from refusal
    state.configuration = configuration
    if state.role is LEADER:
        _lead_under(state, configuration)
    elif state.role is not FOLLOWER:
        # Give up the campaign, because its votes were asked for under the old configuration.
        state.become_follower(state.term, NO_REPLICA)
    return configuration


def _lead_under(state: ReplicaState, configuration: Configuration) -> None:
    state.follow_progress()
    state.append_due = True
    if not configuration.votes(state.replica):
        _leave_office(state)
        return
    if not configuration.votes(state.transfer_target):
        state.transfer_target = NO_REPLICA
    # The quorum has changed, so the same answers may give another lease and commit index.
    renew_lease(state)
    advance_commit(state)
    confirm_reads(state)  # A peer that repeats its answer would not release them.


def _leave_office(state: ReplicaState) -> None:
    """Step down as a non-voter, and hand over to a voter with the whole log (thesis 4.2.2)."""
    broadcast_heartbeat(state)
    last = state.log.last_index
    ready = [peer for peer in state.incoming if peer.match == last]
    if ready:
        hand_over(state, ready[0])
    state.become_follower(state.term, NO_REPLICA)


def transfer(state: ReplicaState, target: int) -> None:
    """Bring `target` up to date, then tell it to campaign. Raises TransferRefused."""
    assert state.role is LEADER
    if not state.configuration.votes(target):
        raise TransferRefused(f"replica {target} is not a voter")
    if target in (state.replica, state.transfer_target):
        return
    state.transfer_target = target
    state.transfer_deadline = state.now + state.settings.election_timeout
    peer = state.progress[target]
    if peer.match == state.log.last_index:
        hand_over(state, peer)
    else:
        state.append_due = True
