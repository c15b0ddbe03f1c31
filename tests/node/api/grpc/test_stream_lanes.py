"""What a call reserves for its answer."""

import orjson
import pytest

from stator_node.api.grpc.stream_lanes import answer_bytes_max, lane_of

ITEM, MB = 409_600, 1_048_576
KEY = {"pk": {"S": "a"}}


@pytest.mark.parametrize(
    "operation, request_, least, most",
    [
        ("GetItem", {}, ITEM, ITEM),
        ("PutItem", {"Item": KEY}, 0, 0),
        ("UpdateItem", {"ReturnValues": "ALL_NEW"}, ITEM, ITEM),
        ("DeleteItem", {"ReturnValuesOnConditionCheckFailure": "ALL_OLD"}, ITEM, ITEM),
        ("Scan", {}, MB, MB),
        ("BatchGetItem", {"RequestItems": {"t": {"Keys": [KEY] * 2}}}, 2 * ITEM, 3 * ITEM),
        ("BatchGetItem", {"RequestItems": {"t": {"Keys": [KEY] * 100}}}, 16 * MB, 16 * MB),
        ("BatchExecuteStatement", {"Statements": [{"Statement": ""}] * 25}, 25 * ITEM, 16 * MB),
        ("TransactGetItems", {"TransactItems": [{"Get": {"Key": KEY}}] * 100}, 4 * MB, 4 * MB),
    ],
)
def test_a_call_reserves_its_largest_answer(operation, request_, least, most):
    body = orjson.dumps(request_)
    assert least <= answer_bytes_max(lane_of(operation, body), operation, body) <= most
