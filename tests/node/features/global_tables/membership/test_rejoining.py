"""A Region that has gone back in time learns from its peers what it has missed, or says so."""

import asyncio
from dataclasses import replace

import pytest

from stator_core.engine.quorum_recovery.rewind import Rewind
from support.global_tables.virtual_regions import (
    DAY,
    in_regions,
    linked,
    make_strong,
    merge,
    refusal,
    strongly_linked,
    together,
    until,
)


async def add(source, region):
    await source.change("Create", region.name)
    await together(source, region)


async def remove(source, region):
    await source.change("Delete", region.name)
    await together(source)


@pytest.mark.parametrize("known_steps", [0, 1, 2])
@in_regions
async def test_a_table_that_missed_the_addition_of_a_replica_rejoins(known_steps, west, east):
    await linked(west)
    copies = []
    for step in (add, remove, add):
        copies.append(west.copy())
        await step(west, east)
    await east.put("b")
    await east.delete("a")
    await asyncio.sleep(1)

    await west.crash(put_back=copies[known_steps])
    await west.put("c")
    await asyncio.sleep(6)

    await together(west, east)
    assert await west.held() == await east.held() == "bc"
    assert (await west.problems(), await east.problems()) == ({"west": "Rejoined"}, {})


@in_regions
async def test_it_takes_the_stream_and_the_time_to_live_that_it_missed(west, east):
    await linked(west)
    ttl = {"Enabled": True, "AttributeName": "ends"}
    await west.call("UpdateTimeToLive", TimeToLiveSpecification=ttl)
    old, stream = west.copy(), {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
    await west.call("UpdateTimeToLive", TimeToLiveSpecification=ttl | {"Enabled": False})
    await west.call("UpdateTable", StreamSpecification=stream)
    await together(west)
    await add(west, east)

    await west.crash(put_back=old)

    await until(lambda: (west.table.stream_view, west.table.expires_by) == ("KEYS_ONLY", None))


@in_regions
async def test_a_replica_that_is_being_deleted_first_gives_back_what_was_lost(west, east, south):
    await linked(west)
    old = west.copy()
    await add(west, east)
    await west.change("Create", "south")
    await together(west, east, south)
    south.cut = {"west", "east"}
    await east.put("b")
    await east.call("DeleteTable")
    await asyncio.sleep(2)

    await west.crash(put_back=old)
    await east.steer("GIVE_UP", "south")

    await until(lambda: east.table is None)
    assert await west.held() == "ab"


@in_regions
async def test_a_table_that_is_older_than_the_tombstones_stays_out(west, east):
    await linked(west)
    old = west.copy()
    await add(west, east)
    await east.delete("a")
    west.skew = east.skew = 40 * DAY
    await asyncio.sleep(5)

    await west.crash(put_back=old)

    await together(east)
    assert (await east.held(), await west.problems()) == ("", {"west": "TooOld"})


@pytest.mark.parametrize("has_witness", [False, True])
@in_regions
async def test_a_table_that_missed_becoming_strong_refuses_requests(has_witness, west, east, south):
    await west.create()
    old = west.copy()
    await make_strong(west, east, south, witness=south if has_witness else None)
    await asyncio.sleep(6)
    await east.put("a")

    await west.crash(put_back=old)
    await asyncio.sleep(6)

    for request in (west.put("b"), west.held()):
        assert "has left this strongly consistent table" in await refusal(request)
    assert (await west.problems())["west"] == "LogLost"
    await east.put("c")
    assert await east.held() == "ac"


@in_regions
async def test_a_table_that_only_has_a_replica_s_name_says_so(west, east):
    empty = east.copy()
    await linked(west, east)
    await east.crash(put_back=empty)
    await east.create()
    await asyncio.sleep(4)
    assert await west.problems() == {"east": "ReplicaMissing"}
    assert await east.problems() == {"east": "NotReplicated"}

    await west.steer("GIVE_UP", "east")
    await asyncio.sleep(11)
    assert await east.problems() == {}


@in_regions
async def test_a_peer_that_has_forgotten_and_does_not_rejoin_is_reported(west, east):
    async def as_a_plain_table(*message):
        answer = await west.tables.receive(*message)
        return answer | {"tables": {"Music": {"end": "parted", "why": None}}}

    await linked(west, east)
    west.answers = as_a_plain_table

    await together(east)
    await east.crash()
    assert await east.problems() == {"east": "RegionSeparated"}


def recover(region, *, is_unconfirmed=False):
    names = frozenset(["Music"])
    rewind = Rewind(1, True, names, unconfirmed=names if is_unconfirmed else frozenset())
    if is_unconfirmed:
        off = replace(region.table.time_to_live, status="DISABLED")
        region.node.life.save(region.table.changed(time_to_live=off))
    region.tables.reconcile(rewind)
    return rewind.notes


@pytest.mark.parametrize("attribute", ["ends", None])
@in_regions
async def test_a_recovered_replica_takes_its_time_to_live_only_from_a_peer(attribute, west, east):
    await linked(west, east)
    ttl = {"Enabled": True, "AttributeName": "ends"}
    await west.call("UpdateTimeToLive", TimeToLiveSpecification=ttl)
    await asyncio.sleep(2)
    west.cut = {"east"}
    if not attribute:
        await east.call("UpdateTimeToLive", TimeToLiveSpecification=ttl | {"Enabled": False})

    recover(west, is_unconfirmed=True)
    await asyncio.sleep(3)
    assert west.table.expires_by is None

    west.cut = set()
    await asyncio.sleep(3)
    assert west.table.expires_by == east.table.expires_by == attribute


@in_regions
async def test_a_recovered_witness_votes_no_more(west, east, south):
    await strongly_linked(west, east, south, witness=south)

    assert "has left" in recover(south)["Music"]

    await asyncio.sleep(5)
    await west.put("b")
    assert (await south.problems())["south"] == "LogLost"


@in_regions
async def test_a_table_finishes_joining_although_its_source_was_recovered(west, east):
    await linked(west)
    await east.create()
    await east.put("b")
    east.takes_items = False
    await merge(west, east)
    await asyncio.sleep(3)

    recover(west)
    await asyncio.sleep(3)
    east.takes_items = True

    await together(west, east)
    assert await west.held() == await east.held() == "ab"
