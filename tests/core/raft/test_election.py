"""Who may stand, who gets a vote, and when a vote counts."""

import pytest

from stator_core.raft.election import campaign
from stator_core.raft.messages import (
    FOLLOWER,
    PRE_CANDIDATE,
    InstallSnapshot,
    RequestVote,
    RequestVoteResponse,
    SnapshotMetadata,
    TimeoutNow,
)
from stator_core.raft.refusals import MembershipRefused
from support.engine.lone_raft import (
    LoneRaft,
    change_of,
    entries_from,
    follower_of_two,
)


def test_a_replica_votes_for_one_candidate_in_each_term_and_then_waits_anew():
    it = LoneRaft()
    for it.now, sender, term, is_granted, deadline in (
        (10, 2, 2, True, 1_010),
        (20, 3, 2, False, 1_010),
        (30, 2, 2, True, 1_030),
        (40, 3, 3, True, 1_040),
    ):
        (answer,) = it.hear(RequestVote(sender, 1, term, 1, 1))
        assert (answer.vote_granted, it.raft.deadline()) == (is_granted, deadline)


@pytest.mark.parametrize("is_pre_vote", [True, False])
def test_nobody_gets_a_vote_for_a_term_that_has_a_leader(is_pre_vote):
    it = follower_of_two()
    it.now = 1_000
    assert [each.vote_granted for each in it.hear(RequestVote(3, 1, 2, 9, 2, is_pre_vote))] == [
        False
    ]


@pytest.mark.parametrize(
    "campaigns, term, last, role, sent",
    [
        (True, 3, 3, FOLLOWER, 1),
        (True, 3, 2, PRE_CANDIDATE, 1),
        (True, 3, 1, PRE_CANDIDATE, 2),
        (True, 2, 1, PRE_CANDIDATE, 1),
        (False, 3, 1, FOLLOWER, 1),
    ],
)
def test_a_pre_candidate_gives_way_to_a_longer_log_and_asks_a_shorter_one_again(
    campaigns, term, last, role, sent
):
    it = follower_of_two()
    it.now = 1_000
    if campaigns:
        it.do("campaign")
    assert (len(it.hear(RequestVote(3, 1, term, last, 2, True))), it.raft.role) == (sent, role)


def test_a_pre_candidate_that_most_refuse_follows_again():
    it = LoneRaft()
    assert it.raft.campaign(0) and not it.raft.campaign(0)
    for peer in (2, 3):
        it.hear(RequestVoteResponse(peer, 1, 1, False, True))
    assert it.raft.role is FOLLOWER


def test_a_won_pre_vote_does_not_break_the_replicas_own_promise():
    it = follower_of_two()
    campaign(it.state)
    it.hear(RequestVoteResponse(3, 1, 3, True, True))
    assert (it.raft.role, it.raft.term) == (FOLLOWER, 2)


def test_a_candidates_own_vote_counts_only_once_its_term_is_durable():
    raft = follower_of_two().raft
    raft.step(0, entries_from(3))
    earlier = raft.ready().number
    raft.step(0, TimeoutNow(2, 1, 2))
    vote = raft.ready().number
    raft.step(0, RequestVoteResponse(3, 1, 3, True))
    assert not raft.persisted(0, earlier) and not raft.leads
    assert raft.persisted(0, vote) and raft.leads


@pytest.mark.parametrize("sender, is_reluctant", [(3, False), (2, True)])
def test_only_the_leader_can_start_a_transfer_and_not_to_a_reluctant_replica(sender, is_reluctant):
    it = follower_of_two()
    it.raft.set_reluctant(is_reluctant)
    assert it.hear(TimeoutNow(sender, 1, 2)) == [] and len(it.raft.state.ignored) == 1


def test_a_replica_that_is_installing_a_snapshot_stands_later():
    raft = follower_of_two().raft
    raft.step(50, InstallSnapshot(2, 1, 2, SnapshotMetadata(9, 2, raft.configuration), 0))
    assert raft.deadline() == 1_050
    raft.tick(1_050)
    assert (raft.role, raft.deadline()) == (FOLLOWER, 2_050)


def test_a_new_leader_takes_no_change_until_its_whole_log_is_applied():
    it = follower_of_two()
    it.hear(entries_from(3))
    it.now = 1_000
    with pytest.raises(MembershipRefused):
        it.elect().do("propose_change", change_of("voter", 4))
