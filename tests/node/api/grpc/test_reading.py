"""A message is read in steps of a few hundred values, and keeps its order."""

import pytest

from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.reading import VALUES_PER_STEP, Reading
from support.api.unary_json import serialized

NUMBERS = [str(number) for number in range(10 * VALUES_PER_STEP)]


@pytest.mark.parametrize(
    "value",
    [
        {"NS": NUMBERS},
        {"L": [{"N": number} for number in NUMBERS]},
        {"M": {number: {"N": number} for number in NUMBERS}},
        {"L": [{"M": {"a": {"SS": NUMBERS[start::5]}, "b": {"L": []}}} for start in range(5)]},
    ],
)
def test_a_large_value_is_complete_after_its_steps(value):
    members = {"TableName": "t", "Item": {"a": value, "b": {"N": "1"}}, "ReturnValues": "NONE"}
    put = data_pb2.PutItemRequest
    reading = Reading(put.FromString(serialized(put, members)))

    assert 9 <= len(list(reading.steps())) <= 11
    assert reading.members == members
