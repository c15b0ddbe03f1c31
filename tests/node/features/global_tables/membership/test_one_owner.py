"""Members join and go one at a time, as their owner lets them."""

import asyncio
from contextlib import suppress

import pytest

from stator_core.errors import DynamoDBError
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.replicas.marks import INCOMPLETE
from support.global_tables.virtual_regions import (
    DAY,
    in_regions,
    linked,
    merge,
    together,
    want,
    wanting,
)
from support.one_node import key


async def waits(region):
    (table,) = (await region.call("StatorDescribeReplication"))["Tables"]
    entries = [table | {"Name": region.name}, *table["Regions"]]
    return {entry["Name"]: entry["WaitsFor"] for entry in entries if "WaitsFor" in entry}


@in_regions
async def test_a_member_leaves_only_when_a_new_one_is_filled(west, east, south):
    await linked(west, east)
    south.takes_items = False
    await west.change("Create", "south")
    await asyncio.sleep(2)

    want(east, west, south)
    await asyncio.sleep(10)
    assert await waits(east) == await waits(west) == {"east": "south"}

    south.takes_items = True
    await together(west, south)
    assert (await south.held(), east.table.parted) == ("a", "Left")


@pytest.mark.parametrize("is_given_up", [False, True])
@in_regions
async def test_nobody_joins_until_the_owner_is_back_or_given_up(is_given_up, west, east, south):
    await linked(west, east)
    west.cut = {"east", "south"}
    await east.change("Create", "south")
    await asyncio.sleep(10)
    assert (south.table, await waits(east)) == (None, {"south": "west"})

    if is_given_up:
        await east.steer("GIVE_UP", "west")
        await together(east, south)
    else:
        west.cut = set()
        await together(west, east, south)
    assert await south.held() == "a"


@in_regions
async def test_an_invitation_that_has_waited_is_refused_if_nobody_wants_it_now(west, east, south):
    await linked(west, east)
    west.cut = {"east", "south"}
    await south.create()
    for region in (east, south):
        want(region, west, east, south)
    await asyncio.sleep(5)
    assert await waits(east) == {"south": "west"}
    for region in (east, south):
        want(region, west, east)

    west.cut = set()
    await together(west, east)

    assert (south.table.replication, await south.held()) == (None, "")


@pytest.mark.parametrize("is_removed", [False, True])
@in_regions
async def test_a_counter_survives_a_reverted_commit(is_removed, west, east, south):
    add = {"Key": key("n"), "UpdateExpression": "ADD hits :n"}
    await linked(west)
    await west.call("UpdateItem", **add, ExpressionAttributeValues={":n": {"N": "1000"}})
    east.takes_items = False  # The fill is slow.
    await wanting(west, east)
    await asyncio.sleep(3)
    assert east.table.shown_status == "CREATING"

    if is_removed:
        want(west, west), want(east, west)
    for _ in range(50):  # The new Region's application retries, as it has all along.
        with suppress(DynamoDBError):
            await east.call("UpdateItem", **add, ExpressionAttributeValues={":n": {"N": "1"}})
            break
        await asyncio.sleep(0.1)
    east.takes_items = True
    await asyncio.sleep(20)

    found = await west.call("GetItem", Key=key("n"), ConsistentRead=True)
    assert int(found["Item"]["hits"]["N"]) >= 1000, await west.problems()


@pytest.mark.parametrize("is_removed", [False, True])
@in_regions
async def test_it_lasts_as_long_as_a_third_region_is_away(is_removed, west, east, south):
    add = {"Key": key("n"), "UpdateExpression": "ADD hits :n"}
    await linked(west, south)
    await west.call("UpdateItem", **add, ExpressionAttributeValues={":n": {"N": "1000"}})
    east.takes_items = False
    await wanting(west, east, south)
    await asyncio.sleep(3)
    south.cut = {"west", "east"}

    if is_removed:
        want(west, west, south), want(east, west, south)
    await asyncio.sleep(120)
    with suppress(DynamoDBError):
        await east.call("UpdateItem", **add, ExpressionAttributeValues={":n": {"N": "1"}})
    east.takes_items, south.cut = True, set()
    await asyncio.sleep(20)

    found = [await it.call("GetItem", Key=key("n"), ConsistentRead=True) for it in (west, south)]
    assert [it["Item"]["hits"]["N"] for it in found] == ["1000", "1000"]


@pytest.mark.parametrize("was_invited", [False, True])
@in_regions
async def test_a_table_that_stayed_out_stays_out(was_invited, west, east):
    await linked(west)
    await east.create()

    async def racing(sender, members):  # A client writes between the look and the invitation.
        if any("invites" in word for word in members.get("tables", {}).values()):
            east.answers = None
            await east.put("x")
        return await east.tables.receive(sender, members)

    if was_invited:
        east.answers = racing
    else:
        await east.put("x")
    want(west, west, east), want(east, west, east)
    await asyncio.sleep(10)
    assert "HasItems" in (await west.problems()).values()
    want(west, west)
    assert want(east, west)["State"] == "PLAIN"  # So its GlobalTable goes.
    asyncio.get_running_loop().jumping.now += 7 * DAY
    await asyncio.sleep(5)

    await east.delete("x")
    await asyncio.sleep(20)

    assert (Agreement.of(east.table) is None, await east.held()) == (True, "")


