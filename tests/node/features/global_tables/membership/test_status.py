"""What StatorDescribeReplication shows."""

import asyncio

from support.global_tables.virtual_regions import in_regions, linked


async def shown(region):
    (table,) = (await region.call("StatorDescribeReplication"))["Tables"]
    return table


@in_regions
async def test_a_cut_link_shows_its_reason_and_its_lag(west, east):
    await linked(west, east)
    west.cut = {"east"}
    await west.put("a")
    await asyncio.sleep(30)

    (link,) = (await shown(west))["Regions"]

    assert (link["LinkUp"], link["Trouble"]["Reason"], link["Pending"]) == (False, "Unreachable", 1)
    assert 25 < link["LagSeconds"] < 35
