"""A client cannot tell that its request was measured."""

import orjson
import pytest

from stator_node.engine.operations.unit_samples import estimated, may_ask, split
from stator_node.interfaces import Caller, Origin

TOLD = {"TableName": "Art", "CapacityUnits": 7.5}
TRAP = {"ConsumedCapacity": {"S": '"ConsumedCapacity":'}}


@pytest.mark.parametrize("told", [TOLD, [TOLD], [], None])
@pytest.mark.parametrize("before", [{}, {"Items": [TRAP]}, {"Responses": {"ConsumedCapacity": []}}])
@pytest.mark.parametrize("after", [{}, {"Count": 1}, {"LastEvaluatedKey": TRAP}])
def test_only_the_units_are_taken_out_of_an_answer(before, told, after):
    answer = orjson.dumps(before | ({} if told is None else {"ConsumedCapacity": told}) | after)

    assert split(answer) == (orjson.dumps(before | after), {"Art": 7.5} if told else {})


@pytest.mark.parametrize(
    "operation, body, more",
    [
        ("UpdateItem", {}, {"invocation": "once"}),
        ("TransactWriteItems", {}, {}),
        ("PutItem", {}, {}),
        ("ExecuteStatement", {"Statement": "DELETE FROM Art"}, {}),
        ("Query", {}, {"origin": Origin(cache="dax")}),
    ],
)
def test_a_request_that_is_recognized_by_its_members_is_not_changed(operation, body, more):
    assert not may_ask(operation, body, Caller("key", "1", "r", **more))


def test_writes_are_estimated_by_their_sizes():
    put = {"TableName": "Art", "Item": {"pk": {"S": "x" * 3_000}}}
    batch = {"RequestItems": {"Art": [{"PutRequest": put}, {"DeleteRequest": {}}]}}

    assert estimated("PutItem", put) == {"Art": 3}
    assert estimated("BatchWriteItem", batch) == {"Art": 4}
    assert estimated("TransactWriteItems", {"TransactItems": [{"Put": put}]}) == {"Art": 6}
