"""Triggers on three nodes, through splits, lost zones and another supervisor, in virtual time."""

import asyncio
import contextlib

import pytest

from stator_core.features.triggers import objects
from stator_core.model.keys.key_format import HASH_SPACE
from support.triggers.triggering import AWAY, in_a_cluster, number_of, poisoned, split, trigger_on

pytestmark = pytest.mark.long
KEYS = [str(each) for each in range(8)]


async def write_all(music, number):
    for pk in KEYS:
        await music.put(number, pk=pk)


def by_item(music):
    found = {pk: [] for pk in KEYS}
    for record in music.function.taken:
        found[record["dynamodb"]["Keys"]["pk"]["S"]].append(number_of(record))
    return [*found.values()]


@in_a_cluster
async def test_partitions_that_are_split_off_wait_for_their_parents(music):
    music.function.handler = poisoned(1)
    await music.add()
    for number, at_hash in ((1, HASH_SPACE // 3), (2, 2 * HASH_SPACE // 3)):
        await write_all(music, number)
        await split(music, 1 if number == 1 else 101, at_hash, 100 + number)
    await write_all(music, 3)
    await asyncio.sleep(3)
    assert not music.function.taken and music.status.progress.problem == "The function has failed"
    assert music.status.progress.last_error == "ValueError: poison"

    music.function.handler = lambda _: None
    await music.until(lambda: by_item(music) == [[1, 2, 3]] * len(KEYS))
    await music.add(start=0)
    await music.until(lambda: by_item(music) == [[1, 2, 3, 1, 2, 3]] * len(KEYS))


@in_a_cluster
async def test_it_goes_on_after_a_lost_zone_and_without_a_supervisor(music):
    await music.add()
    await music.put(1)
    await music.has_taken(1)
    await asyncio.sleep(3)
    music.function.handler = lambda _: AWAY
    await music.put(2)
    await music.role.stop()
    await music.process.leader().kill()
    music.function.handler = lambda _: None
    await music.has_taken(1, 2)

    await music.restart()
    await music.until(lambda: music.status.counts["Delivered"] >= 1)
    await music.change(is_enabled=False)
    await music.put(3)
    await music.has_taken(1, 2)


@in_a_cluster
async def test_a_dead_letter_outlasts_the_zone_that_gave_it_up(music):
    music.function.handler = poisoned(1)
    await music.add(retries=1)
    await music.put(1)
    await music.until(lambda: music.status.counts["DeadLetters"])
    await music.process.leader().kill()
    await music.restart()

    (letter,), _ = await music.letters()
    assert letter.shown()["Calls"] == 2


@in_a_cluster
async def test_a_deleted_tables_last_records_arrive(music):
    music.function.handler = lambda _: AWAY
    await music.add()
    await music.put(1)
    await music.call("DeleteTable", TableName="Music")
    await music.until(lambda: music.process.catalog.deleted)
    music.function.handler = lambda _: None

    await music.has_taken(1)


async def split_amid_items(music, *, is_ended):
    await write_all(music, 1)
    music.function.handler = lambda _: AWAY
    await music.map(StartingPosition="EXISTING_ITEMS", BatchSize=1)
    if is_ended:
        off = {"StreamEnabled": False}
        await music.call("UpdateTable", TableName="Music", StreamSpecification=off)
        await music.until(lambda: music.table.status == "ACTIVE")
    with contextlib.suppress(TimeoutError):  # The split may be refused.
        await split(music, 1, HASH_SPACE // 2, 101)
    was_split = music.process.has_leader(101)

    music.function.handler = lambda _: None
    await music.until(lambda: not music.status.progress.sends_items)
    await asyncio.sleep(5)

    assert by_item(music) == [[1]] * len(KEYS)
    return was_split


@in_a_cluster
async def test_both_halves_of_a_split_send_their_existing_items(music):
    assert await split_amid_items(music, is_ended=False)


@in_a_cluster
async def test_a_split_waits_until_the_existing_items_of_an_ended_stream_are_sent(music):
    assert not await split_amid_items(music, is_ended=True)
    await split(music, 1, HASH_SPACE // 2, 101)


@in_a_cluster
async def test_an_objects_trigger_keeps_items_and_order_through_a_split_without_a_stream(music):
    await write_all(music, 1)
    await asyncio.sleep(1)
    music.function.handler = lambda _: AWAY
    now = music.process.clock.now()
    mapping = trigger_on(music.table, "uuid", now, has_items=True, batch_size=1)
    await music.service.save(objects.first(mapping, "f", ""))
    off = {"StreamEnabled": False}
    await music.call("UpdateTable", TableName="Music", StreamSpecification=off)
    await music.until(lambda: music.table.status == "ACTIVE")
    for pk in KEYS[1:]:
        await music.put(2, pk=pk)
    await split(music, 1, HASH_SPACE // 2, 101)
    for pk in KEYS[1:]:
        await music.put(3, pk=pk)

    music.function.handler = lambda _: None
    await asyncio.sleep(30)

    untouched, *changed = by_item(music)
    assert untouched == [1]
    assert all(numbers == sorted(numbers) and {*numbers} >= {2, 3} for numbers in changed)
