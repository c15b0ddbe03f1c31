"""Idle tables reach as far in the store as busy ones, and cost it no segments."""

import asyncio
from types import SimpleNamespace

from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.archive.writing.pool_watermark import PoolWatermark
from support.backups.archived_pool import ArchivedPool, in_virtual_time
from support.backups.memory_store import at_once
from support.backups.scripted_archive import ScriptedArchive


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
    reached, timeline = await latest(pool, "Stuck"), pool.tables["Stuck"].archive_timeline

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


@in_virtual_time
async def test_idle_timelines_take_turns_while_changed_and_locked_ones_are_asked_at_once():
    it, asked = ScriptedArchive(), []
    await asyncio.sleep(10)

    def work(name, *, is_fed=True, days=1, moved=0):
        times = {"asked_at": 0, "covered_at": 5, "moved_at": moved, "moved": moved}
        fed = {"has_recovery_by_name": lambda: bool(is_fed and days)}
        return SimpleNamespace(name=name, partitions=50, **fed, **times)

    async def store_idle_covers(timelines, above):
        asked.append((round(it.clock.monotonic()), "".join(sorted(timelines)), above))
        return ["a"] if len(asked) == 2 else []

    works = [*map(work, "abc"), work("m", moved=10), work("x", is_fed=False), work("y", days=0)]
    it.store_idle_covers = store_idle_covers
    watermark = PoolWatermark(it.shared, {each.name: each for each in works})
    running = asyncio.create_task(watermark.run())
    watermark.advance()
    await asyncio.sleep(20)
    assert asked == [(10, "abm", 10), (12, "acm", 10), (14, "ab", 10)]

    it.record.save_claims([], 60)  # Beside a copy, only their own segments count.
    watermark.advance()
    await asyncio.sleep(5)
    running.cancel()
    assert ([each.moved for each in works], len(asked)) == ([10, 10, 10, 10, 0, 0], 3)


@in_virtual_time
async def test_a_round_that_had_nothing_to_ask_does_not_delay_the_next():
    it, asked, works = ScriptedArchive(), [], {}
    it.store_idle_covers = lambda timelines, _: asked.extend(timelines) or asyncio.sleep(0, [])
    running = asyncio.create_task((watermark := PoolWatermark(it.shared, works)).run())
    watermark.advance()
    await asyncio.sleep(0.1)
    times = {"asked_at": 0, "covered_at": 0, "moved_at": 0, "moved": 0}
    works["a"] = SimpleNamespace(name="a", has_recovery_by_name=lambda: True, **times)
    watermark.advance()
    await asyncio.sleep(0.1)
    running.cancel()
    assert asked == ["a"]
