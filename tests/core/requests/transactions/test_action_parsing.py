"""A storage node makes of what it is sent the request that the gateway has checked."""

from __future__ import annotations

from dataclasses import replace

import orjson
import pytest

from stator_core.engine.transactions.messages import read_step, step_body
from stator_core.model.formats.transaction_format import Attempt
from stator_core.requests.transactions.action_parsing import parse_action
from support.requests.transaction_bodies import (
    ALL_OLD,
    TABLES,
    check,
    delete,
    item,
    parsed,
    put,
    update,
    values,
)

MUSIC = TABLES["Music"]
KEY, BEFORE = item(pk="a"), item(pk="a", n=2)
MEMBERS = {
    "table": MUSIC.arn,
    "ConditionExpression": "n = :v",
    **values(v={"N": "02.0", "S": None}),
    **ALL_OLD,
}


@pytest.mark.parametrize(
    "action, after, metrics",
    [
        (put(KEY | {"t": {"BOOL": "yes"}}, **MEMBERS), KEY | {"t": {"BOOL": True}}, "SIZE"),
        (update(KEY, "ADD n :v", **MEMBERS), KEY | item(n=4), "SIZE"),
        (delete(KEY, **MEMBERS), None, "SIZE"),
        (check(KEY, **MEMBERS), BEFORE, "NONE"),
    ],
)
def test_an_action_is_the_same_after_a_round_trip(action, after, metrics):
    request = parsed(action, ReturnConsumedCapacity="TOTAL", ReturnItemCollectionMetrics="SIZE")
    (first,) = request.actions(TABLES.get)

    again = parse_action(orjson.loads(orjson.dumps(first.sent)))

    compiled = {name: None for name in ("condition", "update") if hasattr(again, name)}
    assert replace(again, **compiled) == replace(first.request, **compiled)
    assert again.evaluate(MUSIC, BEFORE, 6).item == after
    assert not again.condition.matches(KEY)
    assert (again.table_name, again.sent_name) == ("Music", MUSIC.arn)
    assert again.return_values_on_condition_check_failure == "ALL_OLD"
    assert again.return_consumed_capacity == "INDEXES"
    assert again.return_item_collection_metrics == metrics


def test_a_step_gives_the_same_requests():
    odd = {"n": {"N": "01.50"}, "s": {"SS": ["é", "a"]}, "t": {"BOOL": "yes"}}
    actions = parsed(put(KEY | odd), delete(item(pk="b")), put(item(pk="c"))).actions(TABLES.get)
    members = orjson.loads(step_body(Attempt(bytes(16), bytes(12)), actions))
    assert [*map(bool, members["sizes"])] == [True, False, True]

    _, requests, _ = read_step(orjson.dumps(members))

    assert requests == [each.request for each in actions]
