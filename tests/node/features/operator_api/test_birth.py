"""The operator's routes at a supervisor whose pool is not born."""

import pytest

from stator_node.features.operator_api.birth import OperatorBirth
from stator_node.features.operator_api.http_messages import OperatorRequest, Refused
from support.birth.unborn_pods import unborn_pods
from support.small_cluster import INCARNATION
from support.virtual_hosts import in_virtual_time

NODES = ["n0", "n1", "n2"]
SURVEY = OperatorRequest("GET", ("birth",))


def put(**members):
    return OperatorRequest("PUT", ("birth",), {}, {"incarnation": INCARNATION} | members)


@in_virtual_time
async def test_the_operator_learns_the_first_nodes_and_may_repeat_the_birth():
    async with unborn_pods() as made:
        routes = OperatorBirth(None, await made.look(), lambda: 0)
        survey = await routes.answer(SURVEY)
        assert (survey["first_nodes"], survey["waits"]) == (NODES, None)
        assert [node["node_id"] for node in survey["nodes"]] == NODES

        for _ in range(2):
            assert await routes.answer(put(nodes=NODES)) == {"incarnation": INCARNATION}

        assert made.incarnations() == [INCARNATION] * 3


@pytest.mark.parametrize(
    "request_, unanswered, reason",
    [
        (put(nodes=NODES), 1, "BirthRefused"),
        (put(nodes=["n0", "n1", "lost"]), 0, "BirthRefused"),
        (put(nodes=NODES[:2]), 0, "Malformed"),
        (put(nodes=NODES, incarnation="mine"), 0, "Malformed"),
        (OperatorRequest("GET", ("pool",)), 0, "Unborn"),
    ],
)
@in_virtual_time
async def test_a_refusal_changes_nothing(request_, unanswered, reason):
    async with unborn_pods() as made:
        routes = OperatorBirth(None, await made.look(), lambda: unanswered)
        with pytest.raises(Refused) as raised:
            await routes.answer(request_)
        assert (raised.value.reason, made.incarnations()) == (reason, [""] * 3)
        assert bool((await routes.answer(SURVEY))["waits"]) is bool(unanswered)
