"""Tables join when their `GlobalTable` objects want each other."""

import asyncio

import pytest

from stator_core.features.backups.requests.restore_all import with_settings
from support.global_tables.virtual_regions import in_regions, linked, together, until, want, wanting
from support.storage.slow_disk import SlowDisk
from support.table_bodies import attributes


@in_regions
async def test_three_tables_are_merged_and_one_that_left_must_begin_anew(west, east, south):
    for each in (west, east, south):
        await each.create()
        await each.put(each.name[0])
    assert not west.tables.has_object("Music")
    await wanting(west, east, south, MergeTableIds=[west.table.table_id, south.table.table_id])
    await together(west, east, south)
    assert west.tables.has_object("Music")
    assert {await each.held() for each in (west, east, south)} == {"esw"}
    before = west.table
    assert want(west, west, south)["State"] == "ACTIVE"
    assert west.table is before
    assert [it["Paused"] for it in want(east, east, paused=east)["Regions"]] == [True, True]

    assert want(east)["State"] == "LEAVING"

    await together(west, south)
    await west.delete("e")
    await east.crash()
    await wanting(west, east, south)
    assert (await west.problems(), await east.held()) == ({"east": "Diverged"}, "esw")
    await east.call("DeleteTable")
    await until(lambda: east.table is None)
    await wanting(west, east, south)
    await together(west, east, south)
    assert await east.held() == "sw"


@in_regions
async def test_both_must_want_it_and_be_alike(west, east):
    assert want(west, west, east)["State"] == "ABSENT"
    await west.create()
    await east.create(AttributeDefinitions=attributes(pk="S", sk="N"))
    want(west, west, east)
    await asyncio.sleep(1)
    assert await west.problems() == {"east": "NotWanted"}
    await wanting(west, east)
    for each in (west, east):
        (other,) = want(each, west, east)["Regions"]
        assert other["Trouble"]["Message"].endswith("the keys differ")
        assert each.table.replication is None


@in_regions
async def test_a_name_is_in_use_until_it_is_given_up(west, east):
    await wanting(west, east)
    await west.put("a")
    await east.crash(put_back=SlowDisk())
    await wanting(west, east)
    assert await east.problems() == {"west": "RegionNameInUse"}
    assert want(west, west, east, given_up=[east])["State"] == "PLAIN"
    await wanting(west, east)
    await together(west, east)
    assert await east.held() == "a"


@in_regions
async def test_of_two_that_parted_the_one_that_left_is_to_begin_anew(west, east):
    await wanting(west, east)
    want(east)
    await together(west)
    await wanting(west, east)
    for each in (west, east):
        (other,) = want(each, west, east)["Regions"]
        assert other["Trouble"]["Message"].startswith("The table in east was a replica before")


async def parted(survivor, other):
    """Give the other Region up. It keeps `a`, and the survivor has `b` instead."""
    await linked(survivor, other)
    await survivor.steer("GIVE_UP", other.name)
    await together(other)
    await survivor.delete("a")
    await survivor.put("b")


@pytest.mark.parametrize("survivor", ["wants it", "does not want it yet", "is cut off"])
@in_regions
async def test_a_former_replica_does_not_fill_a_third_region(survivor, west, east, south):
    await parted(west, east)
    west.cut = {"south", "east"} if survivor == "is cut off" else {"south"}
    await south.create()
    for each in (east, south, west)[: 3 if survivor == "wants it" else 2]:
        want(each, west, east, south)
    await asyncio.sleep(3)
    assert south.table.replication is None
    if survivor == "is cut off":
        assert (await east.problems())["south"] == "Diverged"
    west.cut = set()
    await wanting(west, east, south)
    await together(west, south)
    assert (await south.held(), east.table.parted) == ("b", "GivenUp")


@in_regions
async def test_a_former_replica_fills_a_new_region_once_the_silent_one_is_given_up(
    west, east, south
):
    await parted(west, east)
    west.cut = {"south", "east"}
    await wanting(east, south, given_up=[west])
    await together(east, south)
    assert await south.held() == "a"


@pytest.mark.parametrize("is_given_up", [False, True])
@in_regions
async def test_two_replaced_regions_wait_for_the_survivor(is_given_up, west, east, south):
    await linked(west, east, south)
    for each in (east, south):
        await each.crash(put_back=SlowDisk())
        await each.create()
    if is_given_up:
        want(west, west, given_up=[east, south])
    else:
        want(west, west, east, south)
    for each in (east, south):
        want(each, west, east, south)
    await asyncio.sleep(3)
    assert (east.table.replication, south.table.replication) == (None, None)
    want(west, west, given_up=[east, south])
    await wanting(west, east, south)
    await together(west, east, south)
    assert await south.held() == "a"


@in_regions
async def test_a_failed_invitation_does_not_make_a_former_replica_the_survivor(west, east, south):
    await parted(west, east)
    await east.change("Create", "south")
    east.cut = {"south"}
    await east.steer("GIVE_UP", "south")
    assert (east.table.replication, await east.problems()) == (None, {"east": "GivenUp"})


async def restored(region):
    """Lose a Region, and give its empty successor the table as a pool's restore does."""
    source = region.table
    await region.crash(put_back=SlowDisk())
    await region.create()
    await region.put("a")
    region.node.life.save(with_settings(region.table, source, region.now()))


@pytest.mark.parametrize("before", ["a replica", "given up", "restored"])
@in_regions
async def test_a_restored_replica_does_not_fill_a_third_region(before, west, east, south):
    await (parted if before == "given up" else linked)(west, east)
    for _ in range(2 if before == "restored" else 1):
        await restored(east)
    if before != "given up":
        await west.steer("GIVE_UP", "east")
        await west.delete("a")
        await west.put("b")
    west.cut = {"south", "east"}
    await south.create()
    for each in (east, south, west):
        want(each, west, east, south)
    await asyncio.sleep(3)
    assert (await south.held(), (await east.problems()).get("south")) == ("", "Diverged")
    west.cut = set()
    await together(west, south)
    assert await south.held() == "b"


@in_regions
async def test_a_restored_replica_fills_new_regions_if_all_were_lost(west, east, south):
    await linked(west, east)
    await restored(east)
    await west.crash(put_back=SlowDisk())
    west.cut = {"south", "east"}
    await wanting(east, south, given_up=[west])
    await together(east, south)
    west.cut = set()
    await wanting(west, east, south)
    await together(west, east, south)
    assert await west.held() == await south.held() == "a"
