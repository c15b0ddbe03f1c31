"""Tables join when their `GlobalTable` objects want each other."""

import asyncio

from support.global_tables.virtual_regions import in_regions, together, until, want, wanting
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
    assert want(west, west, east, GivenUp=["east"])["State"] == "PLAIN"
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
