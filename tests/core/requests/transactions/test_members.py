"""The members of both calls: JSON that no SDK sends, and the two paths held together."""

from __future__ import annotations

from copy import deepcopy
from random import Random

import pytest

from fuzz.mutation import mutate
from stator_core.errors import DynamoDBError, SerializationException, ValidationException
from stator_core.requests.transactions import members, transact_get_items, transact_write_items
from support.requests.transaction_bodies import (
    ALL_OLD,
    PRESENT,
    body,
    check,
    get,
    item,
    never_foreign,
    parsed,
    put,
    update,
    values,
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


def written(request):
    return transact_write_items.parse(request, never_foreign).token("1")


def read(request):
    gets = transact_get_items.parse(request, never_foreign).gets
    return [(each.table_name, each.key, each.project(item(a=1, b=2))) for each in gets]


@pytest.mark.parametrize(
    "parse, kinds, actions",
    [
        (
            written,
            members.WRITES,
            [
                put(item(pk="b", n=1)),
                check(KEY, **PRESENT, **ALL_OLD),
                update(item(pk="c"), "ADD n :v", **values(v=1)),
            ],
        ),
        (
            read,
            members.GETS,
            [
                get(KEY),
                get(item(pk=1), ProjectionExpression="#a", ExpressionAttributeNames={"#a": "a"}),
            ],
        ),
    ],
)
def test_the_fast_path_answers_as_the_slow_one(parse, kinds, actions):
    def outcome(request):
        try:
            return parse(request)
        except DynamoDBError as error:
            return error.body()

    compared = 0
    for seed in range(400):
        fast = mutate(
            body(*actions, ClientRequestToken="t", ReturnConsumedCapacity="TOTAL"), Random(seed)
        )
        if isinstance(fast, dict) and members.usual(fast, kinds):
            slow = deepcopy(fast)
            slow["TransactItems"][0]["Unknown"] = 1
            assert members.usual(slow, kinds) is None
            assert outcome(fast) == outcome(slow), seed
            compared += 1
    assert compared > 50
