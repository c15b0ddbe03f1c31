"""TransactGetItems over partitions shows one moment."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.engine.transactions.messages import AGAIN, Seen, seen_body
from stator_core.errors import (
    DynamoDBError,
    ServiceUnavailable,
    ThrottlingException,
    ValidationException,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transactions.lock_free_reads import read_together
from support.engine.scripted_calls import ScriptedCalls, key_in
from support.engine.two_tables import AWAY, BOTH, HOME, at, on_two_tables, put
from support.virtual_hosts import in_virtual_time

READ = OperationCode.READ_TOGETHER


@on_two_tables
async def test_a_transaction_between_two_of_its_reads_is_seen_whole(cluster):
    await cluster.write(*BOTH)
    call = await cluster.stop_before(READ, cluster.read(at(HOME), at(AWAY)), skip=1)
    await cluster.write(*BOTH)

    cluster.go_on()

    assert [each["Item"]["n"] for each in (await call)["Responses"]] == [{"N": "2"}] * 2


@on_two_tables
async def test_an_item_that_always_is_where_it_is_not_looked_for_is_not_missed(cluster):
    async def move(source, target):
        await asyncio.sleep(0.05)
        await cluster.write({"Delete": at(source)}, put(target))

    await move(HOME, AWAY)
    call = await cluster.stop_before(READ, cluster.read(at(HOME), at(AWAY)), skip=1)
    await move(AWAY, HOME)
    cluster.go_on()
    await cluster.stop_before(READ, call)
    await move(HOME, AWAY)
    cluster.go_on()

    assert (await call)["Responses"] == [{}, {"Item": at(AWAY)["Key"]}]


@on_two_tables
async def test_the_limit_of_four_megabytes_counts_over_partitions(cluster):
    places = [(table, name) for table in (HOME, AWAY) for name in "abcdef"]
    for place in places:
        await cluster.execute("PutItem", **put(*place, text={"S": "x" * 360_000})["Put"])

    with pytest.raises(ValidationException, match="Payload in response is too large"):
        await cluster.read(*(at(*place) for place in places))


ABSENT, LOCKED = seen_body([Seen(1)]), seen_body([Seen(None)])


def reading(second=ABSENT):
    """Table 1 has no item, and table 2 answers or raises `second`."""

    def answer(_code, identifier, _body):
        if identifier == 2 and isinstance(second, Exception):
            raise second
        return second if identifier == 2 else ABSENT

    return ScriptedCalls(answer)


@pytest.mark.parametrize("tables, free", [([1], [False]), ([1, 2], [False, False, True, True])])
@in_virtual_time
async def test_only_several_partitions_are_read_twice_and_the_second_round_is_free(tables, free):
    calls = reading()
    assert await read_together(calls, list(map(key_in, tables))) == [None] * len(tables)
    assert [body.startswith(AGAIN) for _, _, body in calls.sent] == free


@pytest.mark.parametrize(
    "second, text",
    [
        (LOCKED, "None, TransactionConflict"),
        (ThrottlingException("slow"), "None, Throttling"),
        (ServiceUnavailable("no leader"), "no leader"),
    ],
)
@in_virtual_time
async def test_an_item_that_cannot_be_read_is_not_taken_for_absent(second, text):
    with pytest.raises(DynamoDBError, match=text):
        await read_together(reading(second), [key_in(1), key_in(2)])
