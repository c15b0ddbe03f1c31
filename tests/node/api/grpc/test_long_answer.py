"""An answer that is written in steps is the one that is written at once."""

import json

import orjson
import pytest

from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.long_answer import STEP_CHARACTERS, LongAnswer
from stator_node.api.grpc.writers import writer_of

AWKWARD = 'é"}]},{"\\\n\0😀'
SMALL = {AWKWARD: {"S": AWKWARD}, "": {"M": {}}, "no": {"BOOL": False}, "b": {"B": "AA=="}}
LARGE = {
    AWKWARD: {"L": [{"M": SMALL}] * 500},
    "wide": {"M": {str(number): {"NULL": True} for number in range(2_000)}},
    "strings": {"SS": [AWKWARD] * 2_000},
    "binaries": {"BS": ["AA=="] * 2_000},
    "text": {"S": AWKWARD * 2_000},
    "deep": {"L": [{"L": [{"M": {"a": {"B": "AAAA" * 5_000}}}]}, {"N": "1"}]},
}
RECORD = {
    "eventName": "INSERT",
    "dynamodb": {"ApproximateCreationDateTime": 1.5, "NewImage": LARGE},
}
ANSWERS = {
    data_pb2.GetItemResponse: {"Item": LARGE, "Unknown": [LARGE], "ConsumedCapacity": None},
    data_pb2.ScanResponse: {"Count": 0, "Items": [SMALL, LARGE, {}], "LastEvaluatedKey": SMALL},
    data_pb2.BatchGetItemResponse: {"Responses": {"a": [SMALL] * 300, "b": [], "c": [LARGE]}},
    data_pb2.TransactGetItemsResponse: {"Responses": [{}, {"Item": LARGE}, {}]},
    data_pb2.GetRecordsResponse: {"Records": [RECORD], "NextShardIterator": "next"},
}


@pytest.mark.parametrize("dumps", [orjson.dumps, lambda it: json.dumps(it, indent=1).encode()])
@pytest.mark.parametrize("message", ANSWERS, ids=lambda message: message.__name__)
def test_long_objects_and_arrays_are_entered(message, dumps):
    writer = writer_of(message.DESCRIPTOR)
    writing = LongAnswer(dumps(ANSWERS[message]), writer)

    list(writing.steps())

    assert writing.serialized == writer.write(ANSWERS[message])


def test_one_large_item_takes_many_steps():
    answer = orjson.dumps({"Item": {"a": {"L": [{"N": "0"}] * 50_000}}})
    writing = LongAnswer(answer, writer_of(data_pb2.GetItemResponse.DESCRIPTOR))

    assert len(list(writing.steps())) > 0.8 * len(answer) / STEP_CHARACTERS
