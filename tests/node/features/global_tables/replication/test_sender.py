"""Two processes whose descriptors name each other, and nobody who steers: items flow by that."""

import asyncio

import pytest

from stator_core.features.global_tables.batches import WRITES_MAX
from support.global_tables.replicating import between_two, cut, settled
from support.global_tables.virtual_regions import in_regions, linked
from support.monitoring.sdk_page import page
from support.one_node import item


@between_two
async def test_each_change_is_in_both_streams_once_and_is_not_sent_back(west, east):
    for value in ("one", "one", "two", None, None, "three"):
        await west.write("a", value)

    assert await settled(west, east) == {"a": "three"}
    for side in (west, east):
        records = await side.records()
        assert [each["eventName"] for each in records] == ["INSERT", "MODIFY", "REMOVE", "INSERT"]
        assert not any("NewImage" in each["dynamodb"] for each in records)
        assert (side.tombstones(), await side.plane.conflicts(side.table)) == (0, [])
    assert east.sent == 0


@between_two
async def test_a_backlog_is_reported_and_outlives_a_crash_and_the_streams_day(west, east):
    cut(west)
    for number in range(600):
        await west.write(str(number), "v")
    await west.crash()
    west.skew = 2 * 86_400
    west.node.streams.keep()
    await asyncio.sleep(4)

    state = await west.state()
    assert (state.pending, state.trouble) == (600, "it is away") and state.lag_seconds > west.skew
    figure = 'stator_replication_pending{receiving_region="east",table="Music"} 600'
    assert figure in page(west.plane.families())
    assert len(await settled(west, east)) == 600


@between_two
async def test_a_round_makes_good_a_dropped_backlog_with_its_deletions(west, east):
    await west.write("gone", "v")
    await settled(west, east)
    cut(west)
    await west.write("gone", None)
    for number in range(600):
        await west.write(str(number), "v")
    west.link(since=1)
    east.link(round=1)
    await asyncio.sleep(2)
    assert (await west.state())[1:4] == (False, 0, 0)

    assert (await settled(west, east)).keys() == set(map(str, range(600)))


@between_two
async def test_nothing_is_sent_before_its_sync(west, east):
    west.node.store.hold()
    for name in "ab":
        west.node.send("PutItem", {"TableName": "Music", "Item": item(name, v="v")})
    await asyncio.sleep(1)
    assert (len(west.held()), east.held()) == (2, {})
    west.node.store.release()
    assert len(await settled(west, east)) == 2


@between_two
async def test_a_pause_on_one_side_holds_both_ways(west, east):
    west.link(is_paused=True)
    await west.write("a", "v")
    await east.write("b", "v")
    await asyncio.sleep(2)
    assert len(west.held()) == len(east.held()) == (await west.state()).pending == 1
    west.link()
    assert len(await settled(west, east)) == 2


@between_two
async def test_rubbish_for_an_answer_confirms_nothing(west, east):
    west.fault = b"{}"
    await west.write("a", "v")
    await asyncio.sleep(1)
    assert (await west.state()).trouble == "Its answer cannot be read"
    assert await settled(west, east) == {"a": "v"}


@pytest.mark.long
@in_regions
async def test_a_pause_counts_the_changes_behind_those_of_a_third_region(west, east, south):
    await linked(west, east, south)
    for _ in range(2):
        await west.steer("PAUSE", "east")
        for number in range(WRITES_MAX):
            await south.put(str(number))
        await asyncio.sleep(2)
        await west.put("b")
        await asyncio.sleep(3)

        (table,) = (await west.call("StatorDescribeReplication"))["Tables"]
        (paused,) = (each for each in table["Regions"] if each["Paused"])
        assert paused["Pending"] == 1 and paused["LagSeconds"] > 1
        await west.steer("RESUME", "east")
        await asyncio.sleep(3)
