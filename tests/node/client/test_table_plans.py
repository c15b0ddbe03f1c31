"""The calls of a table object that a small server does not show. test_table.py has the rest."""

from __future__ import annotations

import pytest

from stator_node.client import NotInContract, to_item
from stator_node.client.table_plans import TablePlans
from support.api.played_plans import Player

FILMS = TablePlans("Films")


def test_a_batch_get_asks_for_each_key_once_and_again_for_the_rest():
    def answer(key, rest):
        return {"Responses": {"Films": [to_item({"k": key})]}, "UnprocessedKeys": rest}

    rest = {"Films": {"Keys": [to_item({"k": 1})]}}
    player = Player(answer(0, rest), answer(1, {}), answer(100, {}))
    keys = ({"k": key} for key in [*range(101), 1.0])

    assert player.play(FILMS.batch_get(keys, {})) == [{"k": 0}, {"k": 1}, {"k": 100}]
    sizes = [len(call.members["RequestItems"]["Films"]["Keys"]) for call in player.calls]
    assert sizes == [100, 1, 1]


def test_a_limit_reads_no_more_than_it_needs_unless_a_filter_drops_items():
    assert FILMS.scan({"limit": 3}).next_call.members["Limit"] == 3
    assert "Limit" not in FILMS.scan({"limit": 3, "filter": "a = b"}).next_call.members
    assert FILMS.scan({"limit": 0}).next_call is None


def test_a_keyword_that_would_be_ignored_is_refused():
    with pytest.raises(TypeError, match="no keyword 'ConditionExpression', only: names, "):
        Player({}).play(FILMS.put_item({}, {"ConditionExpression": "a = b"}))


def test_a_wrong_value_is_named_by_its_parameter():
    with pytest.raises(NotInContract, match=r"^values\[':a'\]: DynamoDB has no empty set"):
        FILMS.query("a = :a", {"values": {":a": set()}})
