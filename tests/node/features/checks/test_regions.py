"""A requested check counts the items that differ between Regions, and changes none."""

import asyncio

import orjson
import pytest

from node.features.checks.checked import Checked
from stator_core.errors import ServiceUnavailable
from stator_core.model.formats import item_format
from stator_core.model.keys.keys import item_key
from support.global_tables.cluster_region import cluster_region
from support.global_tables.virtual_regions import in_regions, linked, strongly_linked
from support.one_node import item, table_body


async def checks_of(*regions):
    made = [await Checked(each.node).start(ask_region=each.tables.ask) for each in regions]
    for region, each in zip(regions, made, strict=True):
        region.tables.listeners = each.role.listeners
    return made


def plant(it, planted):
    key = item_key(it.table, planted)
    it.write([("items", key, item_format.encode(key, orjson.dumps(planted), 10, 1))])


def different(check):
    return {each["RegionName"]: each["DifferentItems"] for each in check["Regions"]}


@in_regions
async def test_missing_extra_and_changed_items_are_counted_from_both_sides(west):
    await west.node.create(table_body("Other"))  # so that the identifiers differ
    async with cluster_region("east", west.world) as east:
        await linked(west, east)
        here, there = both = await checks_of(west, east)
        await here.put(item(str(each % 3), str(each)) for each in range(150))
        await there.server.split_in_two()
        assert different(await here.check()) == {"east": 0}
        await asyncio.sleep(3)
        plant(here, item("only here"))
        plant(there, item("a", n=1))
        for each in "012":
            plant(there, item(each, "the last"))
        items = [each.stored(each.table.identifier) for each in both]

        assert different(await here.check()) == {"east": 5}
        assert different(check := await there.check()) == {"west": 5}
        assert check["Result"] == "REGIONS_DIFFER"
        assert [each.stored(each.table.identifier) for each in both] == items


@in_regions
async def test_a_write_that_a_third_region_still_owes_is_lag(west, east, south):
    await linked(west, east, south)
    here, *_ = await checks_of(west, east, south)
    await asyncio.sleep(5)
    south.cut.add("east")
    await south.put("b")
    await asyncio.sleep(1)
    here.ask("StatorCheckTable")

    assert "behind" in (await here.until("UNDECIDED", "IDLE"))["Reason"]
    south.cut.clear()
    assert different((await here.until("IDLE"))["LastCheck"]) == {"east": 0, "south": 0}


@in_regions
async def test_a_strong_table_is_compared_amid_writes_and_without_its_witness(west, east, south):
    await strongly_linked(west, east, south, witness=south)
    here, there = await checks_of(west, east)
    plant(there, item("planted"))

    async def write():
        while True:
            await east.put("hot")
            await east.delete("hot")

    writing = asyncio.create_task(write())
    for _ in range(5):
        assert different(await here.check()) == {"east": 1}
    writing.cancel()


@in_regions
async def test_a_stranger_is_refused(west, east):
    await linked(west, east)
    await checks_of(west)
    asked = {"table": "Music", "table_id": east.table.table_id, "identifier": 1, "marks": {}}
    with pytest.raises(ServiceUnavailable, match="No active replica"):
        await west.tables.receive("south", {"check": asked})


@in_regions
async def test_a_check_waits_for_a_joining_region_and_then_compares_it(west, east):
    await linked(west)
    here, _ = await checks_of(west, east)
    east.takes_items = False
    await west.change("Create", "east")
    here.ask("StatorCheckTable")

    assert "east is compared once" in (await here.until("UNDECIDED", "IDLE")).get("Reason", "")
    east.takes_items = True
    assert different((await here.until("IDLE"))["LastCheck"]) == {"east": 0}
