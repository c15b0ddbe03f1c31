"""A portion gives what is durable, and waits for the disk and the scheduler only when behind."""

import asyncio
import weakref

import pytest

from stator_core.clock import stamp_at
from stator_core.engine.partitions.feed_position import CURRENT_SECONDS
from stator_core.engine.scheduling import WorkClass
from stator_core.errors import InternalServerError
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.disk_reads.background import STEP_BYTES
from stator_node.engine.feeds.portions import TURN_ENTRIES, FeedReader, Limit
from stator_node.scheduler import running_scheduler
from support.engine.led_feed import LedFeed
from support.storage.slow_reads import SlowReads
from support.virtual_time import run


def with_a_feed(story):
    async def main():
        source = LedFeed()
        await story(source, FeedReader(source))

    def test():
        run(main())

    return test


async def count(portion):
    return len([each async for each in await portion])


def cold(source):
    disk = SlowReads(asyncio.get_running_loop())
    disk.disk_reads.serve(source.store)
    return disk


def steps_in_slices():
    steps, scheduler = [], running_scheduler()

    async def give_way(work_class, count):
        steps.extend([work_class] * count)

    scheduler.give_way = give_way
    return steps


@with_a_feed
async def test_it_ends_at_its_limit_and_says_how_far_it_has_come(source, reader):
    source.write(1, 2, 3, value=b"x" * 84)
    for limit, until, reached in (
        (Limit(2), 9, (2, False)),
        (Limit(3), 9, (3, True)),
        (Limit(size=1), 9, (1, False)),
        (Limit(size=200), 9, (2, False)),
        (Limit(), 2, (2, True)),
    ):
        changes = await reader.changes(0, limit, stamp_at(1000 * until))
        taken = [each async for each in changes]
        assert (len(taken), changes.is_all) == reached
        assert changes.until == stamp_at(1000 * len(taken))


@with_a_feed
async def test_taking_all_gives_what_iterating_does_and_a_backlog_waits_too(source, reader):
    source.write(*range(1, 101), value=b"x" * 84)
    limits = [Limit(each) for each in (1, 16, 17, 18, 99, 100)]
    for limit in (*limits, Limit(size=1), Limit(size=5_000), Limit()):
        iterated, at_once = await reader.changes(0, limit), await reader.changes(0, limit)
        entries = [each async for each in iterated]
        assert await at_once.take_all(lambda _, value: len(value)) == (entries, 84 * len(entries))
        assert (at_once.until, at_once.is_all) == (iterated.until, iterated.is_all)

    steps = steps_in_slices()
    await (await reader.changes(0, Limit())).take_all(lambda *_: 0)
    assert len(steps) == 85


@with_a_feed
async def test_an_entry_at_which_the_caller_breaks_off_is_not_taken(source, reader):
    source.write(1, 2)
    source.put(1, 2)
    changes, items = await reader.changes(0, Limit()), await reader.items(source.key(0), Limit())
    for entries in 2 * [aiter(changes), aiter(items)]:
        await anext(entries)

    assert (changes.until, changes.is_all) == (stamp_at(1000), False)
    assert items.following == source.key(1) + b"\x00"


@with_a_feed
async def test_it_keeps_no_cursor_while_its_batch_is_delivered(source, reader):
    source.write(1, 2, 3)
    cursors, open_cursor = weakref.WeakSet(), source.store.cursor
    source.store.cursor = lambda *asked: cursors.add(made := open_cursor(*asked)) or made
    full, broken_off = await reader.changes(0, Limit(1)), await reader.changes(0, Limit())
    assert len(cursors) == 2

    assert len([each async for each in full]) == 1
    async for _ in broken_off:
        break

    assert not cursors


@with_a_feed
async def test_it_gives_nothing_before_the_sync_and_nothing_if_that_fails(source, reader):
    source.write(1)
    synced = source.begin_sync()
    reading = asyncio.create_task(count(reader.changes(0, Limit())))
    await asyncio.sleep(1)
    assert not reading.done()

    synced.fail(InternalServerError("the disk is full"))

    with pytest.raises(InternalServerError):
        await reading


@with_a_feed
async def test_a_backlog_and_items_are_read_in_slices_and_new_changes_are_not(source, reader):
    steps = steps_in_slices()
    source.write(*range(1, 101))
    assert await count(reader.changes(0, Limit())) == 100
    assert steps == [WorkClass.FEEDS] * (99 - int(CURRENT_SECONDS))

    steps.clear()
    source.write(*(101 + each / 100 for each in range(100)))
    source.put(*range(5))
    assert await count(reader.changes(stamp_at(100_000), Limit())) == 100
    assert await count(reader.items(source.key(0), Limit(), is_urgent=True)) == 5
    assert steps == []
    assert await count(reader.items(source.key(0), Limit())) == len(steps) == 5


@with_a_feed
async def test_small_portions_one_after_the_other_let_the_loop_turn(source, reader):
    source.write(1)
    turned = []
    asyncio.get_running_loop().call_soon(turned.append, True)
    for _ in range(TURN_ENTRIES):
        await count(reader.changes(0, Limit()))
    assert not turned

    await count(reader.changes(0, Limit()))

    assert turned


@with_a_feed
async def test_old_changes_are_loaded_first_step_by_step_and_new_ones_are_not(source, reader):
    disk = cold(source)
    source.write(1, 2, 3, value=bytes(STEP_BYTES))
    changes = await reader.changes(0, Limit())
    assert len(disk.loaded) == 1
    assert len([each async for each in changes]) == len(disk.loaded) == 3

    source.write(4)
    assert (await count(reader.changes(changes.until, Limit())), disk.begun) == (1, 3)
    await asyncio.sleep(CURRENT_SECONDS)
    assert (await count(reader.changes(changes.until, Limit())), disk.begun) == (1, 4)


@with_a_feed
async def test_a_split_or_an_election_during_a_load_is_seen(source, reader):
    cold(source)
    source.put(1, 9)
    loop = asyncio.get_running_loop()

    loop.call_soon(setattr, source, "end", 5)
    assert await count(reader.items(source.key(0), Limit())) == 1

    loop.call_soon(setattr, source, "leads", False)
    with pytest.raises(NotLeading):
        await reader.changes(0, Limit())
