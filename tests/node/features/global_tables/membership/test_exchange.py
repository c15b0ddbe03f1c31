"""Peers that are wrong, newer or lost are reported, and harm nobody."""

import asyncio

import pytest

from stator_core.model.replicas.agreement import Agreement
from support.global_tables.virtual_regions import in_regions, linked, refusal, together, want
from support.monitoring.sdk_page import page
from support.storage.slow_disk import SlowDisk


def adding(region, facts):
    async def answer(*message):
        told = await region.tables.receive(*message)
        told["tables"]["Music"] |= {"facts": facts, "news": 1}
        return told | {"news": 1}

    return answer


@in_regions
async def test_rubbish_changes_nothing_and_news_is_handed_on(west, east):
    await linked(west, east)
    await asyncio.sleep(2)
    before, late = west.table, 2**60
    for facts in (7, {"a": 1}, {"member:x": [0, "", {}]}, {"read:": [late, "", "many"]}):
        east.answers = adding(east, facts)
        await asyncio.sleep(1.2)
        assert await west.problems() == {"east": "BadAnswer"}
    assert "cannot be read" in await refusal(west.tables.receive("east", {"tables": {"Music": 1}}))
    assert "in use" in await refusal(west.tables.receive("west", {}))
    assert west.table is before
    east.answers = adding(east, {"colour": [1, "", "red"]})
    await asyncio.sleep(2)
    assert (await west.problems(), Agreement.of(east.table).get("colour")) == ({}, "red")


@in_regions
async def test_skew_is_said_and_stops_nothing(west, east, caplog):
    east.skew = 0.4
    await linked(west, east)
    assert await west.problems() == {}
    east.skew = 3
    await east.put("b")
    await asyncio.sleep(3)
    assert (await west.problems(), await west.held()) == ({"east": "ClockSkew"}, "ab")
    assert caplog.text.count("Region east differs from this one by 3.0 s") == 1
    assert float(page(west.tables.families()).split()[-1]) == pytest.approx(3, abs=0.01)


@in_regions
async def test_a_region_that_returns_empty_is_given_up_and_added_again(west, east):
    await linked(west, east)
    await east.crash(put_back=SlowDisk())
    await asyncio.sleep(2)
    assert await west.problems() == {"east": "ReplicaMissing"}
    assert "give it up" in await refusal(west.change("Delete", "east"))
    await west.steer("GIVE_UP", "east")
    await west.change("Create", "east")
    await together(west, east)
    assert await east.held() == "a"


@in_regions
async def test_of_two_that_give_each_other_up_the_third_believes_one(west, east, south):
    await linked(west, east, south)
    east.cut = {"west", "south"}
    await east.steer("GIVE_UP", "west")
    await west.steer("GIVE_UP", "east")
    await together(west, south)
    east.cut = set()
    await together(east)
    await asyncio.sleep(2)
    await together(west, south)


@in_regions
async def test_a_refused_replica_is_reported_until_it_is_asked_for_again(west, east):
    async def refusing(sender, message):
        words = message.pop("tables", {})
        answer = await east.tables.receive(sender, message)
        return answer | {"tables": {name: {"end": "refused", "why": "No key"} for name in words}}

    await west.create()
    east.answers = refusing
    await west.change("Create", "east")
    await together(west)
    (shown,) = (await west.call("StatorDescribeReplication", TableName=None))["Tables"]
    assert shown["Trouble"] == {
        "Reason": "ReplicaRefused",
        "Message": "east has refused the new replica: No key",
    }

    east.answers = None
    await west.change("Create", "east")
    await together(west, east)
    assert await west.problems() == {}


@in_regions
async def test_the_others_report_a_region_that_has_gone_on_alone(west, east, south):
    await linked(west, east, south)
    west.cut = {"east", "south"}
    for name in west.cut:
        await west.steer("GIVE_UP", name)

    west.cut = {"south"}
    await together(east, south)

    assert await east.problems() == {"east": "RegionSeparated"}
    assert await south.problems() == {"south": "RegionSeparated"}, "it has only heard of it"
    assert "Trouble" not in want(east, east, south), "a GlobalTable without west is as desired"

    west.cut = set()
    await west.call("DeleteTable")
    await asyncio.sleep(1)
    await east.change("Create", "west")
    await together(west, east, south)
    assert await south.problems() == {}


@in_regions
async def test_that_report_lasts_until_it_is_dismissed(west, east, south):
    await linked(west, east, south)
    west.cut = {"east", "south"}
    for name in west.cut:
        await west.steer("GIVE_UP", name)
    west.cut = set()
    await together(east, south)

    await east.crash()
    await east.change("Delete", "south")
    await together(east)
    assert await east.problems() == {"east": "RegionSeparated"}
    assert "Trouble" not in want(east, east, west), "the Region has a reason of its own there"
    await east.crash()
    assert await east.problems() == {"east": "RegionSeparated"}

    await east.steer("DISMISS_LOSS")
    assert await east.problems() == {}
