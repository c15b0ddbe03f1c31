"""What stands in the way of a recovery, and what a person is warned of."""

from dataclasses import replace

import pytest

from core.engine.quorum_recovery.surveys import MUSIC, replica, surveys
from stator_core.engine.quorum_recovery.answers import of_plan
from stator_core.engine.quorum_recovery.plan import plan
from stator_core.engine.quorum_recovery.survey import Condition

HALF_MADE = replica("a", end=2, on="ade", of=replace(MUSIC, may_have_gaps=True))


@pytest.mark.parametrize(
    "found, member, text",
    [
        (surveys(replica("a"), lost="b"), "Obstacles", "can still reach a majority"),
        (surveys(lost="", epoch=1), "Obstacles", "No node that answers has a replica"),
        (surveys(replica("a"), running=("c",)), "Obstacles", "Node c does not answer here"),
        (surveys(replica("a", condition=Condition.PARTIAL)), "Obstacles", "that could serve"),
        (surveys(HALF_MADE), "Obstacles", "can still reach a majority"),
        (surveys(HALF_MADE, creating=(3,), lost="b"), "Obstacles", "can still reach a majority"),
        (surveys(HALF_MADE, creating=(3,)), "Warnings", "Music is being created"),
        (surveys(replica("a", end=2)), "Warnings", "--accept-empty"),
        (surveys(replica("a"), epoch=1), "Warnings", "restore the pool"),
        (surveys(replica("a")), "Warnings", "Transactions on Music"),
        (surveys(replica("a", of=replace(MUSIC, is_archived=True))), "Warnings", "The archive may"),
    ],
)
def test_each_is_said(found, member, text):
    answer = of_plan(plan(found, ()), found)

    assert text in " ".join(answer[member])
    assert bool(answer["Obstacles"]) == (member == "Obstacles")
