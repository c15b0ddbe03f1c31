"""A lease runs from what a quorum has echoed, and never beyond its promises."""

import pytest

from stator_core.raft.messages import RequestVote
from support.engine.lone_raft import (
    JOINT_VOTERS,
    LoneRaft,
    change_of,
    follower_of_two,
    leading,
    voters,
)


@pytest.mark.parametrize(
    "configuration, peers, end",
    [
        (voters(1, 2, 3), [3], 910),
        (voters(1, 2, 3, 4, 5), [3], 900),
        (voters(1, 2, 3, learners=[4]), [4], 900),
        (JOINT_VOTERS, [2, 3], 900),
        (JOINT_VOTERS, [4, 5], 900),
        (JOINT_VOTERS, [2, 4], 910),
    ],
)
def test_a_lease_runs_from_the_sending_of_what_every_quorum_has_answered(configuration, peers, end):
    it = leading(configuration)
    it.now = 50
    it.acknowledge(*peers, sent_at=10)
    assert it.raft.lease_valid(end - 1) and not it.raft.lease_valid(end)


def test_a_lease_begins_only_when_the_terms_first_entry_is_applied():
    it = LoneRaft().elect()
    it.applies = False
    it.acknowledge(2, 3)
    assert not it.raft.lease_valid(0)
    it.do("applied", 2)
    assert it.raft.lease_valid(0)


def test_an_echo_from_the_future_earns_no_lease_and_the_only_voter_needs_none():
    it = LoneRaft().elect()
    it.acknowledge(2, 3, sent_at=7)
    assert not it.raft.lease_valid(0) and leading(voters(1)).raft.lease_valid(10**9)


@pytest.mark.parametrize(
    "configuration", [voters(1, outgoing=[2]), voters(2, outgoing=[1]), voters(1, outgoing=[1, 2])]
)
def test_a_leader_is_not_alone_while_either_set_has_another_voter(configuration):
    assert not leading(configuration).raft.lease_valid(900)


def test_after_a_transfer_there_is_no_lease_for_the_rest_of_the_term():
    it = leading()
    it.do("transfer_leadership", 2)
    assert not it.raft.lease_valid(5)
    it.now = 1_005
    it.acknowledge(2, 3)
    it.tick(1_005)
    it.do("propose", b"the transfer was given up")
    it.acknowledge(2, 3)
    assert not it.raft.lease_valid(1_005)


@pytest.mark.parametrize("make", [leading, follower_of_two])
@pytest.mark.parametrize("now, term", [(999, 2), (1_000, 3)])
def test_votes_are_refused_for_an_election_timeout_after_the_last_contact(make, now, term):
    it = make()
    it.now = now
    it.hear(RequestVote(3, 1, 3, 9, 2))
    assert it.raft.term == term


def test_a_lease_ends_when_a_new_set_of_voters_has_not_promised():
    it = leading(voters(1))
    it.do("propose_change", change_of("voter", 2))
    assert not it.raft.lease_valid(5)
