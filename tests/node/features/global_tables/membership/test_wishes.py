"""A spec removes only the tables that it names, however late or often it comes."""

import asyncio

import pytest

from stator_core.errors import ValidationException
from support.global_tables.virtual_regions import (
    in_regions,
    linked,
    merge,
    strongly_linked,
    together,
    want,
    wanting,
    with_table_id,
)
from support.monitoring.sdk_page import page
from support.storage.slow_disk import SlowDisk

UNBOUND = [{}, {"TableId": "that of an earlier table"}]


@pytest.mark.parametrize("table_id", UNBOUND)
@in_regions
async def test_a_loss_of_another_table_removes_nobody(table_id, west, east):
    await linked(west, east)

    await wanting(west, east, GivenUp=[{"Name": "east", "AcceptLoss": True, **table_id}])

    await east.put("b")
    await together(west, east)
    await asyncio.sleep(1)
    assert await west.held() == "ab"


@pytest.mark.parametrize("table_id", UNBOUND)
@in_regions
async def test_another_table_s_end_leaves_a_strong_table_alone(table_id, west, east, south):
    await strongly_linked(west, east, south)
    spec = {"Consistency": "STRONG", "KeepOnly": {"Name": "west", **table_id}}

    await wanting(west, east, south, given_up=[south], **spec)

    await together(west, east, south)
    await east.put("b")
    assert await south.held() == "ab"


@in_regions
async def test_a_replacement_joins_and_stays_although_one_cluster_is_late(west, east, south):
    await linked(west, east, south)
    spec = {"GivenUp": [with_table_id(west, "south")]}
    await south.crash(put_back=SlowDisk())
    await south.create()

    for region in (west, south):
        want(region, west, east, south, **spec)
    await together(west, east, south)
    want(east, west, east, south, **spec)
    await asyncio.sleep(3)

    await south.put("b")
    await asyncio.sleep(3)
    assert [await region.held() for region in (west, east, south)] == ["ab"] * 3


@in_regions
async def test_a_region_that_was_given_up_is_not_waited_for(west, east, south):
    await linked(west, east, south)
    south.cut, spec = {"west", "east"}, {"GivenUp": [with_table_id(west, "south")]}

    want(west, west, east, south, **spec)
    await asyncio.sleep(3)

    assert [region["Name"] for region in want(west, west, east, south, **spec)["Regions"]] == [
        "east"
    ]
    assert "east" in page(west.tables.families())
    assert "south" not in page(west.tables.families())


@in_regions
async def test_the_table_that_is_given_up_neither_invites_nor_joins(west, east, south):
    await linked(west)
    spec = {"GivenUp": [with_table_id(west, "west")]}
    for region in (east, south):
        await region.create()
        want(region, west, east, south, **spec)

    want(west, west, east, south)  # It has not got the commit.

    await together(east, south)
    await asyncio.sleep(3)
    assert (west.table.replication, west.table.parted, await east.held()) == (None, None, "")


@pytest.mark.parametrize("asked", ["west", "east"])
@in_regions
async def test_a_table_is_given_up_only_once(asked, west, east):
    await linked(west, east)
    spec = {"GivenUp": [with_table_id(west, "east")]}
    await wanting(west, east, **spec)
    await together(east)
    await east.put("b")

    await (merge(west, east) if asked == "west" else merge(east, west))
    await wanting(west, east, **spec)

    await together(west, east)
    assert await west.held() == "ab"
    assert want(west, west, east, **spec)["Regions"][0]["Returned"]


@in_regions
async def test_a_lost_region_s_old_endpoint_does_not_replace_one_in_use(west, east):
    await linked(west, east)
    regions = [{"Name": "west"}, {"Name": "east", "Endpoint": "old:1"}]

    west.tables.want({"TableName": "Other", "Regions": regions, "GivenUp": [{"Name": "east"}]})

    (table,) = (await west.call("StatorDescribeReplication"))["Tables"]
    assert table["Regions"][0]["Endpoint"] == "east:1"


@pytest.mark.parametrize("losses", [[{}], [{"Name": "east"}] * 2])
@in_regions
async def test_each_loss_has_a_name_of_its_own(losses, west):
    with pytest.raises(ValidationException, match="a Name of its own"):
        want(west, west, GivenUp=losses)
