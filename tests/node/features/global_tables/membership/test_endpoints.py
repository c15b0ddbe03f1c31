"""Which endpoint a Region has when specs disagree."""

import asyncio

from support.global_tables.virtual_regions import in_regions, linked


def offer(region, name, endpoint, **members):
    """Send a table's spec with this endpoint for east, and return the one that Music then uses."""
    regions = [{"Name": "west"}, {"Name": "east", "Endpoint": endpoint}]
    region.tables.want({"TableName": name, "Regions": regions, **members})
    return region.tables.want({"TableName": "Music", "DryRun": True})["Regions"][0]["Endpoint"]


@in_regions
async def test_an_edit_moves_a_region_and_no_repetition_moves_it_back(west, east):
    await linked(west, east)
    assert [offer(west, name, "east:1") for name in ("Music", "Other")] == ["east:1"] * 2

    assert offer(west, "Music", "new:1") == "new:1"

    for has_restarted in (False, True):
        for _ in range(5):
            assert [offer(west, "Other", "east:1"), offer(west, "Music", "new:1")] == ["new:1"] * 2
            await asyncio.sleep(10)
        if not has_restarted:
            west.endpoints = {}
            await west.crash()


@in_regions
async def test_an_endpoint_that_no_spec_has_is_replaced(west, east):
    await linked(west, east)

    offer(west, "Music", "new:1")
    await asyncio.sleep(31)

    assert offer(west, "Music", "new:1") == "new:1"


@in_regions
async def test_a_team_moves_a_region_only_if_the_pool_s_own_specs_do_not_list_it(west, east):
    await linked(west, east)
    offer(west, "Music", "east:1")
    offer(west, "red.a", "east:1", OfTeam=True)
    assert offer(west, "red.a", "new:1", OfTeam=True) == "east:1"

    for _ in range(7):
        await asyncio.sleep(10)
        used = offer(west, "red.a", "new:1", OfTeam=True)

    assert used == "new:1"
