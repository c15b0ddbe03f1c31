"""Sets and clears the problem DiskHanging. `stator_core.engine.hanging_disk` has the rule.

Without peers to compare the disk with, only a very long sync counts. In one process, a lone write
that is synced on the event loop (`sync_pace.py`) blocks this check too, and cannot be reported.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from stator_core.engine import hanging_disk
from stator_core.problems import Cause
from stator_node.engine.commit.sync_times import LOOK_SECONDS, SyncTimes
from stator_node.problems import Problems


async def run(
    times: SyncTimes,
    problems: Problems,
    owner: str,
    ask_peers: Callable[[], tuple[tuple[float, ...], int]] = lambda: ((), 0),
    probe: Callable[[], None] = lambda: None,
) -> None:
    """Watch the syncs of `owner`'s disk until cancelled.

    `ask_peers` returns the peers' part of `hanging_disk.Syncs`, and `probe` begins a sync.
    """
    while True:
        await asyncio.sleep(LOOK_SECONDS)
        times.look()
        was_hanging = Cause.DISK_HANGING in problems
        if not was_hanging and times.waited_seconds < hanging_disk.LATE_SECONDS:
            continue
        syncs = hanging_disk.Syncs(times.waited_seconds, times.slowest_seconds, *ask_peers())
        if hanging_disk.is_hanging(syncs, was_hanging=was_hanging):
            detail = f"A sync of the disk of {owner} has taken {syncs.slowest:.0f} s."
            problems.set(Cause.DISK_HANGING, detail)
            if not times.is_syncing:
                probe()  # Only syncs can show that the disk is well again.
        else:
            problems.clear(Cause.DISK_HANGING)
