"""The fast path accepts a body only where the slow path gives the same request."""

from __future__ import annotations

from copy import deepcopy
from random import Random

import pytest

from fuzz.mutation import mutate
from stator_core.errors import DynamoDBError
from stator_core.requests.transactions import members, transact_get_items, transact_write_items
from stator_core.requests.transactions.usual_members import usual_actions
from support.requests.transaction_bodies import (
    ALL_OLD,
    PRESENT,
    body,
    check,
    get,
    item,
    never_foreign,
    put,
    update,
    values,
)

KEY = item(pk="a")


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
        if isinstance(fast, dict) and usual_actions(fast, kinds):
            slow = deepcopy(fast)
            slow["TransactItems"][0]["Unknown"] = 1
            assert usual_actions(slow, kinds) is None
            assert outcome(fast) == outcome(slow), seed
            compared += 1
    assert compared > 50
