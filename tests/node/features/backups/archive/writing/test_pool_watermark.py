"""Idle tables reach as far in the store as busy ones, and cost it no segments."""

import asyncio

from stator_node.features.backups.archive.reading.reader import Reader
from support.archived_pool import ArchivedPool, in_virtual_time
from support.memory_store import at_once


async def latest(pool, name):
    """In seconds, by the store alone."""
    reader = Reader(pool.archive, by_watermarks=True)
    [timeline] = [each for each in (await reader.timelines())[0] if each.table.name == name]
    return ((await reader.window(timeline)).latest >> 16) / 1000


async def resting(*names):
    pool = await ArchivedPool().make("Busy", *names)
    await asyncio.sleep(20)
    return pool


@in_virtual_time
async def test_the_busy_tables_bundles_speak_for_idle_ones_and_nothing_is_written_at_rest():
    pool, written = await resting("Idle", "Still"), []

    async def note(verb, name):
        if verb in ("put", "create") and not name.startswith("claims/"):
            written.append(name)

    pool.archive.before = note
    await asyncio.sleep(600)
    assert written == []
    await pool.put("Busy", "second")
    changed = pool.now()
    await asyncio.sleep(60)

    assert min([await latest(pool, name) for name in pool.tables]) >= changed
    assert [name.partition("/")[0] for name in written] in (["bundles"] * n for n in (1, 2, 3))


@in_virtual_time
async def test_a_change_that_the_store_lacks_is_never_passed_nor_is_the_window_cut_back():
    pool = await resting("Stuck", "Idle")
    await asyncio.sleep(600)
    await pool.put("Busy", "second")
    await asyncio.sleep(8)
    reached, timeline = await latest(pool, "Stuck"), pool.tables["Stuck"].archive_line

    async def hold(verb, name):
        if verb == "create" and timeline in name:
            await asyncio.Event().wait()

    pool.archive.before = hold
    await pool.put("Stuck", "unarchived")
    await pool.restart()
    await asyncio.sleep(6)
    await pool.put("Busy", "third")
    changed = pool.now()
    await asyncio.sleep(20)

    assert await latest(pool, "Idle") >= changed
    assert await latest(pool, "Stuck") == reached > changed - 30
    pool.archive.before = at_once


@in_virtual_time
async def test_a_damaged_watermark_only_shortens_windows():
    pool = await resting("Idle")
    await pool.put("Busy", "second")
    changed = pool.now()
    await asyncio.sleep(8)
    await pool.process.archive_manager.compaction.compact()
    assert await latest(pool, "Idle") > changed
    pool.archive.objects[f"watermarks/{pool.owner}"] += b"!"

    assert changed - 30 < await latest(pool, "Idle") < changed
