"""How far the store alone can restore tables."""

import asyncio

from stator_node.features.backups.archive.reading.newest import archived_until
from support.backups.archived_pool import ArchivedPool, in_virtual_time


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