@pytest.mark.parametrize("stays_in_git", [False, True])
@pytest.mark.parametrize("way", ["object", "UpdateTable"])
@in_regions
async def test_a_merged_table_later_fills_a_replacement(way, stays_in_git, west, east, south):
    await linked(west, east)
    old = [{"Name": "west", "TableId": west.table.table_id, "AcceptLoss": False}]
    for each in (east, west):
        want(each, west, east, GivenUp=old)
    await together(east), await together(west)
    await merge(east, west)
    for each in (east, west):
        want(each, west, east, GivenUp=old)
    await together(west, east)

    lost = [{"Name": "east", "TableId": east.table.table_id}] + (old if stays_in_git else [])
    east.cut = {"west", "south"}  # Months later, east is lost, and south replaces it.
    want(west, west, east, GivenUp=lost)
    await together(west)
    south.takes_items = False
    await (south.create() if way == "object" else west.change("Create", "south"))
    for second in range(20):
        await asyncio.sleep(1)
        for each in (west, south):
            want(each, west, east, south, GivenUp=lost)
        south.takes_items = second > 3

    assert (await south.held(), INCOMPLETE in south.table.marks) == ("a", False)


@in_regions
async def test_a_merge_waits_for_the_cluster_of_the_joining_table(west, east, south):
    await linked(west, east)
    await south.create()
    await south.put("x")
    everyone, merged = (west, east, south), [south.table.table_id]
    for region in everyone:
        want(region, *everyone, MergeTableIds=[] if region is south else merged)
    await asyncio.sleep(10)
    assert (len(Agreement.of(west.table).everyone()), await west.problems()) == (
        2,
        {"south": "HasItems"},
    )

    want(south, *everyone, MergeTableIds=merged)
    await together(*everyone)
    assert await west.held() == "ax"


@in_regions
async def test_an_invitation_that_is_always_refused_is_repeated_ever_more_seldom(west, east, south):
    async def refusing(sender, members):
        answer = await south.tables.receive(sender, members | {"tables": {}})
        refusals = {name: {"end": "refused", "why": "no"} for name in members["tables"]}
        return answer | {"tables": refusals}

    await linked(west, east)
    await south.create()
    south.answers = refusing
    for _ in range(6):
        for region in (west, south):
            want(region, west, east, south)
        await asyncio.sleep(10)

    assert 3 < len(Agreement.of(west.table).everyone()) < 10
    assert await west.problems() == {"south": "ReplicaRefused"}


@in_regions
async def test_an_invitation_does_not_lapse_while_it_waits_for_its_turn(west, east, south):
    await linked(west, east)
    west.cut = {"east", "south"}
    await east.change("Create", "south")
    asyncio.get_running_loop().jumping.now += 2 * DAY
    await asyncio.sleep(5)

    west.cut = set()

    await together(west, east, south)


@in_regions
async def test_a_member_hands_over_what_it_took_while_it_waited_to_leave(west, east, south):
    await linked(west, east)
    south.takes_items = False
    await west.change("Create", "south")
    await asyncio.sleep(2)
    want(east, west, south)
    await asyncio.sleep(10)
    assert await waits(east) == {"east": "south"}
    await west.steer("PAUSE", "east")
    await asyncio.sleep(3)
    await east.put("b")

    south.takes_items = True
    await asyncio.sleep(20)
    assert (south.table.shown_status, east.table.replication is not None) == ("ACTIVE", True)

    await west.steer("RESUME", "east")
    await together(west, south)
    assert await west.held() == "ab"


@pytest.mark.parametrize("how", ["only cut off", "put back", "gave the other up too"])
@in_regions
async def test_a_table_that_is_merged_back_stays(how, west, east):
    await west.create(), await east.create()
    plain = east.copy()
    await west.put("a")
    want(west, west, east), want(east, west, east)
    await together(west, east)
    old = [{"Name": "east", "TableId": east.table.table_id}]
    if how == "put back":
        await east.crash(plain)
        await asyncio.sleep(5)
        assert await west.problems() == {"east": "ReplicaMissing"}
    east.cut = {"west"}
    want(west, west, east, GivenUp=old)
    if how == "gave the other up too":
        await east.steer("GIVE_UP", "west")
    east.cut = set()
    await asyncio.sleep(5)

    await merge(west, east)
    await together(west, east)
    for each in (west, east):  # The operator repeats the spec, which has stayed in Git.
        want(each, west, east, GivenUp=old)
    await asyncio.sleep(5)
    await east.put("b")
    await asyncio.sleep(5)

    assert (Agreement.of(east.table) is not None, await west.held()) == (True, "ab")
