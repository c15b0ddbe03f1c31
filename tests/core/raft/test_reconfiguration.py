"""A change of members or of the leader takes effect whole, and one at a time."""

import contextlib

import pytest

from stator_core.raft.membership import encode_change
from stator_core.raft.messages import FOLLOWER, MEMBERSHIP, Entry, HeartbeatResponse, TimeoutNow
from stator_core.raft.reconfiguration import take_effect
from stator_core.raft.refusals import LeadershipMoving
from support.engine.lone_raft import (
    LoneRaft,
    change_of,
    leading,
    voters,
)


def test_a_new_quorum_counts_at_once_for_commits_and_for_the_lease():
    it = leading(voters(1, 2))
    it.do("propose_change", change_of("remove", 2))
    it.do("propose", b"x")
    it.acknowledge(2, index=3)
    assert it.raft.commit_index == 4 and it.raft.lease_valid(10**9)


def test_a_joint_configuration_is_left_once_and_only_after_it_is_applied():
    it = leading()
    it.applies = False
    it.do("propose_change", change_of("voter", 4, 5))
    it.acknowledge(2)
    for applied, last in ((2, 3), (3, 4), (3, 4)):
        it.do("applied", applied)
        assert it.raft.last_index == last


@pytest.mark.parametrize("removed, is_moving", [(3, False), (2, True)])
def test_a_transfer_ends_with_the_removal_of_its_target(removed, is_moving):
    it = leading()
    it.do("propose_change", change_of("remove", removed))
    it.do("transfer_leadership", 3)
    it.acknowledge(2)
    with pytest.raises(LeadershipMoving) if is_moving else contextlib.nullcontext():
        it.do("propose_change", change_of("learner", 4))


def test_the_target_is_told_to_campaign_once_and_only_when_it_has_the_whole_log():
    it = leading()
    for _ in range(2):
        it.do("propose", b"x")
    assert it.do("transfer_leadership", 2) == it.acknowledge(2, index=3) == []
    assert it.acknowledge(2) == [TimeoutNow(1, 2, 2)]
    assert it.do("transfer_leadership", 2) == it.acknowledge(2) == []
    it.tick(950)
    assert it.raft.deadline() == 1_005


def test_a_leader_that_removes_itself_hands_over():
    it = leading()
    it.do("propose_change", change_of("remove", 1))
    assert TimeoutNow(1, 2, 2) in it.acknowledge(2) and not it.raft.leads


def test_a_campaign_is_given_up_when_the_configuration_changes():
    it = LoneRaft()
    it.do("campaign")
    take_effect(it.state, Entry(2, 2, MEMBERSHIP, encode_change(change_of("voter", 4))))
    assert it.raft.role is FOLLOWER


def test_a_read_that_the_new_quorum_has_confirmed_already_is_released():
    it = leading(voters(1, 2, 3, 4))  # Replica 3 is down.
    it.do("propose_change", change_of("remove", 4))
    it.do("read_index", "read")
    it.acknowledge(2)
    it.hear(HeartbeatResponse(2, 1, 2, it.now, 1))
    assert it.reads == []
    it.acknowledge(4)
    for peer in (4, 2):
        it.hear(HeartbeatResponse(peer, 1, 2, it.now, 1))
    assert [each.context for each in it.reads] == ["read"]
