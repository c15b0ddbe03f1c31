"""What a request shows before it is parsed: its table, and its number of values."""

import pytest

from stator_core.errors import (
    RequestEntityTooLargeException,
    SerializationException,
    ValidationException,
)
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.wire import FIELDS_PER_STEP, ValueCount, delimited, layout_of, table_in
from support.api.unary_json import serialized

PUT = layout_of(data_pb2.PutItemRequest.DESCRIPTOR)


@pytest.mark.parametrize("size", [0, 30, 200, 20_000, 3_000_000])
@pytest.mark.parametrize("name", ["abc", "Orders.2_x", "t" * 48, "t" * 200, "arn:aws:a:1:table/T"])
def test_the_table_of_an_item_or_of_a_batch_is_found(name, size):
    item = {"a": {"S": "x" * size}}
    put = serialized(data_pb2.PutItemRequest, {"TableName": name, "Item": item})
    writes = {"RequestItems": {name: [{"PutRequest": {"Item": item}}]}}

    assert table_in(put) == name.encode()
    assert table_in(serialized(data_pb2.BatchWriteItemRequest, writes)) == name.encode()


@pytest.mark.parametrize("request_bytes", [b"", b"\n", b"\xff\xff", b"\x12\x03abc"])
def test_what_names_no_table_has_none(request_bytes):
    assert table_in(request_bytes) == b""


def steps_until_refused(request, error):
    steps = 0
    with pytest.raises(error):  # noqa: PT012  # The steps before it are counted.
        for _ in ValueCount(request, PUT, 10_000).steps():
            steps += 1
    return steps


def test_a_set_of_millions_is_refused_after_no_more_than_the_limit_was_looked_at():
    value = delimited(b"\x22", b"\n\0" * 7_000_000)
    request = delimited(b"\x12", delimited(b"\n", b"\n\x01a" + delimited(b"\x12", value)))

    steps = steps_until_refused(request, RequestEntityTooLargeException)

    assert steps == 10_000 // FIELDS_PER_STEP + 1


@pytest.mark.parametrize("field", [b"\n\0", b"\x12\0", b"\x78\0", b"\x7d1234", b"\x7912345678"])
def test_fields_that_are_no_values_are_bounded_too(field):
    list(ValueCount(field * 80_000, PUT, 10_000).steps())
    steps_until_refused(field * 80_001, RequestEntityTooLargeException)


@pytest.mark.parametrize("wrong", [b"\n\x05ab", b"\x12\x02\n\x01a", b"\x80", b"\x7b\x7c", b"\x7d1"])
def test_what_cannot_be_counted_is_not_let_through(wrong):
    steps_until_refused(wrong, SerializationException)


def test_endless_nesting_is_refused_in_dynamodbs_words():
    value = b""
    for _ in range(3_000):
        value = delimited(b"\x42", delimited(b"\n", value))
    request = delimited(b"\x12", delimited(b"\n", delimited(b"\x12", value)))

    assert steps_until_refused(request, ValidationException) == 1
