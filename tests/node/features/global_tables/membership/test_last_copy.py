"""A replica is deleted only if another has its items, or all replicas were to be deleted."""

import asyncio

import pytest

from stator_core.model.replicas.agreement import Agreement, State
from stator_node.features.global_tables.links.calls import RegionUnreachable
from support.global_tables.virtual_regions import (
    DAY,
    in_regions,
    linked,
    make_strong,
    refusal,
    strongly_linked,
    together,
    until,
    want,
)
from support.storage.slow_disk import SlowDisk


async def lose_amid_deletion(lost, leaving, *others):
    """Only `leaving` and the others have the item `b`."""
    await linked(lost, leaving, *others)
    lost.takes_items = False
    await leaving.put("b")
    await lost.change("Delete", leaving.name)
    await asyncio.sleep(2)
    lost.cut = {each.name for each in (leaving, *others)}


def accept_loss(asked, lost):
    members = {"Action": "GIVE_UP", "RegionName": lost.name, "AcceptLoss": True}
    return asked.call("StatorUpdateReplication", **members)


async def is_kept(region):
    await together(region)
    return (await region.held(), await region.problems()) == ("ab", {region.name: "NotDeleted"})


@pytest.mark.parametrize("way", ["command", "accepted", "object", "unlisted", "itself"])
@in_regions
async def test_giving_up_a_region_ends_the_deletion_of_the_last_replica(way, west, east):
    await lose_amid_deletion(west, east)
    match way:
        case "command":
            await east.steer("GIVE_UP", "west")
        case "accepted":
            await accept_loss(east, west)
        case "object":
            want(east, east, given_up=[west])
        case "unlisted":
            want(east, given_up=[west])
        case "itself":
            want(east, west, given_up=[east])
    await east.crash()

    assert await is_kept(east)
    await east.call("DeleteTable")
    await until(lambda: east.table is None)


@pytest.mark.parametrize("is_dismissed", [False, True])
@in_regions
async def test_the_report_ends_with_a_new_replica_or_on_request(is_dismissed, west, east, south):
    await lose_amid_deletion(west, east)
    await east.steer("GIVE_UP", "west")
    await together(east)

    await (east.steer("DISMISS_LOSS") if is_dismissed else east.change("Create", "south"))
    await asyncio.sleep(5)
    assert await east.problems() == {}


@in_regions
async def test_a_replica_that_was_given_up_keeps_what_it_has_not_delivered(west, east):
    await lose_amid_deletion(west, east)
    await west.steer("GIVE_UP", "east")
    west.cut = set()

    assert await is_kept(east)


@in_regions
async def test_the_region_that_was_given_up_hears_that_the_other_has_stayed(west, east):
    await lose_amid_deletion(west, east)
    await east.steer("GIVE_UP", "west")
    west.cut = set()

    await together(west)
    assert await west.problems() == {"west": "GivenUp"}


@in_regions
async def test_the_deletion_goes_on_if_a_full_replica_stays(west, east, south):
    await lose_amid_deletion(west, east, south)
    await east.steer("GIVE_UP", "west")

    await together(south)
    assert (east.table, await south.held()) == (None, "ab")


@in_regions
async def test_it_hands_on_the_writes_that_a_lost_region_had_sent_only_to_it(west, east, south):
    await linked(west, east, south)
    south.cut, south.takes_items = {"west"}, False
    await east.call("DeleteTable")
    await asyncio.sleep(3)
    await south.put("b")
    await asyncio.sleep(1)
    south.cut = {"west", "east"}

    await west.steer("GIVE_UP", "south")
    await together(west)
    assert (east.table, await west.held()) == (None, "ab")


@in_regions
async def test_it_delivers_again_to_a_region_that_was_put_back(west, east, south):
    await linked(west, east, south)
    earlier, south.cut = west.copy(), {"west", "east"}
    await east.put("b")
    await east.call("DeleteTable")
    await asyncio.sleep(3)

    await west.crash(earlier)
    await asyncio.sleep(8)
    assert await west.held() == "ab"


@in_regions
async def test_two_replicas_that_are_being_deleted_do_not_count_on_each_other(west, east, south):
    await lose_amid_deletion(west, east, south)
    await south.call("DeleteTable")
    await east.steer("GIVE_UP", "west")

    assert await is_kept(east) and await is_kept(south)


@pytest.mark.parametrize("kind", ["Create", "Delete"])
@in_regions
async def test_it_delivers_its_writes_while_a_third_joins_or_leaves(kind, west, east, south):
    await linked(west, east, *([south] if kind == "Delete" else []))
    west.takes_items = south.takes_items = False
    await west.change(kind, "south")
    await east.put("b")
    await asyncio.sleep(2)
    assert "ResourceInUse" in await refusal(west.change("Delete", "east"))
    assert "ResourceInUse" in await refusal(south.call("DeleteTable"))
    await east.call("DeleteTable")

    west.takes_items = south.takes_items = True
    staying = [west, south] if kind == "Create" else [west]
    await together(*staying)
    assert {await each.held() for each in staying} == {"ab"}


@in_regions
async def test_a_table_that_is_deleted_in_all_regions_goes(west, east, south):
    await linked(west, east, south)
    for each in (west, east, south):
        each.skew = DAY
        await each.call("DeleteTable")

    await until(lambda: west.table is east.table is south.table is None)


@in_regions
async def test_a_leaving_source_that_is_given_up_amid_a_fill_is_the_only_full_copy(west, east):
    await linked(west)
    east.takes_items = False
    await west.change("Create", "east")
    await asyncio.sleep(1)
    want(west)
    await accept_loss(east, west)

    await together(west)
    assert await west.problems() == {"west": "OnlyFullCopy"}


