"""TransactGetItems over partitions shows one moment."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import (
    ValidationException,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from support.two_tables import AWAY, BOTH, HOME, at, on_two_tables, put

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
