"""The tables of a request are found in whatever a client has sent."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.requests.partiql.statement import read_statement
from stator_node.engine.operations.request_tables import named_by, tables_of
from stator_node.telemetry.slow_requests import Named

MEMBERS = ("TableName", "RequestItems", "TransactItems", "Put", "Statements", "Statement")
BODIES = st.recursive(
    st.none() | st.integers() | st.text(max_size=8),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(st.sampled_from((*MEMBERS, "ShardIterator")), inner, max_size=3)
    ),
)


@pytest.mark.parametrize(
    "text",
    [
        "SELECT * FROM Music",
        'select "from", a_from, updated FROM "Mu-sic.2"."ByYear" WHERE a = \'FROM x\'',
        "-- FROM Other\nSELECT a['FROM x'] /* INTO y */ FROM /* z */ Music",
        "INSERT INTO Music VALUE {'a': 'FROM x'}",
        'UPDATE"Music"SET a = 1 WHERE pk = 1',
        "DELETE FROM\nMusic WHERE pk = 1",
        "EXISTS(SELECT * FROM Music WHERE pk = 1 AND a = 2)",
    ],
)
def test_a_statements_table_is_the_one_that_the_parser_finds(text):
    assert tables_of("ExecuteStatement", {"Statement": text}) == [read_statement(text, ()).table]


def test_each_action_has_its_place():
    actions = [{"Put": {"TableName": "A"}}, 7, {"Get": None, "Update": {"TableName": "B"}}]

    assert tables_of("TransactWriteItems", {"TransactItems": actions}) == ["A", "", "B"]


def test_no_more_is_looked_at_than_a_request_may_have():
    assert len(tables_of("BatchGetItem", {"RequestItems": dict.fromkeys(range(9_999))})) == 100
    assert tables_of("ExecuteStatement", {"Statement": " " * 8_192 + "UPDATE Music"}) == [""]


@given(st.dictionaries(st.sampled_from((*MEMBERS, "ShardIterator")), BODIES))
def test_any_body_gives_names(body):
    for operation in (
        *("GetItem", "BatchGetItem", "TransactGetItems"),
        *("ExecuteStatement", "BatchExecuteStatement", "GetRecords"),
    ):
        assert all(isinstance(each, str) for each in tables_of(operation, body))


@pytest.mark.parametrize(
    "operation, body, index",
    [
        ("Query", {"TableName": "arn:aws:dynamodb:r:1:table/Music", "IndexName": "By.a"}, "By.a"),
        ("Query", {"TableName": "Music", "IndexName": ["made up"]}, ""),
        ("ExecuteStatement", {"Statement": 'SELECT * FROM "Music"."By.a" WHERE a = 1'}, "By.a"),
        ("BatchGetItem", {"RequestItems": {"Music": {}, "made up": {}}, "TableName": 5}, ""),
    ],
)
def test_a_log_gets_only_the_names_that_exist(operation, body, index):
    indexes = [SimpleNamespace(name="By.a", identifier=2)]
    known = {"Music": SimpleNamespace(name="Music", identifier=1, indexes=indexes)}

    assert named_by(operation, body, known) == Named(["Music"], index, {1, 2})
