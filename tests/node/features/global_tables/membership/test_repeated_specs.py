"""A spec counts only while it is repeated, and only for the table that it was sent for."""

import asyncio

import pytest

from support.global_tables.virtual_regions import in_regions, together, until, want

STRONG = {"Consistency": "STRONG"}


async def lapse(region):
    await asyncio.sleep(61)


async def replace_table(region):
    await region.call("DeleteTable")
    await until(lambda: region.table is None)
    await region.create()


async def hand_over(region):
    region.node.life.save(region.table.changed(owner="blue"))


@pytest.mark.parametrize("consistency", [{}, STRONG], ids=["eventual", "strong"])
@pytest.mark.parametrize("end", [lapse, replace_table, hand_over])
@in_regions
async def test_a_spec_that_has_ended_joins_nothing(end, consistency, west, east, south):
    regions = west, east, south
    for each in regions:
        await each.create()
    want(west, *regions, **consistency)

    await end(west)
    for each in (east, south):
        want(each, *regions, **consistency)
    await asyncio.sleep(5)
    assert (west.table.replication, west.tables.has_object("Music")) == (None, False)

    want(west, *regions, **consistency)
    await together(*regions)
