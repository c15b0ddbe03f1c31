"""A job that waits for the archive says why, and only for as long as it waits."""

import asyncio

import pytest

from stator_node.features.backups.jobs.jobs import FOR_ARCHIVE, Job
from support.backups.archived_node import music
from support.virtual_time import run


@pytest.mark.parametrize("earlier", [None, "the disk is full"])
def test_the_archives_trouble_is_shown_unless_the_job_has_its_own(earlier):
    async def story():
        it, job = await music(), Job("export", "one", {}, 0.0, waits_for=earlier)
        it.store_is_away()
        await it.put("d", "later")
        await it.archive_manager.retain_now("point", it.table, {})
        waiting = asyncio.create_task(it.process.backups._context.until_whole(job, "point"))
        await asyncio.sleep(20)
        assert job.waits_for == (earlier or f"{FOR_ARCHIVE}: the store does not answer")

        it.store_is_away(False)
        point = await asyncio.wait_for(waiting, 60)
        assert (await it.restored(point.moment), job.waits_for) == (it.items, earlier)

    run(story())
