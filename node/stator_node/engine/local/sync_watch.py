"""Has one process say when its disk hangs. `stator_core.engine.hanging_disk` has the rule.

It has no peers to compare its disk with, so only a sync that takes very long counts. A lone write
that is synced in place (`commit/sync_pace.py`) holds the interpreter, so nothing can tell of that.
"""

from __future__ import annotations

import asyncio

from stator_core.engine import hanging_disk
from stator_core.problems import Cause
from stator_node.engine.commit.sync_times import LOOK_SECONDS, SyncTimes
from stator_node.problems import Problems


async def run(times: SyncTimes, problems: Problems, folder: str) -> None:
    """Look until cancelled."""
    while True:
        await asyncio.sleep(LOOK_SECONDS)
        times.look()
        syncs = hanging_disk.Syncs(times.waited_seconds, times.slowest_seconds)
        if hanging_disk.is_hanging(syncs, was_hanging=Cause.DISK_HANGING in problems):
            detail = f"A sync of the disk of {folder} has taken {syncs.slowest:.0f} s."
            problems.set(Cause.DISK_HANGING, detail)
        else:
            problems.clear(Cause.DISK_HANGING)
