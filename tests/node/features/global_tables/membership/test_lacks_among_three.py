"""A replica that lacks items makes up for no other, so three Regions forget no lack."""

import asyncio

import pytest

from stator_core.errors import DynamoDBError
from support.global_tables.virtual_regions import DAY, in_regions, linked, merge, together, until


async def is_whole_or_says_so(region, items):
    try:
        made = (await region.call("CreateBackup", BackupName="winter"))["BackupDetails"]
    except DynamoDBError:
        return True
    return "Warning" in made or await region.held() == items


async def a_day_behind(west, *others):
    for each in others:
        await west.steer("PAUSE", each.name)
    await asyncio.sleep(2)
    await west.put("b")
    await asyncio.sleep(2)
    asyncio.get_running_loop().jumping.now += DAY
    await asyncio.sleep(10)
    for each in others:
        assert (await each.problems())[each.name] == "Lagging"


@pytest.mark.parametrize("survivors", [1, 2])
@in_regions
async def test_survivors_that_are_all_behind(survivors, west, east, south):
    others = (east, south)[:survivors]
    await linked(west, *others)
    await a_day_behind(west, *others)
    west.cut = {"east", "south"}

    await east.steer("GIVE_UP", "west")
    await asyncio.sleep(20)

    assert await is_whole_or_says_so(east, "ab"), (await east.held(), await east.problems())


@pytest.mark.parametrize("asked", ["east", "south"])
@in_regions
async def test_a_replica_that_is_filled_from_one_that_is_behind(asked, west, east, south):
    await linked(east, west)
    await a_day_behind(west, east)
    west.cut = {"east", "south"}

    await east.change("Create", "south")
    await until(lambda: south.table and south.table.shown_status == "ACTIVE")
    await asyncio.sleep(20)

    region = east.world[asked]
    assert await is_whole_or_says_so(region, "ab"), (await region.held(), await region.problems())


@pytest.mark.parametrize("is_slow", [False, True])
@in_regions
async def test_a_merge_that_has_reached_only_one_incomplete_replica(is_slow, west, east, south):
    await linked(west)
    east.takes_items = False
    await west.change("Create", "east")
    await asyncio.sleep(3)
    west.cut, east.takes_items = {"east", "south"}, True
    await east.call("StatorUpdateReplication", Action="GIVE_UP", RegionName="west", AcceptLoss=True)
    await together(east)
    await east.change("Create", "south")
    await together(east, south)
    west.cut = set()
    await together(west)
    assert (await south.problems())["south"] == "Incomplete"

    south.takes_items = not is_slow
    await merge(east, west)
    await asyncio.sleep(20)

    assert await is_whole_or_says_so(south, "a"), (await south.held(), await south.problems())
