"""A replica that is changed while its server runs without Regions, and then gets them back."""

import asyncio
from functools import partial

from stator_node.features.global_tables.membership import without_regions
from support.global_tables.virtual_regions import (
    in_regions,
    linked,
    refusal,
    strongly_linked,
    together,
)


async def lose_regions(region):
    for task in region.running:
        task.cancel()
    await asyncio.wait(region.running)
    region.cut = set(region.world)
    region.node.life.amendments = [partial(without_regions.amended, region)]


async def regain_regions(region):
    region.cut = set()
    await region.crash()
    await asyncio.sleep(10)


def expiry(is_enabled):
    return {"TimeToLiveSpecification": {"AttributeName": "until", "Enabled": is_enabled}}


@in_regions
async def test_a_time_to_live_that_was_switched_off_stays_off(west, east):
    await linked(west, east)
    await west.call("UpdateTimeToLive", **expiry(True))
    await asyncio.sleep(2)
    await lose_regions(east)

    await east.call("UpdateTimeToLive", **expiry(False))
    await regain_regions(east)

    assert (west.table.expires_by, east.table.expires_by) == (None, None)


@in_regions
async def test_a_strong_table_shares_a_change_too(west, east, south):
    await strongly_linked(west, east, south)
    await lose_regions(east)

    await east.call("UpdateTable", TableClass="STANDARD_INFREQUENT_ACCESS")
    await regain_regions(east)

    assert {it.table.table_class for it in (west, east, south)} == {"STANDARD_INFREQUENT_ACCESS"}


@in_regions
async def test_a_replica_is_not_deleted_with_its_unsent_writes(west, east):
    await linked(west, east)
    await lose_regions(east)
    await east.put("b")

    assert "Start this server as Region east" in await refusal(east.call("DeleteTable"))
    await regain_regions(east)
    await east.call("DeleteTable")
    await together(west)

    assert await west.held() == "ab"


@in_regions
async def test_a_plain_table_is_deleted_as_ever(west):
    await west.create()
    await lose_regions(west)

    await west.call("DeleteTable")
    await asyncio.sleep(1)

    assert west.table is None
