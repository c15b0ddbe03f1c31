"""Statements whose requests answer later, or fail; and random SELECTs against a plain model."""

from __future__ import annotations

import operator
from dataclasses import replace
from itertools import product
from random import Random

import orjson
import pytest

from fuzz.world import CALLER, InMemoryServer, run
from stator_core.errors import ServiceUnavailable, TransactionConflictException
from stator_node.engine.operations.statements import StatementOperations
from stator_node.pending import Pending
from support.engine.two_tables import on_two_tables
from support.requests.statements import asked, serving
from support.requests.transaction_bodies import item

COMPARISONS = {"=": operator.eq, "<>": operator.ne, "<": operator.lt, ">=": operator.ge}
DOMAINS = {"pk": list("wxyz"), "sk": [-1, 2, 10, 11], "c": [0, 1, 2]}


def begin(operation, body):
    """The answer to come, and the requests under way."""
    requests = []

    def execute(_operation, _body, caller):
        assert caller is CALLER
        requests.append(Pending())
        return requests[-1]

    operations = StatementOperations(serving, execute, None).operations()
    return operations[operation](body, CALLER), requests


@pytest.mark.parametrize("error", [ServiceUnavailable("away"), KeyError("a bug")])
def test_a_page_is_never_answered_without_one_of_its_reads(error):
    answer, requests = begin("ExecuteStatement", asked("SELECT * FROM Music WHERE pk IN ['a','b']"))

    requests[0].resolve(orjson.dumps({"Item": item(pk="a")}))
    requests[1].fail(error)

    assert answer.error is error


def test_a_batch_begins_all_at_once_and_answers_in_order():
    statements = [asked("DELETE FROM Music WHERE pk = ?", name) for name in "abc"]
    answer, (first, second, third) = begin("BatchExecuteStatement", {"Statements": statements})

    third.fail(ServiceUnavailable("away"))
    first.fail(TransactionConflictException("held"))
    assert not answer.done
    second.resolve(b"{}")

    responses = orjson.loads(answer.result())["Responses"]
    codes = [each.get("Error", {}).get("Code") for each in responses]
    assert codes == ["TransactionConflict", None, "InternalServerError"]


@on_two_tables
async def test_an_sdks_repeat_of_a_batch_counts_each_item_once(cluster):
    add = "UPDATE Home SET n = n + 1 WHERE pk = ? AND attribute_exists(n) = true"
    for name in "ab":
        await cluster.execute("PutItem", TableName="Home", Item=item(pk=name, n=0))

    for call in ("first", "first", "second"):
        body, caller = (
            {"Statements": [asked(add, n) for n in "ab"]},
            replace(CALLER, invocation=call),
        )
        await cluster.router.execute("BatchExecuteStatement", body, caller)

    assert [await cluster.count("Home", name) for name in "ab"] == [2, 2]


def condition(random, depth, name=None):
    """A WHERE, and the same as a function of a row."""
    if depth:
        (one, first), (other, second) = (condition(random, random.randrange(depth)) for _ in "ab")
        if random.random() < 0.5:
            return f"({one} OR {other})", lambda row: first(row) or second(row)
        return f"{one} AND {other}", lambda row: first(row) and second(row)
    sign = "IN" if name else random.choice(["IN", "=", *COMPARISONS])
    name = name or random.choice(["pk", "sk", "sk", "c", "c", "c"])
    values = random.sample(DOMAINS[name], random.randint(1, 3))
    if sign == "IN":
        return f"{name} IN {values}", lambda row: row[name] in values
    return f"{values[0]!r} {sign} {name}", lambda row: COMPARISONS[sign](values[0], row[name])


async def pages_of(world, text, **members):
    found = []
    while isinstance(page := await world.execute("ExecuteStatement", asked(text, **members)), dict):
        found += [(each["pk"]["S"], int(each["sk"]["N"])) for each in page["Items"]]
        if "NextToken" not in page:
            return found
        members["NextToken"] = page["NextToken"]
    assert page.message.startswith(("Overlapping", "Must have at least one")), text
    return None


@pytest.mark.long
def test_the_pages_of_any_select_hold_each_matching_row_once_and_in_order():
    async def play():
        world, random, ordered = InMemoryServer(), Random(1), 0
        keys = random.sample([*product(DOMAINS["pk"], DOMAINS["sk"])], 13)
        rows = [{"pk": pk, "sk": sk, "c": random.randrange(3)} for pk, sk in sorted(keys)]
        for row in rows:
            await world.execute("PutItem", {"TableName": "Music", "Item": item(**row)})
        for _ in range(200):
            (one, first), (other, second) = condition(random, 0, "pk"), condition(random, 2)
            text = f"SELECT * FROM Music WHERE {one} AND {other}"
            expected = [(row["pk"], row["sk"]) for row in rows if first(row) and second(row)]
            limit = random.choice([1, 2, 3, None])
            found = await pages_of(world, text, Limit=limit)
            assert found is None or sorted(found) == expected, text
            backwards = await pages_of(world, text + " ORDER BY pk DESC, sk DESC", Limit=limit)
            assert backwards is None or backwards[::-1] == found == expected, text
            ordered += bool(backwards)
        await world.close()
        assert ordered > 30

    run(play())
