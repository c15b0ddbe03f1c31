"""Which requests for votes a replica answers while it protects its leader."""

from __future__ import annotations

import pytest

from stator_core.raft.messages import Heartbeat, HeartbeatResponse, RequestVote, RequestVoteResponse
from stator_core.raft.refusals import MessageRefused
from support.engine.lone_raft import (
    follower_of_two,
    leading,
)
from support.raft.interaction import Environment

TERM = 2  # after the election


@pytest.mark.parametrize(
    "request_, answers",
    [
        pytest.param(RequestVote(1, 2, TERM, 1, 1), 1, id="the repeat of one that it has granted"),
        pytest.param(RequestVote(3, 2, TERM, 9, TERM), 0, id="another's for the same term"),
        pytest.param(RequestVote(1, 2, TERM + 1, 9, TERM), 0, id="the leader's for the next term"),
        pytest.param(RequestVote(1, 2, TERM, 9, TERM, pre_vote=True), 0, id="a pre-vote"),
    ],
)
def test_only_a_repeated_request_is_answered(request_, answers):
    environment = Environment()
    environment.run_block(["add-nodes 3 voters=(1,2,3)", "campaign 1", "stabilize"])
    follower = environment.nodes[2].running

    follower.step(environment.now, request_)
    environment.run_block(["process-ready 2"])

    assert (len(environment.network), follower.term) == (answers, TERM)


@pytest.mark.parametrize(
    "make, message",
    [
        (leading, HeartbeatResponse(2, 3, TERM, 0)),
        (leading, HeartbeatResponse(1, 1, TERM, 0)),
        (follower_of_two, Heartbeat(3, 1, TERM, 2, 0)),
    ],
)
def test_a_message_for_another_from_itself_or_of_a_second_leader_is_refused(make, message):
    with pytest.raises(MessageRefused):
        make().hear(message)


@pytest.mark.parametrize(
    "is_granted, is_pre_vote, term", [(True, True, TERM), (False, True, 7), (True, False, 7)]
)
def test_only_a_granted_pre_vote_raises_no_term(is_granted, is_pre_vote, term):
    it = follower_of_two()
    it.hear(RequestVoteResponse(3, 1, 7, is_granted, is_pre_vote))
    assert it.raft.term == term


def test_a_pre_vote_of_an_old_term_is_told_the_present_one():
    it = follower_of_two()
    assert it.hear(RequestVote(3, 1, 1, 9, 1)) == []
    assert it.hear(RequestVote(3, 1, 1, 9, 1, True)) == [
        RequestVoteResponse(1, 3, TERM, False, True)
    ]
    assert it.raft.state.ignored == {"message of an old term": 2}
