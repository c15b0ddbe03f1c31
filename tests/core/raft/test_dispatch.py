"""Which requests for votes a replica answers while it protects its leader."""

from __future__ import annotations

import pytest
from interaction import Environment

from stator_core.raft.messages import RequestVote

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
