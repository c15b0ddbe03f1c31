"""The span of a request: its names, its errors, and what never gets into it."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import ServiceUnavailable, ValidationException
from stator_node.pending import Pending
from stator_node.telemetry.traced_executor import tables_of
from support.api.small_table import SmallTable
from support.traces import CLIENT_SPAN, MemoryTracer

PUT = {"TableName": "Music", "Item": {"pk": {"S": "secret"}}}


def test_a_request_is_named_by_the_conventions_for_databases():
    tracer = MemoryTracer()
    for trace_id in (None, 5):
        assert asyncio.run(tracer.ask(SmallTable(), "PutItem", PUT, trace_id)) == {}
    (span,) = tracer.seen
    assert (span.trace_id, span.parent_id, span.name) == (5, CLIENT_SPAN, "PutItem Music")
    assert {k: v for k, v in span.attributes.items() if k.startswith(("db", "aws", "error"))} == {
        "db.system.name": "aws.dynamodb",
        "db.operation.name": "PutItem",
        "db.collection.name": "Music",
        "aws.dynamodb.table_names": ["Music"],
    }


@pytest.mark.parametrize("is_late", [False, True])
@pytest.mark.parametrize(
    "kind, status, is_error",
    [
        (ValidationException, "400", False),
        (ServiceUnavailable, "503", True),
        (KeyError, None, True),
    ],
)
def test_of_an_error_the_span_has_the_name_and_not_the_text(kind, status, is_error, is_late):
    tracer, table = MemoryTracer(), SmallTable()
    if is_late:
        table.later.append(Pending())
        table.later[0].fail(kind("secret"))
    else:
        table.errors.append(kind("secret"))
    with pytest.raises(kind):
        asyncio.run(tracer.ask(table, "PutItem", PUT))
    (span,) = tracer.seen
    assert (span.attributes["error.type"], span.is_error) == (kind.__name__, is_error)
    assert span.attributes.get("db.response.status_code") == status
    assert "secret" not in repr(span)


@pytest.mark.parametrize(
    "body, tables",
    [
        ({"TableName": "arn:aws:dynamodb:us-east-1:111122223333:table/Music"}, ["Music"]),
        ({"RequestItems": {"Two": [], "One": [], "no name": []}}, ["One", "Two"]),
        ({"TransactItems": [{"Put": PUT}, {"Get": PUT}, {}, 1, {"Put": 2}]}, ["Music"]),
        ({"TableName": "x" * 256, "RequestItems": ["Music"], "TransactItems": {"a": 1}}, []),
        ({"TableName": ["Music"], "Statement": "SELECT * FROM Music"}, []),
    ],
)
def test_only_what_can_be_a_tables_name_is_taken_for_one(body, tables):
    assert tables_of(body) == tables
