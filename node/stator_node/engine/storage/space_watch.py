"""Sets and clears the problem DiskFull, and frees the space of deleted data when room is short.

RocksDB frees what was deleted only when it compacts, and it compacts only when writes go on. On a
full disk they do not, so the compactions are asked for here. `stator_core.engine.full_disk` has the
limits.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from itertools import pairwise

from stator_core.engine import full_disk
from stator_core.engine.full_disk import Space
from stator_core.problems import Cause
from stator_node import periodic
from stator_node.engine.storage.rocksdb import COLUMNS, RocksItemStore
from stator_node.engine.storage.volume import Volume
from stator_node.interfaces import Family, StorageFailed
from stator_node.problems import Problems

logger = logging.getLogger(__name__)

# The less room there is, the more often the volume is measured.
FILLING_BYTES_PER_SECOND = 500 << 20
LOOK_SECONDS_MIN = 0.05
LOOK_SECONDS_MAX = 1.0
FULL_LOOK_SECONDS = 0.1
RECLAIM_SECONDS = 1.0  # between two rounds of compactions
RESTS_PER_ROUND = 4  # Until the disk is full, a round is followed by a rest so many times as long.
LOG_ALONE: tuple[Family, ...] = ("log",)
# Space is given back before the disk is full, so that no write is refused for what was deleted.
RECLAIM_BELOW_RESERVES = 1.5


class SpaceWatch:
    """`on_look` gets the space after each measurement. `shed` deletes data that is optional."""

    def __init__(
        self,
        volume: Volume,
        database: RocksItemStore,
        problems: Problems,
        on_look: Callable[[Space], None],
        shed: Callable[[], None] = lambda: None,
    ) -> None:
        self.space = Space.AMPLE
        self.reserve_bytes = 0
        self._volume = volume
        self._database = database
        self._problems = problems
        self._on_look = on_look
        self._shed = shed
        self._is_tight = asyncio.Event()
        # The database's counts of deletions at the last round. An earlier process may leave some.
        self._reclaimed: dict[Family, int] = {}
        self._has_failed = False

    async def run(self) -> None:
        reclaiming = periodic.start(self._reclaim_while_tight)
        try:
            while True:
                seconds = self.look()
                await asyncio.sleep(seconds)
        finally:
            reclaiming.cancel()

    def look(self) -> float:
        """Measure the volume. Returns the seconds until the next look."""
        try:
            free, reserve = self._volume.free_bytes(), self._volume.reserve_bytes()
        except OSError:  # No file can be opened, or the disk fails. The next write reports that.
            return LOOK_SECONDS_MAX
        self.space, self.reserve_bytes = full_disk.space_of(free, reserve, self.space), reserve
        self._on_look(self.space)
        if free < RECLAIM_BELOW_RESERVES * reserve:
            self._is_tight.set()
        else:
            self._is_tight.clear()
        if self.space is Space.AMPLE:
            self._problems.clear(Cause.DISK_FULL)
            seconds = (free - reserve) / FILLING_BYTES_PER_SECOND
            return min(max(seconds, LOOK_SECONDS_MIN), LOOK_SECONDS_MAX)
        self._problems.set(
            Cause.DISK_FULL,
            f"The volume of {self._database.path.parent} has {free >> 20} MiB free, and "
            f"{reserve >> 20} MiB are kept in reserve. Delete items or a table, or enlarge it.",
        )
        return FULL_LOOK_SECONDS

    async def _reclaim_while_tight(self) -> None:
        time = asyncio.get_running_loop().time
        rested_at = time()
        while await self._is_tight.wait():
            self._shed()
            if (began := time()) >= rested_at or self.space is not Space.AMPLE:
                await self._reclaim()
                rested_at = time() + RESTS_PER_ROUND * (time() - began)
            await asyncio.sleep(RECLAIM_SECONDS)

    async def _reclaim(self) -> None:
        """Compact away what was deleted since the last round.

        It compacts one file's range of keys at a time, so it needs little room and delays a stop
        little. Raft logs are trimmed all the time, so their deletions alone do not rewrite the
        items.
        """
        database = self._database
        deletions = database.deletions.copy()
        changed = tuple(name for name in deletions if deletions[name] != self._reclaimed.get(name))
        if not changed:
            return
        columns = LOG_ALONE if changed == LOG_ALONE else COLUMNS
        try:
            database.check_room_to_flush()
            await asyncio.to_thread(database.flush, columns)
            edges = sorted({last for _, last in database.key_ranges().values()})
            for first, last in pairwise([b"", *edges]):
                await asyncio.to_thread(
                    database.compact, first, last, rewrites_last_level=False, columns=columns
                )
        except StorageFailed as error:
            if not self._has_failed:
                logger.warning("the space of deleted data cannot be freed now: %s", error)
            self._has_failed = True
        else:
            self._reclaimed, self._has_failed = deletions, False
