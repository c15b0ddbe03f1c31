"""Each other Region has a task of its own, and its link has metrics."""

import asyncio

import pytest

from stator_core.features.global_tables.membership.deletion import why_kept
from stator_core.model.samples import series, value
from support.global_tables.virtual_regions import (
    in_regions,
    linked,
    strongly_linked,
    together,
    until,
    want,
)
from support.monitoring.sdk_page import page


@in_regions
async def test_a_silent_peer_holds_up_no_other(west, east, south):
    await linked(west, east, south)
    east.answers = lambda *_: asyncio.sleep(999)
    await asyncio.sleep(9)
    await west.call("UpdateTable", SSESpecification={"Enabled": True})
    await asyncio.sleep(0.2)
    assert south.table.sse
    assert await west.problems() == {"east": "Unreachable"}
    assert 'stator_replication_link_up{region="east"} 0' in page(west.tables.families())


@in_regions
async def test_what_a_region_lacks_is_reported_once_a_minute(west, east):
    await linked(west, east)
    east.cut = {"west"}
    await west.put("b")
    await west.put("c")
    await asyncio.sleep(4)

    named = series("PendingReplicationCount", TableName="Music", ReceivingRegion="east")
    assert [list(west.tables.samples()) for _ in range(2)] == [[(named, value(2))], []]
    west.skew = 60
    assert len(list(west.tables.samples())) == 1


def delete_replica(region):
    region.tables.delete_replica("Music", region.now())


@pytest.mark.parametrize("seconds", [0, 2])  # East is only invited, or is being filled.
@in_regions
async def test_a_source_that_is_deleted_amid_a_fill_completes_it(seconds, west, east):
    await linked(west)
    east.takes_items = False
    await west.change("Create", "east")
    east.cut = set() if seconds else {"west"}
    await asyncio.sleep(seconds)

    delete_replica(west)
    await asyncio.sleep(5)
    assert west.table.shown_status == "DELETING"
    east.takes_items, east.cut = True, set()

    await until(lambda: west.table is None)
    await together(east)
    assert (await east.held(), east.table.marks.get("Incomplete")) == ("a", None)


@pytest.mark.parametrize("is_source_deleted", [False, True])
@in_regions
async def test_a_replica_is_deleted_while_it_is_filled(is_source_deleted, west, east):
    await linked(west)
    east.takes_items = False
    await west.change("Create", "east")
    await asyncio.sleep(2)

    for region in (east, west) if is_source_deleted else (east,):
        delete_replica(region)
    east.takes_items = True

    await until(lambda: east.table is None)
    await asyncio.sleep(5)
    assert west.table is None if is_source_deleted else await west.held() == "a"


@in_regions
async def test_a_leaving_replica_that_is_deleted_outlives_a_lost_peer(west, east):
    await linked(west, east)
    east.cut, asked_at = {"west"}, west.now()
    want(west)
    delete_replica(west)
    assert west.table.shown_status == "DELETING"

    await west.steer("GIVE_UP", "east")
    await together(west)
    delete_replica(west)

    assert await west.held() == "a"
    assert "separated from east" in why_kept(west.table, asked_at)


@in_regions
async def test_a_strong_table_is_kept_also_when_it_has_ended(west, east, south):
    await strongly_linked(west, east, south)
    asked_at = west.now()
    delete_replica(west)
    assert "strong" in why_kept(west.table, asked_at)

    await west.steer("GIVE_UP", "south")
    await together(west)

    assert "separated from east and south" in why_kept(west.table, asked_at)
    assert why_kept(west.table, west.now() + 1) is None
