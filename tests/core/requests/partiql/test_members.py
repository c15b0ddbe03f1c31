"""The members of the three operations."""

from __future__ import annotations

import re

import pytest

from stator_core.errors import SerializationException, ValidationException
from stator_core.requests.partiql.members import of_batch, of_single, of_transaction
from support.requests.statements import asked, refusal, request

GOOD = asked("SELECT * FROM Music")


@pytest.mark.parametrize(
    "read,body,paths",
    [
        (of_single, {"Limit": 0, "NextToken": ""}, "nextToken limit statement"),
        (of_single, asked("a" * 8193), "statement"),
        (of_single, GOOD | {"Parameters": []}, "parameters"),
        (of_single, GOOD | {"Limit": 0}, "limit"),
        (of_single, GOOD | {"ReturnConsumedCapacity": "total"}, "returnConsumedCapacity"),
        (of_batch, {"Statements": []}, "statements"),
        (of_batch, {"Statements": [GOOD] * 26}, "statements"),
        (of_batch, {"Statements": [GOOD, {}]}, "statements.2.member.statement"),
        (of_transaction, {"TransactStatements": [GOOD] * 101}, "transactStatements"),
        (of_transaction, {"ClientRequestToken": ""}, "clientRequestToken transactStatements"),
    ],
)
def test_all_faults_of_members_are_told_together(read, body, paths):
    with pytest.raises(ValidationException) as raised:
        read(body)

    assert re.findall(r" at '([\w.]+)' failed", raised.value.message) == paths.split()


def test_members_are_brought_to_their_types():
    read = of_single(GOOD | {"Limit": 2.5, "ConsistentRead": "yes", "Parameters": None})

    assert (read.limit, read.consistent, read.parameters) == (2, True, ())
    with pytest.raises(SerializationException):
        request("a", {"S": 1})


def test_unused_parameters_are_checked_before_the_text():
    assert refusal("a b", {"NS": ["1", "1.0"]}) == "Input collection contains duplicates"
