"""A Region that was put back to before its table joined stays out, and both sides say so."""

import asyncio

import pytest

from support.global_tables.virtual_regions import (
    in_regions,
    linked,
    make_strong,
    merge,
    together,
    until,
)


async def add(source, region):
    await source.change("Create", region.name)
    await together(source, region)


async def remove(source, region):
    await source.change("Delete", region.name)
    await together(source)


@pytest.mark.parametrize(
    "known_steps, own_problems",
    [
        (0, {"west": "NotReplicated"}),
        (1, {"east": "ReplicaMissing"}),
        (2, {"west": "NotReplicated"}),
    ],
)
@in_regions
async def test_a_table_that_missed_the_addition_of_a_replica(known_steps, own_problems, west, east):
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
    await asyncio.sleep(30)

    assert (await west.held(), await east.held()) == ("ac", "b")
    assert await west.problems() == own_problems
    assert await east.problems() == {"west": "ReplicaMissing"}


@in_regions
async def test_a_person_can_merge_such_a_table(west, east):
    await linked(west)
    old = west.copy()
    await add(west, east)
    await east.put("b")
    await west.crash(put_back=old)
    await west.put("c")

    await east.steer("GIVE_UP", "west")
    await until(lambda: east.table.status == "ACTIVE")
    await merge(east, west)

    await together(west, east)
    assert await west.held() == await east.held() == "abc"


@pytest.mark.parametrize("has_witness", [False, True])
@in_regions
async def test_a_table_that_missed_becoming_strong(has_witness, west, east, south):
    await west.create()
    old = west.copy()
    await make_strong(west, east, south, witness=south if has_witness else None)
    await asyncio.sleep(6)
    await east.put("a")

    await west.crash(put_back=old)
    await asyncio.sleep(6)

    assert await west.problems() == {"west": "NotReplicated"}
    assert await east.problems() == {"west": "ReplicaMissing"}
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
async def test_a_peer_that_has_parted_without_a_reason_is_reported(west, east):
    async def as_a_plain_table(*message):
        answer = await west.tables.receive(*message)
        return answer | {"tables": {"Music": {"end": "parted", "why": None}}}

    await linked(west, east)
    west.answers = as_a_plain_table

    await together(east)
    await east.crash()
    assert await east.problems() == {"east": "RegionSeparated"}
