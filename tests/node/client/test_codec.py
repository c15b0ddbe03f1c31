"""The client's codec: what it sends for Python's values, and what it makes of an answer."""

from __future__ import annotations

import orjson

from stator_core import errors
from stator_node.client.codec import error_of


def test_an_error_has_its_class_and_bytes_for_binary():
    reasons = [{"Code": "None"}, {"Code": "ConditionalCheckFailed", "Item": {"B": {"B": "AAE="}}}]
    sent = errors.TransactionCanceledException("no", CancellationReasons=reasons)

    error = error_of(orjson.dumps(sent.body()))

    assert type(error) is errors.TransactionCanceledException
    assert error.message == "no"
    assert error.members["CancellationReasons"][1]["Item"] == {"B": {"B": b"\x00\x01"}}


def test_an_error_that_is_newer_than_the_client_keeps_its_name():
    error = error_of(b'{"__type":"a#NewException","message":"new"}')

    assert isinstance(error, errors.DynamoDBError)
    assert (error.name(), error.message) == ("NewException", "new")
