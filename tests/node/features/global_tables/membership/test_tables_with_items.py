"""A table with items joins a global table only if a person asks to merge it."""

import asyncio

import pytest

from stator_core.errors import ServiceUnavailable
from support.global_tables.cluster_region import cluster_region
from support.global_tables.virtual_regions import (
    in_regions,
    linked,
    merge,
    refusal,
    together,
    until,
    want,
    wanting,
)
from support.storage.slow_disk import SlowDisk


def join(asked, *others):
    group = [{"RegionName": each.name} for each in (asked, *others)]
    return asked.call("CreateGlobalTable", ReplicationGroup=group)


async def lose_and_restore(lost, survivor):
    """The restored table has the item `a`, which the survivor has replaced by `b` since."""
    await lost.crash(put_back=SlowDisk())
    await survivor.steer("GIVE_UP", lost.name)
    await survivor.delete("a")
    await survivor.put("b")
    await linked(lost)


def reporting(region, **changes):
    """Change what this Region reports about its table. None leaves a member out."""

    async def answer(*message):
        answered = await region.tables.receive(*message)
        if look := answered["looks"].get("Music"):
            answered["looks"]["Music"] = {
                k: v for k, v in (look | changes).items() if v is not None
            }
        return answered

    region.answers = answer


@in_regions
async def test_a_restored_table_is_refused_on_every_way_in(west, east):
    await linked(west, east)
    await lose_and_restore(east, west)

    assert "has items" in await refusal(join(west, east))
    assert "probably has the latest writes" in await refusal(join(east, west))
    assert "already existed" in await refusal(west.change("Create", "east"))
    assert "--accept-loss" in await refusal(west.steer("MERGE", "east"))
    await wanting(west, east, MergeTableIds=["the TableId of an earlier merge"])
    assert await west.problems() | await east.problems() == {"east": "HasItems", "west": "HasItems"}

    await east.call("DeleteTable")
    await until(lambda: east.table is None)
    await wanting(west, east)
    await together(west, east)
    assert await west.held() == await east.held() == "b"


@in_regions
async def test_a_third_region_joins_with_its_items_only_by_a_merge(west, east, south):
    await linked(west)
    await join(west, east, south)
    await together(west, east, south)
    await lose_and_restore(east, west)
    await together(west, south)

    adding = [{"Create": {"RegionName": "east"}}]
    assert "has items" in await refusal(south.call("UpdateGlobalTable", ReplicaUpdates=adding))
    await wanting(west, east, south)
    assert (await south.problems(), await south.held()) == ({"east": "HasItems"}, "b")

    await merge(south, east)
    await together(west, east, south)
    assert [await each.held() for each in (west, east, south)] == ["ab"] * 3
    assert "already has a replica" in await refusal(merge(south, east))


@in_regions
async def test_a_restored_table_does_not_fill_a_third_region(west, east, south):
    await linked(west, east)
    await lose_and_restore(east, west)
    await south.create()
    west.cut = {"south"}
    await wanting(west, east, south)
    assert await south.held() == ""

    west.cut = set()
    await together(west, south)


@pytest.mark.parametrize("name", ["east", "west"])
@in_regions
async def test_the_only_table_with_items_fills_the_others(name, west, east, south):
    await linked(west.world[name])
    await wanting(west, east, south)
    await together(west, east, south)
    assert [await each.held() for each in (west, east, south)] == ["a"] * 3


@in_regions
async def test_the_invited_region_checks_for_itself(west, east):
    await west.create()
    await linked(east)
    reporting(east, has_items=False)
    await join(west, east)
    await asyncio.sleep(2)
    assert (await west.problems(), await west.held()) == ({"west": "ReplicaRefused"}, "")

    await merge(west, east)
    await together(west, east)
    assert await west.held() == "a"


@in_regions
async def test_a_table_is_not_taken_for_empty_while_that_is_unknown(west, east):
    async def unavailable(_):
        raise ServiceUnavailable("no leader")

    await linked(west)
    assert "has no table" in await refusal(merge(west, east))
    await east.create()
    for east.plane.is_empty in (unavailable, lambda _: asyncio.sleep(60)):
        assert "do not answer" in await refusal(join(west, east))
    await wanting(west, east)
    assert want(west, west, east)["State"] == "PLAIN"


@pytest.mark.long
@in_regions
async def test_an_item_in_any_partition_of_a_cluster_is_found(west):
    async with cluster_region("east", west.world) as east:
        await linked(west)
        units = {"ReadCapacityUnits": 1, "WriteCapacityUnits": 3_000}
        await east.create(BillingMode="PROVISIONED", ProvisionedThroughput=units)
        await until(lambda: len(east.node.view.partitions_of(east.table.identifier, 0, 2**64)) > 1)
        for name in "bcdefg":
            await east.put(name)
            assert "has items" in await refusal(join(west, east))
            await east.delete(name)

        await join(west, east)
        await together(west, east)
        assert await east.held() == "a"


@pytest.mark.parametrize("way", ["object", "object that allows a merge", "CreateGlobalTable"])
@in_regions
async def test_an_empty_table_is_closed_until_it_is_filled(way, west, east):
    await linked(west)
    await east.create()
    east.takes_items = False
    merged = [east.table.table_id] * ("merge" in way)

    await (wanting(west, east, MergeTableIds=merged) if "object" in way else join(west, east))
    await asyncio.sleep(2)

    assert (await east.shown())["TableStatus"] == "CREATING"
    assert "ResourceNotFound" in await refusal(east.held())
    east.takes_items = True
    await together(west, east)
    assert await east.held() == "a"


@pytest.mark.parametrize("way", ["object", "command"])
@in_regions
async def test_a_table_that_is_merged_serves_meanwhile(way, west, east):
    await linked(east)
    await west.create()
    await west.put("b")
    west.takes_items = False

    merged = [west.table.table_id]
    await (wanting(west, east, MergeTableIds=merged) if way == "object" else merge(east, west))
    await asyncio.sleep(2)

    assert ((await west.shown())["TableStatus"], await west.held()) == ("UPDATING", "b")
    west.takes_items = True
    await together(west, east)
    assert await west.held() == await east.held() == "ab"


@in_regions
async def test_a_write_that_races_the_check_for_items_is_kept(west, east):
    checks = []

    async def empty_until_the_invitation(_):
        checks.append(None)
        if len(checks) == 2:
            await east.put("b")
        return True

    await linked(west)
    await east.create()
    east.plane.is_empty = empty_until_the_invitation

    await join(west, east)

    await together(west, east)
    await asyncio.sleep(2)
    assert await west.held() == await east.held() == "ab"
