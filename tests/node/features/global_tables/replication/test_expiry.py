"""Time to live in a global table: no item expires by an outdated setting, and none comes back."""

import asyncio
import math

import pytest

from stator_core.engine.full_disk import Space
from stator_core.model.formats.transaction_format import TOMBSTONE, bounds
from stator_node.features.global_tables.replication import tombstone_sweep
from support.global_tables.cluster_region import cluster_region
from support.global_tables.virtual_regions import DAY, in_regions, linked, merge, together, until


async def set_ttl(region, *, is_enabled, attribute="ends"):
    setting = {"Enabled": is_enabled, "AttributeName": attribute}
    await region.call("UpdateTimeToLive", TimeToLiveSpecification=setting)
    await asyncio.sleep(2)


async def expiring(west, *others):
    """The item `b` is due. In these tests a Region sweeps only when `expire` is called."""
    await linked(west, *others)
    await set_ttl(west, is_enabled=True)
    await west.put("b", ends=int(west.now()))
    await asyncio.sleep(1)


async def expire(region):
    """Return how many items this Region has expired so far."""
    for _ in range(2):  # The first round may only ask the other Regions for their setting.
        await region.node.expiries.round()
        await asyncio.sleep(2)
    return sum(each.deleted for each in region.node.expiries.counts.values())


async def expire_unasked(region):
    """Sweep as a Region does whose peers confirmed the setting just before it changed."""
    region.node.expiries.confirmed_at = lambda *_: math.inf
    return await expire(region)


