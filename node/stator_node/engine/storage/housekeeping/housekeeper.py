"""Runs rounds of housekeeping: at the start, after deletions or slow reads, and once an hour.

A round surveys the database, flushes the write buffers whose deletions matter, and compacts the
ranges that are worth it. A database that nobody writes to costs one timer an hour.

A step cannot be interrupted, so it can overlap with another zone's. A few large items that are
deleted among many small ones can stay until RocksDB compacts them. A column with a damaged file is
not compacted. RocksDB's periodic compaction is off, because it would run on all replicas at once.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import shutil
import time
from collections.abc import Callable, Container, Sequence
from functools import partial
from typing import Final

from stator_core.engine import housekeeping
from stator_core.engine.housekeeping import Column, Mode, Step
from stator_node import maintenance, periodic
from stator_node.engine.storage.housekeeping import steps
from stator_node.engine.storage.housekeeping.survey import Survey, Surveyor
from stator_node.engine.storage.rocksdb import COLUMNS, RocksItemStore
from stator_node.interfaces import Family, StorageFailed

logger = logging.getLogger(__name__)

SETTLE_SECONDS: Final = 2.0  # Deletions come in bursts, and one round should see a whole burst.
ROUND_SECONDS_MIN: Final = 0.2  # between two rounds for slow reads
HOUR_SECONDS: Final = 3_600.0
SURVEY_SHARE: Final = 0.01  # of a core, because a survey holds the GIL
WARNING_SECONDS: Final = 600.0
FEW_DELETIONS: Final = 256
LOG_ALONE: Final[tuple[Family, ...]] = ("log",)


class Housekeeper:
    """`damaged` has the names of the files in which reads have met damage, and may grow.

    A column with such a file is left alone, because a compaction that met it would stop all writes.
    """

    def __init__(self, database: RocksItemStore, damaged: Container[str] = ()) -> None:
        self.database = database
        self.free_bytes: Callable[[], int] = lambda: shutil.disk_usage(database.path).free
        self.reserve_bytes = 0
        self.garbage_bytes = 0  # in the table files, at the last survey
        self._damaged = damaged
        self._backlog, self._pace = database.backlog, database.pace
        self._surveyor = Surveyor(database)
        self._survey_seconds = 0.0
        # Until one of the backlog's counts reaches these, no round could find enough to do.
        self._small_until_bytes = self._small_until_deletions = 0
        self._reclaimed: dict[Family, int] = {}  # the counts of deletions at the last `reclaim`
        self._has_failed = False  # Then the next hour tries again, even without a write.
        self._warn_at = 0.0
        self._is_hour_over = False
        self._woken = asyncio.Event()

    async def run(self) -> None:
        hours = periodic.start(self._count_hours)
        try:
            await self._run_rounds()
        finally:
            hours.cancel()

    async def _count_hours(self) -> None:
        written = -1  # The first hour tidies what an earlier process has left.
        while True:
            await maintenance.sleep(HOUR_SECONDS)
            if written != self._backlog.written_bytes or self._has_failed:
                written, self._is_hour_over = self._backlog.written_bytes, True
                self._woken.set()

    async def _run_rounds(self) -> None:
        now, backlog = asyncio.get_running_loop().time, self._backlog
        while True:
            began, written = now(), backlog.written_bytes
            await asyncio.sleep(max(ROUND_SECONDS_MIN, self._survey_seconds / SURVEY_SHARE))
            await self._wait(began + SETTLE_SECONDS)
            has_dropped, backlog.has_dropped = backlog.has_dropped, False
            written = backlog.written_bytes - written
            mode = housekeeping.mode_of(written, now() - began, has_dropped=has_dropped)
            if self._is_hour_over:
                mode, self._is_hour_over = Mode.HOURLY, False
            deletions = self._deletions()
            await self.round(mode, has_dropped=has_dropped)
            # What a busy round has left is looked at again, until the writes calm down.
            if mode is not Mode.BUSY and deletions == self._deletions():
                await self._wait(None)

    async def round(self, mode: Mode, *, has_dropped: bool = False) -> None:
        if mode is not Mode.HOURLY and self._is_small():
            return
        try:
            survey = await self._survey()
            if await self._compact_for_reads(survey, mode):
                survey = await self._survey()
            # Under load RocksDB soon compacts the Raft logs itself, and nothing scans their past.
            columns = [each for each in COLUMNS if each != "log" or mode is not Mode.BUSY]
            if flushed := _to_flush(survey, columns, mode, has_dropped=has_dropped):
                await self._pace.rest()
                await self._pace.slot(0)  # A flush only writes, and is short.
                self._check_room(sum(survey.columns[each].buffer.size for each in flushed), mode)
                await steps.flush(self.database, flushed)
                survey = await self._survey()
            await self._compact(survey, columns, mode)
            if mode is Mode.HOURLY:
                self.database.forget_empty_ranges()
                self._backlog.slow, self._has_failed = {}, False
        except (StorageFailed, OSError) as error:
            self._note_failure(error)

    async def reclaim(self) -> None:
        """Compact away all that was deleted since the last call, because the disk is nearly full.

        This waits for no slot, since writes are about to be refused. Raft logs are trimmed all the
        time, so their deletions alone do not rewrite the items.
        """
        deletions = {each: self._backlog.deletions[each] for each in COLUMNS}
        changed = tuple(each for each in COLUMNS if deletions[each] != self._reclaimed.get(each))
        if not changed:
            return
        columns = LOG_ALONE if changed == LOG_ALONE else COLUMNS
        try:
            self.database.check_room_to_flush()
            await steps.flush(self.database, columns)
            await self._compact(await self._survey(), columns, Mode.SHORT_OF_SPACE)
        except (StorageFailed, OSError) as error:
            self._note_failure(error)
        else:
            self._reclaimed = deletions

    async def _compact_for_reads(self, survey: Survey, mode: Mode) -> bool:
        """Compact one range that has cost reads enough, and return whether there was one."""
        for (name, start, end), seconds in self._backlog.slow.items():
            column = survey.columns[name]
            planned = column.steps_for_reads(start, end, seconds) if self._is_sound(column) else []
            for step in planned:
                await self._pace.rest()
                written = step.written_bytes + column.buffer.size
                if written > housekeeping.SMALL_COLUMN_BYTES:  # Else waiting would cost more.
                    await self._pace.slot(written)
                self._check_room(written, mode)
                await steps.compact(self.database, name, step.first, step.last)
            if planned:
                return True
        return False

    async def _compact(self, survey: Survey, columns: Sequence[Family], mode: Mode) -> None:
        """Run the steps that write least first, since they make room for the others."""
        planned = [(step, name) for name in columns for step in survey.columns[name].steps(mode)]
        for count, (step, name) in enumerate(sorted(planned, key=lambda it: it[0].written_bytes)):
            if mode is not Mode.SHORT_OF_SPACE:
                if count:
                    await self._compact_for_reads(survey, mode)  # A large table takes many steps.
                    await self._pace.rest()
                await self._pace.slot(step.written_bytes)
            if self._is_undone(step) and self._is_sound(survey.columns[name]):
                self._check_room(step.written_bytes, mode)
                await steps.compact(self.database, name, step.first, step.last)
        if planned:
            await self._survey()

    def _is_sound(self, column: Column) -> bool:
        return not any(each.name in self._damaged for each in column.files)

    def _is_undone(self, step: Step) -> bool:
        return not step.files.isdisjoint(self.database.key_ranges())

    def _check_room(self, written_bytes: int, mode: Mode) -> None:
        free = self.free_bytes()
        if not housekeeping.has_room(written_bytes, free, self.reserve_bytes, mode):
            raise StorageFailed(
                f"it takes up to {written_bytes:,} bytes at {self.database.path}, where {free:,} "
                f"are free and {self.reserve_bytes:,} are kept in reserve; enlarge the volume"
            )

    async def _survey(self) -> Survey:
        def timed() -> Survey:
            began = time.thread_time()
            survey = self._surveyor.survey()
            self._survey_seconds = time.thread_time() - began
            return survey

        written, deletions = self._backlog.written_bytes, self._deletions()
        survey = await steps.in_thread(self.database, timed)
        columns = survey.columns.values()
        self.garbage_bytes = sum(it.garbage_bytes + it.buffered_garbage_bytes for it in columns)
        stored = sum(survey.log_sizes) + sum(each.size for each in columns)
        self._small_until_bytes = written + housekeeping.GARBAGE_BYTES_MIN - stored
        self._small_until_deletions = deletions + FEW_DELETIONS
        return survey

    def _is_small(self) -> bool:
        return (
            self._backlog.written_bytes < self._small_until_bytes
            and self._deletions() < self._small_until_deletions
            and not self._backlog.slow
        )

    def _deletions(self) -> int:
        return sum(self._backlog.deletions[each] for each in COLUMNS)

    async def _wait(self, until: float | None) -> None:
        """Wait for the loop's time `until`, or else a deletion. A slow read or the hour ends it."""
        if self._is_hour_over:
            return
        loop, woken, backlog = asyncio.get_running_loop(), self._woken, self._backlog
        woken.clear()
        backlog.on_slow_read = wake = partial(loop.call_soon_threadsafe, woken.set)
        backlog.on_deletion = wake if until is None else None
        try:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout_at(until):
                    await woken.wait()
        finally:
            backlog.on_slow_read = backlog.on_deletion = None

    def _note_failure(self, error: Exception) -> None:
        if (now := asyncio.get_running_loop().time()) >= self._warn_at:
            self._warn_at = now + WARNING_SECONDS
            logger.warning("the space of deleted data cannot be freed now: %s", error)
        self._has_failed = True


def _to_flush(
    survey: Survey, names: Sequence[Family], mode: Mode, *, has_dropped: bool
) -> Sequence[Family]:
    others = [column for name, column in survey.columns.items() if name != "log"]
    if housekeeping.must_flush_all(others, survey.log_sizes, mode, has_dropped=has_dropped):
        return COLUMNS
    return [each for each in names if survey.columns[each].needs_flush(mode)]
