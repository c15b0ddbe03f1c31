"""One process whose clock was wrong: a restore is right or refused."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import InvalidRestoreTimeException
from stator_core.features.backups.archive import unsure_times
from stator_core.features.backups.requests import recovery
from stator_node.features.backups.jobs.restore.sources import Sources
from support.backups.archived_node import music, restart
from support.one_node import Node
from support.virtual_time import run

HOUR = 3_600


async def write(it, value):
    """Returns a time by the clock at which the table held this value."""
    await asyncio.sleep(3)
    await it.put("abc", value)
    return it.process.clock.now()


async def restored(it, seconds, process=None):
    """The values, or None if the restore is refused."""
    sources = Sources((process or it.process).backups._context)
    try:
        source = await sources.table_anywhere("Music", None, seconds)
    except InvalidRestoreTimeException as error:
        assert "A clock was wrong" in error.message  # noqa: PT017  # It may also succeed.
        return None
    assert source.seconds <= it.process.clock.now()
    if process is None:
        it.archive_manager.retain(f"{source.moment}", it.table, source.moment, {})
        await it.archive_manager.until_whole(f"{source.moment}")
    return set((await it.restored(source.moment)).values())


async def ahead_for_a_while(it, seconds):
    """Returns a time before the fault, and one after it."""
    before = await write(it, "before")
    await write(it, "just before")
    await asyncio.sleep(3)
    it.process.clock.ahead = seconds
    await write(it, "ahead")
    it.process.clock.ahead = 0
    after = await write(it, "after")
    await write(it, "last")
    await asyncio.sleep(3)
    return before, after


def test_times_among_misdated_writes_stay_refused_and_all_others_are_right():
    async def story():
        it = await music()
        before, after = await ahead_for_a_while(it, 40)
        assert recovery.times_of(it.window)[1] <= it.process.clock.now()
        assert await restored(it, before) == {"before"}
        assert await restored(it, after) is None
        assert await restored(it, None) == {"last"}

        await asyncio.sleep(40)
        await restart(it)
        caught_up = await write(it, "caught up")
        await write(it, "later")
        await asyncio.sleep(3)
        assert await restored(it, after) is None
        assert await restored(it, caught_up) == {"caught up"}
        assert await restored(it, after, Node(object_store=it.process.object_store)) is None

    run(story())


def test_writes_while_the_clock_was_behind_are_in_no_earlier_restore():
    async def story():
        it = await music()
        before = await write(it, "before") + 2
        await asyncio.sleep(3)
        it.process.clock.ahead = -HOUR
        await write(it, "behind")
        it.process.clock.ahead = 0
        right = await write(it, "right")
        await write(it, "last")
        await asyncio.sleep(3)
        assert await restored(it, before) is None
        assert await restored(it, right) == {"right"}

    run(story())


def test_a_small_step_back_beside_a_write_leaves_the_idle_time_before_it_restorable():
    async def story():
        it = await music()
        idle = await write(it, "before") + 5
        await asyncio.sleep(15)
        it.process.executor.write_view().stamp()  # as a write to another table does
        it.process.clock.ahead = -4
        await it.put("abc", "misdated")
        misdated = it.process.clock.now()
        await asyncio.sleep(5)
        after = await write(it, "after")
        await write(it, "last")
        await asyncio.sleep(3)
        assert await restored(it, idle) == {"before"}
        assert await restored(it, misdated) is None
        assert await restored(it, after) == {"after"}

    run(story())


@pytest.mark.parametrize("reader", ["its own process", "another process"])
def test_an_archive_with_unmarked_stamps_from_the_future(monkeypatch, reader):
    async def story():
        with monkeypatch.context() as unwatched:
            unwatched.setattr(unsure_times.ClockWatch, "look", lambda *_: ())
            it = await music()
            before, after = await ahead_for_a_while(it, HOUR)
            if reader == "another process":
                await it.process.crash()
        other = None
        if reader == "another process":
            other = Node(object_store=it.process.object_store, clock=it.process.clock)
        else:
            await restart(it)
            await asyncio.sleep(3)
        assert await restored(it, after, other) is None
        assert await restored(it, before, other) == {"before"}
        assert await restored(it, None, other) == {"last"}

    run(story())