async def days_pass(days, *regions):
    for _ in range(days // 10):
        for region in regions:
            region.skew += 10 * DAY
        await asyncio.sleep(3)


async def tombstones_after_sweep(region):
    await tombstone_sweep.sweep(region.node.streams.source(region.table.identifier))
    return len(list(region.node.store.cursor("transactions", *bounds(TOMBSTONE))))


@in_regions
async def test_a_replica_expires_nothing_while_it_is_filled(west, east):
    await expiring(west)
    west.plane.progress, progress = lambda: asyncio.sleep(0, []), west.plane.progress
    await west.change("Create", "east")
    await asyncio.sleep(2)
    assert await expire(east) == 0
    await set_ttl(west, is_enabled=False)
    assert (await expire(east), east.table.shown_status) == (0, "CREATING")

    west.plane.progress = progress
    await until(lambda: east.table.expires_by is None)
    assert await west.held() == await east.held() == "ab"


@in_regions
async def test_a_replica_that_cannot_apply_the_setting_expires_nothing(west, east):
    await expiring(west, east)
    east.tables.change_by({"UpdateTimeToLive": lambda *_: b"{}"})
    await set_ttl(west, is_enabled=False)

    assert (east.table.expires_by, await expire(east)) == ("ends", 0)


@in_regions
async def test_a_replica_that_leaves_does_not_keep_an_outdated_setting(west, east):
    await expiring(west, east)
    west.takes_items = False
    east.tables.want({"TableName": "Music"})
    await set_ttl(west, is_enabled=False)
    assert await expire(east) == 0

    west.takes_items = True
    await together(east)
    assert (await expire(east), await east.held()) == (0, "ab")


@pytest.mark.parametrize("days, attribute", [(0, None), (0, "other"), (10, None)])
@in_regions
async def test_an_expiry_by_a_setting_that_had_ended_is_undone(days, attribute, west, east, south):
    await expiring(west, east, south)
    east.cut = {"west", "south"}
    await set_ttl(west, is_enabled=False)
    if attribute:
        await set_ttl(west, is_enabled=True, attribute=attribute)
    assert await expire_unasked(east) == 1
    await days_pass(days, west, east, south)

    east.cut = set()
    await asyncio.sleep(8)
    assert [await each.held() for each in (west, east, south)] == ["ab"] * 3


@pytest.mark.parametrize("name", ["a", "c"])
@pytest.mark.parametrize("lifetime", [-60, 60])
@in_regions
async def test_an_item_written_while_apart_outlives_a_replaced_setting(name, lifetime, west, east):
    await expiring(west, east)
    east.cut = {"west"}
    await switch(west, None, "other")
    await east.put(name, ends=int(east.now()) + lifetime)
    await days_pass(10, west, east)
    await expire(east)
    await days_pass(10, west, east)

    east.cut = set()
    await asyncio.sleep(8)
    assert {*await west.held()} == {*await east.held()} == {"a", "b", name}


@in_regions
async def test_no_expiry_overtakes_the_write_of_a_third_region(west, east, south):
    await expiring(west, east, south)
    west.cut = {"east", "south"}
    await switch(west, None)
    await south.put("c", ends=int(south.now()) - 60)
    await asyncio.sleep(1)
    await expire(east)

    for west.cut in ({"south"}, set()):
        await asyncio.sleep(5)
    assert [await each.held() for each in (west, east, south)] == ["abc"] * 3


@in_regions
async def test_a_region_that_knows_a_later_setting_confirms_nothing(west, east):
    await expiring(west, east)
    assert await expire(east) == 1
    west.answers = east.answers = lambda *_: asyncio.sleep(0, {})
    await switch(west, None)
    await east.put("c", ends=int(east.now()))

    assert await expire(east) == 1


@pytest.mark.parametrize("reason", ["Unreachable", "Stalled"])
@pytest.mark.parametrize("is_given_up", [False, True])
@in_regions
async def test_the_status_says_why_expiry_waits(reason, is_given_up, west, east):
    await expiring(west, east)
    await west.put("b", ends=int(west.now()) + 3)
    await asyncio.sleep(1)
    east.takes_items, east.cut = False, {"west"} if reason == "Unreachable" else set()
    await asyncio.sleep(3)
    assert await expire(west) == 0
    await asyncio.sleep(7)
    assert await west.problems() == {"east": reason}
    assert "Time to live waits" in str(await west.call("StatorDescribeReplication"))

    if is_given_up:
        await west.steer("GIVE_UP", "east")
    else:
        east.takes_items, east.cut = True, set()
    assert (await expire(west), await west.problems()) == (1, {})


@in_regions
async def test_items_expire_while_a_link_is_paused(west, east):
    await expiring(west, east)
    await west.steer("PAUSE", "east")
    await east.steer("PAUSE", "west")
    await west.put("c", ends=int(west.now()))

    assert await expire(west) == 2


@pytest.mark.parametrize("days, is_deleted", [(0, True), (0, False), (10, True)])
@in_regions
async def test_a_replica_undoes_outdated_expiries_before_it_leaves(days, is_deleted, west, east):
    await expiring(west, east)
    west.cut = {"east"}
    await set_ttl(east, is_enabled=False)
    assert await expire_unasked(west) == 1
    await days_pass(days, west, east)
    if is_deleted:
        await east.call("DeleteTable")
    else:
        east.tables.want({"TableName": "Music"})

    west.cut, east.takes_items = set(), False
    await asyncio.sleep(8)
    east.takes_items = True
    await together(west)
    assert await west.held() == "ab"


@pytest.mark.parametrize("asked, seconds", [("east", 0), ("east", 8), ("west", 8)])
@in_regions
async def test_it_also_undoes_those_that_a_lost_region_sent_to_a_third(
    asked, seconds, west, east, south
):
    await expiring(west, east, south)
    east.cut = {"west", "south"}
    await set_ttl(east, is_enabled=False)
    assert (await expire_unasked(south), await west.held()) == (1, "a")
    await east.call("DeleteTable")
    south.cut, east.cut = {"west", "east"}, set()
    await asyncio.sleep(seconds)

    east.takes_items = False
    await west.world[asked].steer("GIVE_UP", "south")
    await asyncio.sleep(5)
    east.takes_items = True
    await together(west)
    assert await west.held() == "ab"


@in_regions
async def test_a_merge_brings_no_outdated_expiry_of_a_region_that_was_given_up(west, east):
    await expiring(west, east)
    west.cut = {"east"}
    await set_ttl(east, is_enabled=False)
    assert await expire_unasked(west) == 1
    await east.steer("GIVE_UP", "west")
    west.cut = set()
    await together(west)
    await set_ttl(west, is_enabled=False)

    await merge(east, west)
    await together(west, east)
    await asyncio.sleep(2)
    assert await west.held() == await east.held() == "ab"


async def switch(region, *attributes):
    """Enable time to live with each attribute in turn, or disable it for None."""
    for each in attributes:
        await set_ttl(region, is_enabled=bool(each), attribute=each or region.table.expires_by)


@pytest.mark.parametrize(
    "in_west, in_east",
    [
        (["other"], []),
        (["other", None], []),
        (["ends", None], []),
        ([], [None]),
        ([], [None, "other"]),
    ],
)
@in_regions
async def test_later_changes_make_no_outdated_expiry_count(in_west, in_east, west, east, south):
    await expiring(west, east, south)
    east.cut = {"west", "south"}
    await switch(west, None)
    assert await expire_unasked(east) == 1
    await switch(west, *in_west)
    await switch(east, *in_east)

    east.cut = set()
    await asyncio.sleep(8)
    assert [await each.held() for each in (west, east, south)] == ["ab"] * 3


@in_regions
async def test_an_expiry_holds_under_a_setting_that_only_its_region_has_seen(west, east):
    await expiring(west, east)
    await switch(west, None)
    west.answers = east.answers = lambda *_: asyncio.sleep(0, {})
    west.takes_items = False
    await switch(east, "ends")
    assert await expire_unasked(east) == 1
    await switch(east, None)
    await switch(west, "other")

    west.takes_items = True
    await asyncio.sleep(8)
    assert await west.held() == await east.held() == "a"


@in_regions
async def test_an_expiry_holds_in_a_region_that_has_not_heard_of_the_setting(west, east):
    await expiring(west, east)
    await set_ttl(west, is_enabled=False)
    west.answers = east.answers = lambda *_: asyncio.sleep(0, {})
    await set_ttl(west, is_enabled=True)

    assert (await expire(west), east.table.expires_by) == (1, None)
    assert await west.held() == await east.held() == "a"


@in_regions
async def test_an_old_item_that_expires_while_a_region_is_away_does_not_come_back(west, east):
    await expiring(west, east)
    await days_pass(40, west, east)
    west.cut = {"east"}
    await expire_unasked(west)
    await set_ttl(west, is_enabled=False)
    await days_pass(10, west, east)
    await tombstones_after_sweep(west)

    west.cut = set()
    await asyncio.sleep(8)
    assert await west.held() == await east.held() == "a"


@in_regions
async def test_every_replica_keeps_the_tombstone_for_35_days_after_the_expiry(west, east, south):
    await expiring(west, east)
    regions = west, east, south
    await days_pass(40, *regions)
    await expire(west)
    await days_pass(30, *regions)
    await west.change("Create", "south")
    await together(*regions)
    assert [await tombstones_after_sweep(each) for each in regions] == [1, 1, 1]

    await days_pass(10, *regions)
    assert await tombstones_after_sweep(west) == 0
    await days_pass(10, *regions)
    assert [await tombstones_after_sweep(each) for each in regions] == [0, 0, 0]


@pytest.mark.long
@in_regions
async def test_a_cluster_expires_nothing_while_it_is_filled_and_overrules_an_expiry(west):
    async with cluster_region("east", west.world) as east:
        await expiring(west)
        west.plane.progress, progress = lambda: asyncio.sleep(0, []), west.plane.progress
        await west.change("Create", "east")
        await asyncio.sleep(8)
        assert (await west.held(), east.table.shown_status) == ("ab", "CREATING")
        await west.put("b", ends=int(west.now()) + 3_600)
        west.plane.progress = progress
        await together(west, east)

        west.cut = {"east"}
        await east.call(
            "UpdateTimeToLive", TimeToLiveSpecification={"Enabled": False, "AttributeName": "ends"}
        )
        west.skew += 3_600
        assert await expire_unasked(west) == 1
        west.cut = set()
        await asyncio.sleep(5)
        assert await west.held() == await east.held() == "ab"


@pytest.mark.long
@in_regions
async def test_a_cluster_expires_items_only_while_it_reaches_the_other_region(west):
    async with cluster_region("east", west.world) as east:
        await linked(west, east)
        await set_ttl(west, is_enabled=True)
        west.cut = {"east"}
        await east.put("b", ends=int(east.now()))
        await asyncio.sleep(12)
        assert await east.held() == "ab"

        west.cut = set()
        await asyncio.sleep(12)
        assert await west.held() == await east.held() == "a"


@in_regions
async def test_a_peer_with_a_full_disk_confirms_the_setting(west, east):
    await expiring(west, east)
    await west.put("b", ends=int(west.now()) + 3)
    await asyncio.sleep(1)
    east.node.executor.commit.space = Space.EXHAUSTED
    await west.put("c", ends=int(west.now()))
    await asyncio.sleep(3)
    assert (await expire(west), await east.held()) == (2, "ab")
    await asyncio.sleep(7)
    status = str(await west.call("StatorDescribeReplication"))
    assert ("disk is so full" in status, "Time to live waits" in status) == (True, False)

    east.node.executor.commit.space = Space.AMPLE
    await asyncio.sleep(3)
    assert (await expire(west), await east.held()) == (2, "a")
