"""The client's codec: what it sends for Python's values, and what it makes of an answer."""

from __future__ import annotations

import datetime as dt

import orjson
import pytest

from stator_core import errors
from stator_node.client.codec import answer_of, error_of, request_of


def test_an_error_has_its_class_and_bytes_for_binary():
    reasons = [{"Code": "None"}, {"Code": "ConditionalCheckFailed", "Item": {"B": {"B": "AAE="}}}]
    sent = errors.TransactionCanceledException("no", CancellationReasons=reasons)

    error = error_of(orjson.dumps(sent.body()))

    assert type(error) is errors.TransactionCanceledException
    assert error.message == "no"
    assert error.cancellation_reasons[1]["Item"] == {"B": {"B": b"\x00\x01"}}


def test_an_error_that_is_newer_than_the_client_keeps_its_name():
    error = error_of(b'{"__type":"a#NewException","message":"new"}')

    assert isinstance(error, errors.DynamoDBError)
    assert (error.name(), error.message) == ("NewException", "new")


@pytest.mark.parametrize(
    "kind,member",
    [
        (errors.ThrottlingException, "throttlingReasons"),
        (errors.ProvisionedThroughputExceededException, "ThrottlingReasons"),
        (errors.RequestLimitExceeded, "ThrottlingReasons"),
    ],
)
def test_a_throttle_has_its_reasons_however_they_are_spelt(kind, member):
    reasons = [{"reason": "TableReadKeyRangeThroughputExceeded", "resource": "arn"}]

    assert error_of(orjson.dumps(kind(**{member: reasons}).body())).throttling_reasons == reasons


def test_binary_is_base64_and_a_time_is_seconds():
    item = {"b": {"B": memoryview(b"\0\xff")}, "s": {"BS": {b"a"}}}
    moment = dt.datetime(1970, 1, 1, 2, 0, 1, 500_000, dt.timezone(dt.timedelta(hours=2)))

    assert request_of("PutItem", {"Item": item})[1] == (
        b'{"Item":{"b":{"B":"AP8="},"s":{"BS":["YQ=="]}}}'
    )
    assert request_of("GetShardIterator", {"Timestamp": moment})[1] == b'{"Timestamp":1.5}'


@pytest.mark.parametrize(
    "operation,member",
    [("TransactWriteItems", "ClientRequestToken"), ("ImportTable", "ClientToken")],
)
def test_each_request_gets_a_token_of_its_own_unless_it_has_one(operation, member):
    given = {member: None}

    first, second, own = (
        orjson.loads(request_of(operation, members)[1])[member]
        for members in (given, given, {member: "mine"})
    )

    assert first != second
    assert (len(first), own, given) == (36, "mine", {member: None})


@pytest.mark.parametrize("sent,got", [({"B": "YQ=="}, {"B": b"a"}), ({"BS": [""]}, {"BS": [b""]})])
def test_binary_is_found_at_any_depth(sent, got):
    def answer(value):
        item = {"S": {"L": [{"N": "1"}, {"M": {"N": value}}]}}
        return {"Responses": {"t": [item]}, "UnprocessedKeys": {"t": {"Keys": [{"k": value}]}}}

    assert answer_of("BatchGetItem", orjson.dumps(answer(sent))) == answer(got)


def test_names_and_texts_that_look_like_binary_stay():
    item = {"B": {"S": "YQ=="}, "BS": {"M": {"B": {"S": '{"B":"YQ=="}'}}}, "x": {"SS": ["B"]}}
    answer = {"UnprocessedKeys": {"t": {"Keys": [item], "ExpressionAttributeNames": {"B": "YQ=="}}}}

    assert answer_of("BatchGetItem", orjson.dumps(answer)) == answer


def test_times_are_datetimes_and_unknown_members_stay():
    body = b'{"Records":[{"dynamodb":{"ApproximateCreationDateTime":1.25},"New":1}]}'
    moment = dt.datetime(1970, 1, 1, 0, 0, 1, 250_000, dt.UTC)

    assert answer_of("GetRecords", body) == {
        "Records": [{"dynamodb": {"ApproximateCreationDateTime": moment}, "New": 1}]
    }