@in_regions
async def test_a_closed_strong_replica_opens_when_the_one_that_remained_is_lost(west, east, south):
    await strongly_linked(west, east, south)
    await east.call("UpdateTable", DeletionProtectionEnabled=True)
    await west.steer("GIVE_UP", "south")
    await together(west)
    west.cut = {"east"}

    assert "--accept-loss" in await refusal(east.steer("GIVE_UP", "west"))
    await accept_loss(east, west)
    await together(east)
    assert (await east.held(), await east.problems()) == ("a", {"east": "Incomplete"})


async def unreachable(*_):
    raise RegionUnreachable("it is away")


async def invite_slow_witness(founder, replica, witness, *, has_joined):
    """The replica is ready. The witness is still being made, or has not heard its invitation."""

    async def before_invitation(sender, members):
        return await (unreachable if "tables" in members else witness.tables.receive)(
            sender, members
        )

    await founder.create()
    witness.node.life._delay_seconds = 1
    witness.answers = None if has_joined else before_invitation
    await make_strong(founder, replica, witness, witness=witness)
    await until(lambda: Agreement.of(founder.table).in_region(replica.name).state is State.FILLED)


async def begin_without(replica, founder, witness, *, knows_witness=True):
    """The replica is cut off before it hears that the table has begun and has the item `a`."""
    await invite_slow_witness(founder, replica, witness, has_joined=knows_witness)
    replica.cut, witness.answers = {founder.name, witness.name}, None
    await asyncio.sleep(8)
    await founder.put("a")


@in_regions
async def test_a_strong_replica_that_missed_the_beginning_gets_its_writes(west, east, south):
    await begin_without(east, west, south)
    west.cut = {"east", "south"}

    await east.steer("GIVE_UP", "west")
    await asyncio.sleep(2)
    east.cut = set()

    await together(east)
    assert (await east.held(), await east.problems()) == ("a", {})


@in_regions
async def test_it_asks_a_member_of_whose_joining_it_has_not_heard(west, east, south):
    await begin_without(east, west, south, knows_witness=False)
    west.cut = {"east", "south"}
    await east.steer("GIVE_UP", "west")

    east.cut, east.answers = set(), unreachable  # Its own link is the first to connect again.
    await asyncio.sleep(3)
    east.answers = None

    await together(east)
    assert await east.held() == "a"


@in_regions
async def test_it_stays_although_the_founder_s_region_has_come_back_empty(west, east, south):
    await begin_without(east, west, south)
    await west.crash(put_back=SlowDisk())

    east.cut = {"south"}
    await asyncio.sleep(3)
    assert (await east.problems())["west"] == "ReplicaMissing"
    east.cut = set()
    await asyncio.sleep(3)
    await east.steer("GIVE_UP", "west")

    await together(east)
    assert await east.held() == "a"


@in_regions
async def test_it_gets_the_writes_if_an_object_names_it_as_the_one_to_keep(west, east, south):
    await begin_without(east, west, south)

    want(east, west, east, south, Consistency="STRONG", Witness="south", kept=east)
    east.cut = set()

    await together(east)
    assert await east.held() == "a"


@pytest.mark.parametrize("has_joined", [False, True])
@in_regions
async def test_it_goes_once_the_third_says_that_nothing_has_begun(has_joined, west, east, south):
    await invite_slow_witness(west, east, south, has_joined=has_joined)
    await west.crash(put_back=SlowDisk())
    south.answers = None

    await until(lambda: east.table is south.table is None)


@in_regions
async def test_it_does_not_count_on_an_answer_from_before_the_third_joined(west, east, south):
    await invite_slow_witness(west, east, south, has_joined=False)
    east.cut, west.cut, south.answers = {"west"}, {"south"}, None
    want(east, west, east, south, Consistency="STRONG", Witness="south", kept=east)
    await asyncio.sleep(3)
    assert south.table is None
    east.cut, west.cut = {"west", "south"}, set()
    await asyncio.sleep(10)
    await west.put("a")
    west.cut = {"east", "south"}

    await east.steer("GIVE_UP", "west")
    await asyncio.sleep(3)
    east.cut = set()

    await together(east)
    assert await east.held() == "a"


@pytest.mark.parametrize("way", ["leaves", "is deleted"])
@in_regions
async def test_two_regions_that_go_at_once_hand_over_a_backlog(way, west, east):
    await linked(west, east)
    west.takes_items = False
    await east.put("b")
    want(west)
    want(east) if way == "leaves" else await east.call("DeleteTable")
    await asyncio.sleep(10)
    assert (await west.problems(), await east.problems()) == ({}, {"west": "Stalled"})

    west.takes_items = True

    await together(west)
    await (together(east) if way == "leaves" else until(lambda: east.table is None))
    assert await west.held() == "ab"


@in_regions
async def test_those_that_leave_hand_on_what_a_lost_region_had_sent_to_one(west, east, south):
    await linked(west, east, south)
    south.cut, south.takes_items = {"west"}, False
    for region in (west, east):
        want(region)
    await asyncio.sleep(5)
    await south.put("b")
    await asyncio.sleep(1)
    south.cut = {"west", "east"}
    east.running[0].cancel()  # It still answers, but begins no round.

    await west.steer("GIVE_UP", "south")
    await asyncio.sleep(5)
    await east.crash()

    await together(west)
    assert await west.held() == "ab"
