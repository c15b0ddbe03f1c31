"""Someone else writes between the editor's read and its write."""

import asyncio

import pytest

from stator_node.features.console.client.api import Refused
from stator_node.features.console.items import saving
from stator_node.item_files.schemas import Schema
from support.console_items import SCHEMA, put, stored

ONE, TWO = {"N": "1"}, {"N": "2"}
OLD = {"pk": {"S": "a"}, "mine": ONE, "theirs": ONE}


@pytest.fixture
def race(create_table, connection):
    """Saves `new` over `old`, while the other writes `theirs`. Gives what the table has then."""
    table = create_table()

    def run(save, old, new, theirs):
        async def api(operation, **members):
            if operation != "GetItem":
                put(connection, table, theirs)
            answer = connection.call(operation, members)
            if answer.error:
                raise Refused(operation, answer.error, answer.message, answer.body, 400)
            return answer.body

        put(connection, table, old)
        asyncio.run(save(api, Schema(table, SCHEMA.sources), old, new))
        return stored(connection, table)

    return run


def test_a_change_in_between_is_a_conflict(race):
    for save, new, theirs in (
        (saving.change, OLD | {"mine": TWO}, OLD | {"theirs": TWO}),
        (saving.change, OLD | {"both": ONE}, OLD | {"both": TWO}),
        (saving.move, OLD | {"pk": {"S": "b"}}, OLD | {"theirs": TWO}),
    ):
        with pytest.raises(saving.Conflict) as raised:
            race(save, OLD, new, theirs)

        assert raised.value.found == theirs


def test_an_attribute_that_is_added_in_between_stays(race):
    found = race(saving.change, OLD, {"pk": OLD["pk"], "mine": TWO}, OLD | {"added": ONE})

    assert found == [{"pk": OLD["pk"], "mine": TWO, "added": ONE}]


def test_the_last_of_thousands_of_attributes_is_in_the_condition(race):
    wide = OLD | {f"a{at}": ONE for at in range(3000)}

    with pytest.raises(saving.Conflict):
        race(saving.change, wide, wide | {"mine": TWO}, wide | {"a2999": TWO})
    moved = wide | {"pk": {"S": "b"}}
    assert race(saving.move, wide, moved, wide) == [moved]
