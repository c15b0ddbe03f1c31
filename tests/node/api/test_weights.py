"""A request's weight covers the memory that it takes."""

import tracemalloc

import orjson
import pytest

from stator_core import limits
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.reading import Reading
from stator_node.api.long_body import LongBody
from stator_node.api.weights import LIGHT, PAGE, weigh_json, weigh_message

VALUES = {
    "text": {"S": "x" * 300_000},
    "numbers": {"L": [{"N": str(number)} for number in range(20_000)]},
    "set": {"SS": [f"m{number}" for number in range(20_000)]},
    "maps": {"M": {f"k{number}": {"M": {"a": {"BOOL": True}}} for number in range(5_000)}},
}


def bytes_kept_by(make):
    tracemalloc.start()
    kept = make()
    size = tracemalloc.get_traced_memory()[0]
    tracemalloc.stop()
    del kept
    return size


@pytest.mark.parametrize("kind", [bytes, LongBody])
@pytest.mark.parametrize("value", VALUES)
def test_json_weighs_about_as_much_as_it_takes_when_parsed(kind, value):
    body = orjson.dumps({"TableName": "Things", "Item": {"value": VALUES[value]}})
    taken = 2 * len(body) + bytes_kept_by(lambda: orjson.loads(body))

    assert 0.8 * taken < weigh_json("PutItem", kind(body)).bytes < 3 * taken


def test_a_message_of_small_values_weighs_about_as_much_as_it_takes_when_read():
    put = data_pb2.PutItemRequest(table_name="Things")
    for number in range(20_000):
        put.item.attributes["value"].l.values.add(n=str(number))

    def read():
        reading = Reading(put)
        list(reading.steps())
        return reading.members

    taken = bytes_kept_by(read)
    assert 0.8 * taken < weigh_message("PutItem", put.SerializeToString()).bytes < 3 * taken


@pytest.mark.parametrize("keys", [1, 10, 100])
def test_a_read_weighs_as_much_as_its_largest_answer(keys):
    asked = {"RequestItems": {"Things": {"Keys": [{"id": {"S": "a"}}] * keys}}}
    largest = min(keys * limits.ITEM_SIZE_BYTES_MAX, limits.BATCH_GET_ANSWER_BYTES_MAX)

    assert largest <= weigh_json("BatchGetItem", orjson.dumps(asked)).answer_bytes <= 2 * largest
    assert weigh_json("Query", b"{}") is weigh_message("Scan", b"") is PAGE
    assert weigh_json("GetItem", b"{}") is weigh_message("PutItem", b"") is LIGHT
