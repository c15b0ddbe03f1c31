"""A source is lost during a fill: the loss is accepted and reported, and the full copy is kept."""

import asyncio

import pytest

from stator_core.features.global_tables.membership import turns
from stator_core.model.tables.deleted import table_undeleted
from stator_node.features.global_tables.links.calls import RegionUnreachable
from support.global_tables.virtual_regions import (
    DAY,
    in_regions,
    linked,
    merge,
    refusal,
    strongly_linked,
    together,
    until,
    want,
    wanting,
)


async def lose_during_fill(source, *replicas):
    """The replicas lack the source's item `a`. Two begin at once, as if two owners had let them."""
    await linked(source)
    for each in replicas:
        each.takes_items = False
    group = [{"RegionName": each.name} for each in (source, *replicas)]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(turns, "has_turn", lambda *_: True)
        await source.call("CreateGlobalTable", ReplicationGroup=group)
        await asyncio.sleep(1)
    for each in replicas:
        source.cut.add(each.name)
        each.takes_items = True


def give_up(asked, lost):
    members = {"Action": "GIVE_UP", "RegionName": lost.name, "AcceptLoss": True}
    return asked.call("StatorUpdateReplication", **members)


async def status_text(region):
    return str(await region.call("StatorDescribeReplication", TableName=None))


@pytest.mark.parametrize("count", [1, 2])
@in_regions
async def test_the_loss_is_accepted_and_named_until_the_source_is_merged(count, west, east, south):
    replicas = (east, south)[:count]
    await lose_during_fill(west, *replicas)
    assert "--accept-loss" in await refusal(east.steer("GIVE_UP", "west"))
    assert east.table.shown_status == "CREATING"

    await give_up(east, west)
    await together(*replicas)
    await east.put("b")
    await east.crash()
    for each in replicas:
        assert "Incomplete" in await status_text(each)

    west.cut = set()
    await together(west)
    await wanting(west, *replicas)
    assert (await west.problems())["west"] == "OnlyFullCopy"
    for each in (west, *replicas):
        text = await status_text(each)
        assert ("only full copy" in text, "delet" in text) == (True, False)

    await merge(east, west)
    await together(west, *replicas)
    for each in (west, *replicas):
        assert (await each.held(), await each.problems()) == ("ab", {})
        assert each.table.marks.keys() <= {"Parted", "LostCopy", "Returned"}


@in_regions
async def test_an_object_must_accept_the_loss_too(west, east):
    await lose_during_fill(west, east)
    assert want(east, east, given_up=[west])["State"] == "JOINING"
    assert (await east.problems())["east"] == "LossNotAccepted"

    table = want(east, east, given_up=[west], accepted=[west])
    assert (table["State"], table["Trouble"]["Reason"]) == ("PLAIN", "Incomplete")
    west.cut = set()
    await together(west)
    assert want(west, west, east)["Trouble"]["Reason"] == "OnlyFullCopy"
    await east.steer("DISMISS_LOSS")
    assert await east.problems() == {}


@in_regions
async def test_a_new_replica_inherits_the_loss_until_it_is_dismissed(west, east, south):
    await lose_during_fill(west, east)
    await give_up(east, west)
    await together(east)
    await east.change("Create", "south")
    await together(east, south)
    assert await south.problems() == {"south": "Incomplete"}

    await south.steer("DISMISS_LOSS")
    await asyncio.sleep(2)
    assert await east.problems() == await south.problems() == {}
    assert "not marked" in await refusal(east.steer("DISMISS_LOSS"))


@in_regions
async def test_nothing_is_lost_while_a_full_replica_remains(west, east, south):
    await linked(west, south)
    east.takes_items = False
    await west.change("Create", "east")
    await asyncio.sleep(1)
    west.cut = {"east", "south"}

    await east.steer("GIVE_UP", "west")
    assert "--accept-loss" in await refusal(east.steer("GIVE_UP", "south"))
    east.takes_items = True
    await together(east, south)
    assert (await east.held(), await east.problems()) == ("a", {})


