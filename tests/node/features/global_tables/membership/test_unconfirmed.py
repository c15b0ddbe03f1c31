"""A table that may have forgotten its replicas takes no write until all Regions have answered."""

import asyncio

import pytest

from stator_core.engine.quorum_recovery.rewind import Rewind
from support.global_tables.virtual_regions import (
    in_regions,
    linked,
    make_strong,
    refusal,
    together,
    want,
)
from support.one_node import item, key
from support.table_bodies import attributes, keys

WRITES = {
    "PutItem": {"Item": item("z")},
    "DeleteItem": {"Key": key("a")},
    "UpdateItem": {"Key": key("z")},
    "BatchWriteItem": {"RequestItems": {"Music": [{"PutRequest": {"Item": item("z")}}]}},
    "TransactWriteItems": {"TransactItems": [{"Put": {"TableName": "Music", "Item": item("z")}}]},
    "ExecuteStatement": {"Statement": "INSERT INTO Music VALUE {'pk': 'z', 'sk': 'z'}"},
    "UpdateTable": {"ReplicaUpdates": [{"Create": {"RegionName": "south"}}]},
}


async def recover(region, copy, cut):
    region.cut, names = cut, frozenset(["Music"])
    await region.crash(put_back=copy)
    region.tables.reconcile(Rewind(1, True, names, unconfirmed=names))
    await asyncio.sleep(3)


@in_regions
async def test_no_write_passes_until_the_table_has_rejoined(west, east, south):
    await linked(west)
    old = west.copy()
    await west.change("Create", "east")
    await together(west, east)
    await recover(west, old, cut={"east"})
    await west.crash()
    await asyncio.sleep(60)

    for operation, body in WRITES.items():
        assert "stator regions status" in await refusal(west.call(operation, **body)), operation
    assert await west.problems() == {"west": "Unconfirmed"}

    west.cut = {"south"}
    await together(west, east)
    await west.delete("a")
    await asyncio.sleep(3)
    assert (await west.held(), await east.held(), await west.problems()) == ("", "", {})
    await west.change("Delete", "east")
    await together(west)
    await west.put("b")


@in_regions
async def test_a_table_that_missed_becoming_strong_never_takes_a_write(west, east, south):
    await west.create()
    old = west.copy()
    await make_strong(west, east, south)
    await asyncio.sleep(6)
    await recover(west, old, cut={"east", "south"})

    west.cut = set()
    for _ in range(60):
        await refusal(west.put("b"))
        await asyncio.sleep(0.1)
    assert (await west.problems())["west"] == "LogLost"


@pytest.mark.parametrize("end", ["an answer", "a command", "a spec"])
@in_regions
async def test_a_table_that_was_always_plain_serves_again(end, west, east, south):
    await linked(west)
    await east.create()
    await recover(west, None, cut={"south"})
    assert "give-up south" in str(await west.call("StatorDescribeReplication"))

    if end == "an answer":
        west.cut = set()
    elif end == "a command":
        await west.steer("GIVE_UP", "south")
    else:
        want(west, west, GivenUp=["south"])
    await asyncio.sleep(2)

    await west.put("b")
    assert await west.problems() == {}


@in_regions
async def test_a_table_with_the_name_of_a_lost_replica_waits_for_the_survivor(west, east, south):
    empty = west.copy()
    await linked(east, west)
    await west.crash(put_back=empty)
    await west.create()
    await recover(west, None, cut=set())
    assert "recovered or restored" in await refusal(west.put("b"))
    assert await west.problems() == {"west": "NotReplicated"}

    await east.steer("GIVE_UP", "west")
    await asyncio.sleep(2)
    await west.put("b")


@pytest.mark.parametrize("has_spec", [False, True])
@in_regions
async def test_without_addresses_it_waits_for_the_operator_to_name_regions(has_spec, west, east):
    await linked(west)
    west.endpoints = {}
    await recover(west, None, cut={"east"})
    await asyncio.sleep(10)
    assert west.table.awaits_regions

    if has_spec:
        want(west, west, east)
    await asyncio.sleep(20)
    assert west.table.awaits_regions == has_spec


@in_regions
async def test_the_audit_can_still_record_the_request_that_gives_a_region_up(west):
    defined = attributes(tableName="S", moment="S")
    await west.create(KeySchema=keys("tableName", "moment"), AttributeDefinitions=defined)
    await recover(west, None, cut=set())

    await west.call("PutItem", Item={"tableName": {"S": "Notes"}, "moment": {"S": "now"}})
