"""Which changes and existing items are read for a function. In virtual time."""

import asyncio

import pytest

from stator_node.engine.feeds import consumer
from support.one_node import key
from support.triggers.triggering import (
    DAY,
    STREAM,
    feed_of,
    in_one_process,
    number_of,
)


@in_one_process
async def test_a_write_whose_sync_is_under_way_is_not_sent(music):
    await music.add()
    music.process.store.hold()
    puts = [asyncio.create_task(music.put(1, pk=pk)) for pk in "ab"]
    await asyncio.sleep(1)
    assert feed_of(music) and not music.function.events

    music.process.store.release()
    await asyncio.gather(*puts)
    await music.has_taken(1, 1)


@in_one_process
async def test_items_that_exist_are_sent_and_none_goes_back_to_an_older_state(music):
    for pk in range(20):
        await music.put(0, pk=str(pk))
    await music.call("DeleteItem", TableName="Music", Key=key("19"))
    music.function.handler = lambda _: asyncio.sleep(0.1)
    adding = asyncio.create_task(music.add(has_items=True, batch_size=2))
    await asyncio.sleep(0.1)
    for pk in range(10):
        await music.put(1, 2, pk=str(pk))
        await music.put(0, pk=str(10 + pk % 9))  # It changes nothing but the item's stamp.
        await asyncio.sleep(0.05)
    await adding
    await asyncio.sleep(10)

    seen = {}
    for record in music.function.taken:
        seen.setdefault(int(record["dynamodb"]["Keys"]["pk"]["S"]), []).append(number_of(record))
    assert all(its == sorted(its) for its in seen.values())
    assert {pk: its[-1] for pk, its in seen.items()} == {pk: 2 * (pk < 10) for pk in range(19)}
    assert not music.status.progress.sends_items


@in_one_process
async def test_a_later_stream_of_the_table_is_not_its_stream(music):
    await music.add()
    await music.put(1)
    for wish in ({"StreamEnabled": False}, STREAM):
        await music.call("UpdateTable", TableName="Music", StreamSpecification=wish)
        await music.process.rest()
    await music.put(2)

    await music.has_taken(1)
    music.process.clock.ahead += DAY + 3700
    await music.until(lambda: not music.table.triggers)


@in_one_process
async def test_items_are_read_only_when_the_writes_before_the_trigger_are_applied(music):
    """Such a write may have no record."""
    await music.put(0)
    settled = asyncio.Event()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(consumer, "settle", lambda _: settled.wait())
        await music.add(has_items=True)
        await asyncio.sleep(1)
        assert music.function.taken == []
        settled.set()
        await music.until(lambda: music.function.taken)
