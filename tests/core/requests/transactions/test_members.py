"""The members of both calls: JSON that no SDK sends."""

from __future__ import annotations

import pytest

from stator_core.errors import SerializationException, ValidationException
from stator_core.requests.transactions import members
from support.requests.transaction_bodies import (
    body,
    get,
    item,
    never_foreign,
    parsed,
    put,
    update,
)

KEY = item(pk="a")


@pytest.mark.parametrize(
    "action, message",
    [
        ({"Put": []}, None),
        ({"Put": 1}, "Unexpected field type"),
        ("Put", "Unexpected value type in payload"),
        (put(KEY, 1), "NUMBER_VALUE cannot be converted to String"),
        (put({"pk": {"S": 1}}), "NUMBER_VALUE cannot be converted to String"),
    ],
)
@pytest.mark.parametrize("token", ["", "right"])
def test_a_wrong_json_type_comes_before_all_else(action, message, token):
    with pytest.raises(SerializationException) as refused:
        parsed(update(KEY, ""), action, ClientRequestToken=token)

    assert refused.value.message == message


@pytest.mark.parametrize("action", [[], {"Put": None}, get(KEY)])
def test_what_counts_as_an_empty_action(action):
    with pytest.raises(ValidationException, match="TransactWriteRequest should contain"):
        parsed(action)


def test_members_that_an_action_does_not_have_are_dropped():
    odd = put(KEY, Key=1, Expected=[], ConditionExpression=None) | {"Delete": None, "Get": 1}

    assert members.writes_in_order(body(odd), never_foreign) == list(put(KEY).items())


def test_ten_missing_members_are_told():
    with pytest.raises(ValidationException, match=r"^10 validation .*5.member.put.tableName[^;]*$"):
        parsed(*({"Put": {}} for _ in range(200)))


def test_a_token_is_measured_in_characters():
    assert parsed(put(KEY), ClientRequestToken="é" * 36).client_token == "é" * 36
