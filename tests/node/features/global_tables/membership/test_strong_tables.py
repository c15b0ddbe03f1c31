"""Strong tables begin and end through crashes, refusals and lost Regions."""

import asyncio

import pytest

from stator_core.clock import stamp_at
from stator_core.model.replicas.agreement import Agreement
from stator_node.features.global_tables.links.calls import RegionUnreachable
from support.global_tables.virtual_regions import (
    DAY,
    change_strong,
    in_regions,
    make_strong,
    refusal,
    strongly_linked,
    together,
    until,
    want,
)


def go_alone(region, without):
    members = {"Action": "GIVE_UP", "RegionName": without, "AcceptLoss": True}
    return region.call("StatorUpdateReplication", **members)


@in_regions
async def test_a_crash_follows_every_step(west, east, south):
    async def crashing(is_done):
        seen = {}
        async with asyncio.timeout(60):
            while not is_done():
                for each in (west, east, south):
                    agreed = Agreement.of(each.table)
                    if agreed and seen.get(each) != agreed.digest():
                        seen[each] = agreed.digest()
                        await each.crash()
                await asyncio.sleep(0.005)

    await west.create()
    asking = asyncio.create_task(make_strong(west, east, south))
    await crashing(lambda: south.table and south.table.shown_status == "ACTIVE")
    asking.cancel()
    await together(west, east, south)
    await asyncio.sleep(5)
    await east.put("a")
    await change_strong("Delete", west, (east, south))
    await crashing(lambda: west.table.strong is east.table is south.table is None)
    assert await west.held() == "a"


@in_regions
async def test_a_refused_invitation_leaves_nothing(west, east, south):
    async def leaving(sender, members):
        if "strong" not in members:
            raise RegionUnreachable("it is away")
        return await south.tables.receive(sender, members)

    await west.create()
    south.answers = leaving
    await make_strong(west, east, south)
    await south.create()
    await asyncio.sleep(6)
    assert "have not all joined yet" in await refusal(east.put("a"))
    south.answers = None
    await together(west)
    await until(lambda: east.table is None)
    await west.put("b")
    assert (await west.problems(), south.table.strong) == ({"west": "Refused"}, None)


@in_regions
async def test_of_two_that_end_it_one_remains_with_every_write(west, east, south):
    await strongly_linked(west, east, south)
    await south.call("UpdateTable", DeletionProtectionEnabled=True)
    await south.put("b")
    south.cut = {"west", "east"}
    for each in (west, east):
        await each.steer("GIVE_UP", "south")
    await until(lambda: None in (west.table, east.table))
    (kept,) = (each for each in (west, east) if each.table)
    await together(kept)
    assert await kept.held() == "ab"

    south.cut = set()

    await asyncio.sleep(8)
    assert (await south.problems())["south"] == "Ended"
    assert "ResourceNotFound" in await refusal(south.put("c"))
    await south.call("UpdateTable", DeletionProtectionEnabled=False)
    await until(lambda: south.table is None)


@pytest.mark.long
@in_regions
async def test_one_goes_on_alone_only_when_told_and_deletes_nobody(west, east, south):
    await strongly_linked(west, east, south)
    west.cut = {"east", "south"}
    await asyncio.sleep(10)
    await east.put("b")
    assert (await west.problems())["west"] == "NoQuorum"
    await west.steer("GIVE_UP", "east")
    assert "--accept-loss" in await refusal(west.steer("GIVE_UP", "south"))
    await asyncio.sleep(10)
    assert west.table.strong

    await go_alone(west, "south")

    await together(west)
    west.cut = set()
    await west.put("c")
    await asyncio.sleep(3)
    assert (await west.held(), await east.held()) == ("ac", "ab")
    assert await east.problems() == {"west": "ReplicaMissing"}


@in_regions
async def test_the_one_that_sealed_is_lost(west, east, south):
    await strongly_linked(west, east, south, witness=south)
    await west.plane.region_logs.seal(west.table)
    west.cut = {"east", "south"}
    await asyncio.sleep(10)
    assert (await east.problems())["east"] == "Sealed"
    await east.steer("GIVE_UP", "west")
    await together(east)
    assert await east.held() == "a"
    for each in ("west", "east"):
        await go_alone(south, each)
    await until(lambda: south.table is None)


@in_regions
async def test_deletions_are_forgotten_by_the_day_and_a_copy_says_what_it_is(west, east, south):
    await strongly_linked(west, east, south)
    before, old = west.table.replication.forgets_before, south.copy()
    for each in (west, east, south):
        await each.put(each.name)
        each.skew += DAY
    await asyncio.sleep(2)
    assert west.table.replication.forgets_before == before + stamp_at(DAY * 1000)
    await south.crash(put_back=old)
    await asyncio.sleep(10)
    assert (await south.problems())["south"] == "LogLost"


@in_regions
async def test_a_follower_that_has_campaigned_in_vain_shows_no_problem_later(west, east, south):
    await strongly_linked(west, east, south)
    west.cut = {"east", "south"}
    await asyncio.sleep(10)

    west.cut = set()

    await asyncio.sleep(15)
    assert [await each.problems() for each in (west, east, south)] == [{}, {}, {}]


@in_regions
async def test_an_end_that_waits_says_that_it_cannot_be_taken_back(west, east, south):
    await strongly_linked(west, east, south)
    west.cut = {"east", "south"}
    await asyncio.sleep(10)
    want(west, west, east, south, kept=west, Consistency="STRONG")
    await asyncio.sleep(20)

    said = want(west, west, east, south, Consistency="STRONG")

    assert "cannot be taken back" in said["Trouble"]["Message"]
