"""A Region that has lost its replica is reported, and only a person's command gives it another."""

import asyncio

import pytest

from stator_core.model.tables.deleted import table_deleted
from stator_core.model.tables.deletion import Deletion
from support.global_tables.virtual_regions import (
    DAY,
    in_regions,
    linked,
    refusal,
    strongly_linked,
    together,
    until,
    want,
)
from support.storage.slow_disk import SlowDisk

REFILL = "--table-name Music --replica-updates 'Create={RegionName=east}' --region west"


async def lose_everything(region):
    await region.crash(put_back=SlowDisk())


async def lose_partitions(region):
    """The replica becomes a kept table by one write, without leaving its agreement."""
    now = region.now()
    lost = Deletion(now, "REQUESTED", "", now + DAY, was_replica=True, is_partly_lost=True)
    table = region.table.changed(status="DELETING", deletion=lost)
    region.node.catalog.save_deleted(table_deleted(table))
    await region.crash()


async def report(region):
    return str(await region.call("StatorDescribeReplication"))


@pytest.mark.parametrize("lose", [lose_everything, lose_partitions])
@in_regions
async def test_one_request_replaces_a_lost_replica(lose, west, east, south):
    await linked(west, east, south)
    await lose(east)
    await south.put("b")
    for each in (west, east, south):
        want(each, west, east, south)
    await asyncio.sleep(30)
    assert await west.problems() == await south.problems() == {"east": "ReplicaMissing"}
    assert REFILL in await report(west)
    assert east.table is None

    await west.change("Create", "east")

    await together(west, east, south)
    await east.put("c")
    await asyncio.sleep(2)
    assert await west.held() == await east.held() == await south.held() == "abc"
    assert await west.problems() == await south.problems() == {}


@in_regions
async def test_a_replica_that_exists_or_does_not_answer_is_not_replaced(west, east):
    await linked(west, east)
    assert "already exist" in await refusal(west.change("Create", "east"))
    west.cut = {"east"}
    assert "is away" in await refusal(west.change("Create", "east"))

    west.cut = set()
    await east.put("b")
    await asyncio.sleep(3)
    assert (await west.held(), await west.problems()) == ("ab", {})


@in_regions
async def test_a_replica_that_was_lost_during_its_fill_is_replaced_too(west, east):
    await linked(west)
    east.takes_items = False
    await west.change("Create", "east")
    await asyncio.sleep(3)
    await lose_everything(east)
    east.takes_items = True

    await west.change("Create", "east")

    await together(west, east)
    assert await east.held() == "a"


@in_regions
async def test_a_replica_that_is_being_filled_does_not_replace_its_source(west, east):
    await linked(east)
    west.takes_items = False
    await east.change("Create", "west")
    await asyncio.sleep(3)
    await lose_everything(east)

    assert "in use" in await refusal(west.change("Create", "east"))


@pytest.mark.parametrize("lose", [lose_everything, lose_partitions])
@in_regions
async def test_a_replica_that_is_lost_while_it_leaves_has_not_handed_over(lose, west, east):
    await linked(west, east)
    west.takes_items = False
    await east.put("b")
    await east.call("DeleteTable")
    await asyncio.sleep(3)

    await lose(east)

    await asyncio.sleep(10)
    assert (await west.held(), await west.problems()) == ("a", {"east": "ReplicaMissing"})


@pytest.mark.parametrize("lose", [lose_everything, lose_partitions])
@in_regions
async def test_a_replica_is_not_deleted_in_favour_of_a_lost_one(lose, west, east):
    await linked(east, west)
    await lose(east)

    await west.call("DeleteTable")

    await asyncio.sleep(30)
    assert "in use" in await refusal(west.change("Create", "east"))
    await west.steer("GIVE_UP", "east")
    await until(lambda: west.table.status == "ACTIVE")
    assert (await west.held(), await west.problems()) == ("a", {"west": "NotDeleted"})


@pytest.mark.parametrize("lose", [lose_everything, lose_partitions])
@in_regions
async def test_a_strong_table_goes_on_without_the_lost_replica(lose, west, east, south):
    await strongly_linked(west, east, south)

    await lose(east)

    await asyncio.sleep(10)
    await west.put("b")
    assert (await south.held(), await west.problems()) == ("ab", {"east": "ReplicaMissing"})
    assert "`stator regions give-up east --table Music`" in await report(west)
    assert "Cannot add replicas" in await refusal(west.change("Create", "east"))


@in_regions
async def test_a_table_with_the_lost_replica_s_name_stays_out_until_it_is_deleted(west, east):
    await linked(west, east)
    await lose_everything(east)
    await east.create()
    for each in (west, east):
        want(each, west, east)
    await asyncio.sleep(30)
    assert await west.problems() == {"east": "ReplicaMissing"}
    assert "delete it, and run" in await report(west)
    assert "already exist" in await refusal(west.change("Create", "east"))
    assert (await west.held(), await east.held()) == ("a", "")

    await east.call("DeleteTable")
    await until(lambda: east.table is None)
    await west.change("Create", "east")

    await together(west, east)
    assert await east.held() == "a"


@in_regions
async def test_a_stand_in_founds_no_global_table_while_a_region_is_silent(west, east, south):
    await linked(east)
    east.node.life.save(east.table.changed(replaces="an earlier table"))
    await south.create()
    west.cut = {"east", "south"}

    for each in (east, south):
        want(each, west, east, south)

    await asyncio.sleep(10)
    assert (await south.held(), (await east.problems())["south"]) == ("", "Diverged")
