"""Someone else writes between the editor's read and its write."""

import asyncio

import pytest

from stator_node.features.console.client.api import Problem, Refused
from stator_node.features.console.items import saving
from stator_node.item_files.schemas import Schema
from support.console.console_items import SCHEMA, put, stored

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


class Racing:
    """An API at which someone else writes just before some of our requests."""

    def __init__(self, connection, table):
        self.connection, self.schema = connection, Schema(table, SCHEMA.sources)
        self.before = {}  # by the number of our request, from 1
        self.count = 0

    async def __call__(self, operation, **members):
        self.count += 1
        if isinstance(theirs := self.before.get(self.count), Exception):
            raise theirs
        if theirs:
            put(self.connection, self.schema.table, theirs)
        await asyncio.sleep(0)
        answer = self.connection.call(operation, members)
        if answer.error:
            raise Refused(operation, answer.error, answer.message, answer.body, 400)
        return answer.body

    def stored(self):
        return stored(self.connection, self.schema.table)


ADDED, MOVED = OLD | {"added": ONE}, OLD | {"pk": {"S": "b"}}


@pytest.fixture
def api(create_table, connection):
    put(connection, table := create_table(), OLD)
    return Racing(connection, table)


@pytest.mark.parametrize("request_number", [1, 2, 3, 4])
def test_a_move_loses_no_attribute_whenever_it_is_added(api, request_number):
    api.before[request_number] = ADDED

    with pytest.raises(saving.Conflict) as raised:
        asyncio.run(saving.move(api, api.schema, OLD, MOVED))

    assert api.stored() == [raised.value.found] == [ADDED]


def test_a_move_that_may_not_delete_makes_no_copy(api):
    api.before[2] = Refused("DeleteItem", "AccessDeniedException", "", {}, 400)

    with pytest.raises(Refused):
        asyncio.run(saving.move(api, api.schema, OLD, MOVED))

    assert api.stored() == [OLD]


def test_a_move_that_ends_halfway_says_so(api):
    api.before[4] = Problem("The server is away.")

    with pytest.raises(Problem, match=r"halfway, with a copy at b\. The server is away"):
        asyncio.run(saving.move(api, api.schema, OLD, MOVED))

    assert api.stored() == [OLD, MOVED]


def test_a_delete_puts_back_what_it_has_not_seen_even_if_the_page_is_closed(api):
    api.before[1] = ADDED

    async def delete_and_leave():
        deleting = asyncio.create_task(saving.delete(api, api.schema, OLD))
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        assert api.count == 1
        deleting.cancel()
        await asyncio.wait([deleting])

    asyncio.run(delete_and_leave())

    assert api.stored() == [ADDED]


def test_an_item_that_cannot_be_put_back_is_shown(api):
    api.before = {1: ADDED, 2: OLD}

    with pytest.raises(Problem, match=r'could not be put back.*"added":{"N":"1"}'):
        asyncio.run(saving.delete(api, api.schema, OLD))
