"""Sets and clears DiskHanging and DiskSlow. `stator_core.engine.hanging_disk` has the rules.

Without peers to compare the disk with, only a very long sync counts. In one process, a lone write
that is synced on the event loop (`sync_pace.py`) blocks this check too, and cannot be reported.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence

from stator_core.engine import hanging_disk
from stator_core.problems import Cause
from stator_node import periodic
from stator_node.engine.commit.sync_times import LOOK_SECONDS, SyncTimes
from stator_node.problems import Problems

COMPARE_SECONDS = 1.0
# Each comparison adds a point if it contradicts the present verdict, and otherwise takes one away.
POINTS_TO_CHANGE = 5
ALL_SLOW_SECONDS = 5.0  # between comparisons while the peers are as slow: each costs them a sync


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

    def look() -> None:
        times.look()
        was_hanging = Cause.DISK_HANGING in problems
        if not was_hanging and times.waited_seconds < hanging_disk.LATE_SECONDS:
            return
        syncs = hanging_disk.Syncs(times.waited_seconds, times.slowest_seconds, *ask_peers())
        if hanging_disk.is_hanging(syncs, was_hanging=was_hanging):
            detail = f"A sync of the disk of {owner} has taken {syncs.slowest:.0f} s."
            problems.set(Cause.DISK_HANGING, detail)
            if not times.is_syncing:
                probe()  # Only syncs can show that the disk is well again.
        else:
            problems.clear(Cause.DISK_HANGING)

    await periodic.every(LOOK_SECONDS, look)


async def compare_speed(
    times: SyncTimes,
    problems: Problems,
    owner: str,
    time_peers: Callable[[], Awaitable[Sequence[float]]],
    probe: Callable[[], None],
) -> None:
    """Report DiskSlow while `owner`'s syncs keep taking much longer than its peers'.

    A node whose syncs are quick sends nothing and syncs nothing for this.
    """
    points, pause = 0, COMPARE_SECONDS
    while True:
        was_slow = Cause.DISK_SLOW in problems
        if (was_slow or points) and not times.is_syncing:
            probe()  # An idle node would have nothing to measure.
        await periodic.tick(pause)
        mean, pause = times.take_mean_seconds(), COMPARE_SECONDS
        if mean is None or Cause.DISK_HANGING in problems:
            continue
        is_slow = hanging_disk.may_be_slow(mean, was_slow=was_slow)
        if is_slow:
            is_slow = hanging_disk.is_slow(mean, await time_peers(), was_slow=was_slow)
            if not (is_slow or was_slow or points):
                pause = ALL_SLOW_SECONDS
        points = points + 1 if is_slow != was_slow else max(0, points - 1)
        if points < POINTS_TO_CHANGE:
            continue
        points = 0
        if is_slow:
            said = f"Syncs of the disk of {owner} take {mean * 1000:.0f} ms"
            problems.set(Cause.DISK_SLOW, f"{said}, much longer than those of its peers.")
        else:
            problems.clear(Cause.DISK_SLOW)
