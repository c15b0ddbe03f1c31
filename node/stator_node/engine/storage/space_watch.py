"""Sets and clears the problem DiskFull, and frees the space of deleted data when room is short.

Housekeeping usually leaves small amounts of garbage, and keeps out of the reserve. Here it is asked
to remove all of it. `stator_core.engine.full_disk` has the limits.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from itertools import count

from stator_core.engine import full_disk
from stator_core.engine.full_disk import Space
from stator_core.problems import Cause
from stator_node import periodic
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.volume import Volume
from stator_node.problems import Problems

# The less room there is, the more often the volume is measured.
FILLING_BYTES_PER_SECOND = 500 << 20
LOOK_SECONDS_MIN = 0.05
LOOK_SECONDS_MAX = 1.0
AMPLE_LOOKS = 30  # With ample room the reserve is measured this seldom: it lists all files.
FULL_LOOK_SECONDS = 0.1
RECLAIM_SECONDS = 1.0  # between two rounds of compactions
RESTS_PER_ROUND = 4  # Until the disk is full, a round is followed by a rest so many times as long.
# Space is given back before the disk is full, so that no write is refused for what was deleted.
RECLAIM_BELOW_RESERVES = 1.5


class SpaceWatch:
    """`on_look` gets the space after each measurement. `shed` deletes data that is optional."""

    def __init__(
        self,
        volume: Volume,
        housekeeper: Housekeeper,
        problems: Problems,
        on_look: Callable[[Space], None],
        shed: Callable[[], None] = lambda: None,
    ) -> None:
        self.space = Space.AMPLE
        self.reserve_bytes = 0
        self._volume = volume
        self._housekeeper = housekeeper
        self._looks = count()
        self._problems = problems
        self._on_look = on_look
        self._shed = shed
        self._is_tight = asyncio.Event()

    async def run(self) -> None:
        reclaiming = periodic.start(self._reclaim_while_tight)
        try:
            while True:
                seconds = self.look()
                await periodic.tick(seconds)
        finally:
            reclaiming.cancel()

    def look(self) -> float:
        """Measure the volume. Returns the seconds until the next look."""
        try:
            free, reserve = self._volume.free_bytes(), self.reserve_bytes
            is_ample = free > 2 * max(reserve, full_disk.RESERVE_BYTES_MAX)
            if next(self._looks) % AMPLE_LOOKS == 0 or not is_ample:
                reserve = self._volume.reserve_bytes()
        except OSError:  # No file can be opened, or the disk fails. The next write reports that.
            return LOOK_SECONDS_MAX
        self.space, self.reserve_bytes = full_disk.space_of(free, reserve, self.space), reserve
        self._housekeeper.reserve_bytes = reserve
        self._on_look(self.space)
        if free < RECLAIM_BELOW_RESERVES * reserve:
            self._is_tight.set()
        else:
            self._is_tight.clear()
        if self.space is Space.AMPLE:
            self._problems.clear(Cause.DISK_FULL)
            seconds = (free - reserve) / FILLING_BYTES_PER_SECOND
            return min(max(seconds, LOOK_SECONDS_MIN), LOOK_SECONDS_MAX)
        path = self._housekeeper.database.path.parent
        self._problems.set(
            Cause.DISK_FULL,
            f"The volume of {path} has {free >> 20} MiB free, and "
            f"{reserve >> 20} MiB are kept in reserve. Delete items or a table, or enlarge it.",
        )
        return FULL_LOOK_SECONDS

    async def _reclaim_while_tight(self) -> None:
        time = asyncio.get_running_loop().time
        rested_at = time()
        while await self._is_tight.wait():
            self._shed()
            if (began := time()) >= rested_at or self.space is not Space.AMPLE:
                await self._housekeeper.reclaim()
                rested_at = time() + RESTS_PER_ROUND * (time() - began)
            await asyncio.sleep(RECLAIM_SECONDS)
