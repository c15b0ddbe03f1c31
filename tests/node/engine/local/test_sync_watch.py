"""One process says when its disk hangs."""

import asyncio

from stator_core.engine.hanging_disk import HOPELESS_SECONDS
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.local import sync_watch
from stator_node.pending import wait
from stator_node.problems import Problems
from support.scripted_links import LoopClock
from support.slow_disk import LoopSyncs, SlowDisk
from support.virtual_time import run


def test_a_sync_that_does_not_return_is_a_problem_until_syncs_are_quick_again():
    async def story():
        disk, problems, loop = SlowDisk(), Problems(), asyncio.get_running_loop()
        commit = GroupCommit(disk, loop, LoopClock(), sync=True, thread=LoopSyncs)
        looking = asyncio.create_task(sync_watch.run(commit.times, problems, "/data"))
        disk.hold()
        writes = [commit.answer_after(commit.stage(key, b"1", ()), b"") for key in (b"a", b"b")]
        await asyncio.sleep(HOPELESS_SECONDS - 1)
        assert not list(problems)
        await asyncio.sleep(2)
        assert [(each.cause.value, each.detail) for each in problems] == [
            ("DiskHanging", "A sync of the disk of /data has taken 30 s.")
        ]

        disk.release()
        await wait(writes[0])
        await asyncio.sleep(6)
        assert not list(problems)
        looking.cancel()

    run(story())
