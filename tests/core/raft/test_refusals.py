"""A refusal says whom to ask, and leaves the replica as it was."""

import pytest

from stator_core.raft.messages import NO_REPLICA
from stator_core.raft.refusals import Refusal
from support.raft.interaction import Environment


@pytest.mark.parametrize(
    "commands, leader, words",
    [([], NO_REPLICA, "no leader is known"), (["campaign 1"], 1, "replica 1 leads")],
)
def test_a_refused_proposal_names_the_leader_if_any_and_leaves_no_work(commands, leader, words):
    environment = Environment()
    environment.run_block(["add-nodes 3 voters=(1,2,3)", *commands, "stabilize"])
    raft = environment.nodes[2].running

    with pytest.raises(Refusal, match=words) as refused:
        raft.propose(0, b"x")

    assert (refused.value.leader, raft.ready()) == (leader, None)