@in_regions
async def test_a_round_of_a_replica_that_was_still_empty_fills_nobody(west, east, south):
    await lose_during_fill(west, east, south)
    await asyncio.sleep(3)
    south.takes_items, west.cut = False, {"south"}
    await until(lambda: east.table.shown_status == "ACTIVE")
    await east.steer("GIVE_UP", "west")
    await asyncio.sleep(3)
    assert south.table.shown_status == "CREATING"

    south.takes_items = True
    await together(east, south)
    assert (await south.held(), await south.problems()) == ("a", {})


@in_regions
async def test_nor_does_that_round_count_once_its_sender_is_full_and_silent(west, east, south):
    await lose_during_fill(west, east, south)
    await asyncio.sleep(3)
    south.takes_items, south.cut, west.cut = False, {"east"}, set()
    await until(lambda: east.table.shown_status == "ACTIVE")
    await asyncio.sleep(2)  # South hears that from west.
    south.cut = {"west", "east"}

    await south.steer("GIVE_UP", "west")
    await asyncio.sleep(3)

    assert south.table.shown_status == "CREATING"
    assert "--accept-loss" in await refusal(south.steer("GIVE_UP", "east"))


@in_regions
async def test_a_source_that_leaves_in_order_leaves_a_full_table(west, east):
    await lose_during_fill(west, east)
    want(west)
    west.cut = set()
    await together(west)
    await together(east)
    assert (await east.held(), await east.problems()) == ("a", {})


@in_regions
async def test_a_replica_that_is_given_up_during_its_fill_is_incomplete(west, east):
    await lose_during_fill(west, east)
    await west.steer("GIVE_UP", "east")
    west.cut = set()
    await together(east)
    assert (await west.problems(), await east.problems()) == ({}, {"east": "Incomplete"})

    await merge(west, east)
    await together(west, east)
    assert (await east.held(), await east.problems()) == ("a", {})


@in_regions
async def test_a_strong_table_that_goes_on_alone_is_incomplete(west, east, south):
    await strongly_linked(west, east, south)
    west.cut = {"east", "south"}
    for each in (east, south):
        await give_up(west, each)
    await together(west)
    assert await west.problems() == {"west": "Incomplete"}


async def give_up_before_the_source_hears(west, east):
    async def losing_the_answer(*message):
        answer = await east.tables.receive(*message)
        if east.table:
            west.cut.add("east")
            raise RegionUnreachable("the answer is lost")
        return answer

    await linked(west)
    east.answers = losing_the_answer
    await west.change("Create", "east")
    await until(lambda: east.table)
    await give_up(east, west)
    east.answers = None


@in_regions
async def test_a_source_that_never_heard_of_its_replica_learns_that_it_is_the_full_copy(west, east):
    await give_up_before_the_source_hears(west, east)

    west.cut = set()
    await together(west)

    assert await west.problems() == {"west": "OnlyFullCopy"}


@pytest.mark.parametrize("since", ["deleted", "undeleted", "forgotten"])
@in_regions
async def test_such_a_source_does_not_make_a_deleted_replica_again(west, east, since):
    await give_up_before_the_source_hears(west, east)
    await together(east)
    east.node.life.kept_seconds = lambda _: DAY if since == "undeleted" else 0
    await east.call("DeleteTable")
    await until(lambda: not east.table)
    if since == "undeleted":
        (kept,) = east.node.catalog.kept()
        east.node.life.save(table_undeleted(kept, "Other", "another id", east.now()))
    elif since == "forgotten":
        west.skew = east.skew = DAY + 60
        east.node.streams.keep()
        assert not east.node.catalog.deleted

    west.cut = set()
    await asyncio.sleep(3)

    assert (east.table, await west.problems()) == (None, {"east": "ReplicaMissing"})
    await west.steer("GIVE_UP", "east")
    await west.change("Create", "east")
    await together(west, east)
    assert await east.held() == "a"
