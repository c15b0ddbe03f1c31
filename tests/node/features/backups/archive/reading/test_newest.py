"""How far the store alone can restore tables."""

import asyncio

import pytest

from stator_core.clock import stamp_at
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import Moment, RetainedPoint, Timeline
from stator_node.features.backups.archive.reading.newest import archived_until
from support.backups.archived_pool import ArchivedPool
from support.backups.memory_store import MemoryBucket
from support.backups.scripted_archive import LINE, cover, store_base, store_segment
from support.engine.scripted_links import music
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_a_window_or_a_backup_counts_also_for_an_outdated_description():
    pool = await ArchivedPool().make("Music", "Films", "Books", recovery=False)
    outdated = dict(pool.tables)
    await pool.set_recovery(True)
    await pool.make("Unasked")
    backed_up = pool.now()
    await pool.call("CreateBackup", TableName="Films", BackupName="winter")
    await asyncio.sleep(100)
    written = pool.now()
    await pool.put("Music", "last")
    await pool.lose()

    found = await archived_until(pool.archive, outdated.values())

    assert found.keys() == {outdated[name].table_id for name in ("Music", "Films")}
    assert written <= found[outdated["Music"].table_id] <= pool.now()
    assert abs(found[outdated["Films"].table_id] - backed_up) < 1


@pytest.mark.parametrize("window, seconds", [("whole", 9), ("closed", 3), ("damaged", 3)])
@in_virtual_time
async def test_without_a_window_the_newest_backup_counts_and_no_point_of_a_job(window, seconds):
    archive, table = MemoryBucket(), music()
    timeline = Timeline(LINE, table, 1, 0 if window == "closed" else 1)
    await archive.put(objects.TIMELINES + LINE, objects.encode_timeline(timeline))
    store_base(archive, 1, 2)
    segment = store_segment(archive, cover(0, stamp_at(9_000)))
    if window == "damaged":
        archive.objects[segment] += b"!"
    for name, line, at, note in (
        ("a", LINE, 3_000, {"backup": {}}),
        ("b", LINE, 2_000, {"backup": {}}),
        ("job", LINE, 4_000, {}),
        ("unasked", "owner/other", 5_000, {"backup": {}}),
    ):
        point = RetainedPoint(name, Moment(line, stamp_at(at)), 1, table, note)
        await archive.put(objects.retained_point_name(point), objects.encode_retained_point(point))

    assert await archived_until(archive, [table]) == {table.table_id: seconds}
