"""Takes one table through its states: copying, catching up, comparing, ready, finished.

Copying and following take turns. So no record is applied between the reading of a page and its
writing, and whatever is newer than a page is still to come in the stream. That is why the end is
equal, and why a Scan may take longer than the stream's 24 hours. An export is older than any
record, so all of it goes first.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from concurrent.futures import Executor, ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from typing import Final

from stator_core.features.migration import definition
from stator_core.features.migration.changes import Key
from stator_core.features.migration.definition import Description
from stator_core.features.migration.failure import BEGIN_AGAIN, NeedsDecision
from stator_core.features.migration.progress import Progress, State
from stator_node.features.migration import preparing, tables
from stator_node.features.migration.comparing import Comparison
from stator_node.features.migration.endpoint import POLL_SECONDS, Endpoint
from stator_node.features.migration.export_files import ExportFiles
from stator_node.features.migration.following import Follower
from stator_node.features.migration.items import Reader, Writer
from stator_node.features.migration.progress_table import Lease, ProgressItem
from stator_node.features.migration.settings import MigrateSettings, Names

TURN_SECONDS: Final = 10.0


def source_reader(source: Endpoint, table: Description, settings: MigrateSettings) -> Reader:
    units = settings.read_units or settings.share * definition.read_units(table)
    return Reader(source, table, units, settings.workers)


class TableMigration:
    """One thread calls `run`, and another `save`. `are_all_safe` is about the command's tables."""

    def __init__(
        self,
        source: Endpoint,
        target: Endpoint,
        names: Names,
        settings: MigrateSettings,
        say: Callable[[str], None],
        are_all_safe: Callable[[], bool],
    ) -> None:
        self.names = names
        self.say = say
        self.progress: Progress | None = None
        self.is_safe = False
        self.was_finished = False  # before this run
        self._source, self._target = source, target
        self._settings = settings
        self._are_all_safe = are_all_safe
        self._lease = Lease(ProgressItem(target, names.target), settings.lease_seconds)
        self._saving = threading.Lock()
        self._asked_at: float | None = None  # the source's time when `finish` was first seen
        self._comparison: Comparison | None = None

    def report(self) -> str:
        line = self.progress.line(self._source.now()) if self.progress else "preparing"
        others = "quiet, and waiting for the run's other tables"
        waits = others if self.is_safe and not self._are_all_safe() else ""
        return "; ".join(filter(None, (line, waits, self._source.trouble, self._target.trouble)))

    def save(self, failure: str | None = None) -> None:
        with self._saving:
            if self._lease.is_held:
                entry = self._lease.save(self.progress, failure or self.report())
                if entry.finish_until < self._target.now() and not self._settings.finish:
                    self._asked_at = None
                elif self._asked_at is None:
                    self._asked_at = self._source.now()

    def release(self, failure: str | None) -> None:
        """When no thread writes any more."""
        self.save(failure)
        if self._lease.is_held:
            self._lease.release()

    def run(self) -> None:
        """Returns when it is finished. Raises MigrationFailed and Stopped."""
        settings, names = self._settings, self.names
        files = None
        if settings.export is not None:
            files = ExportFiles(settings.export, self._source, settings.export_endpoint_url)
        export = files.export if files else None
        progress = self._lease.take(self.say).progress()
        if progress is None:
            progress = preparing.prepare(
                self._source, self._target, names, settings, export, self.say
            )
        elif progress.state is State.FINISHED:
            self.was_finished = True
            self.say("it was finished earlier: what was written to the source since is not copied")
        else:
            self.say(f"going on from: {progress.line(self._source.now())}")
        table, copy = self._source.table(names.source), self._target.describe(names.target)
        if copy is None:
            raise NeedsDecision(f"the target's table was deleted. {BEGIN_AGAIN}")
        origin = preparing.origin(settings, export)
        progress.check_is_of(definition.identity(table), definition.identity(copy), origin)
        if progress.state in (State.COMPARING, State.DIFFERENT):
            progress.comparison = None
        self.progress = progress
        self.save()
        with (
            ThreadPoolExecutor(settings.workers) as writing,
            ThreadPoolExecutor(settings.workers) as reading,
        ):
            try:
                writer = Writer(self._target, copy, writing, self._lease.check)
                reader = source_reader(self._source, table, settings)
                if files is not None:
                    each_file = partial(files.copy, progress.parts, table, writer)
                    list(reading.map(each_file, range(len(progress.parts))))
                self._take_turns(progress, reader, Reader(self._target, copy), writer, reading)
            except BaseException:
                self._source.stop.set()  # The pools wait for their threads.
                raise
        self.is_safe = True

    def _take_turns(
        self, progress: Progress, source: Reader, target: Reader, writer: Writer, pool: Executor
    ) -> None:
        follower = Follower(progress, source, writer, pool, self._on_written)
        settings, has_settings = self._settings, False
        while progress.state is not State.FINISHED:
            began = self._source.now()
            follower.follow(TURN_SECONDS)
            is_busy = False
            if progress.state is State.COPYING:
                copy = partial(_copy, progress, source, writer, time.monotonic() + TURN_SECONDS)
                list(pool.map(copy, range(len(progress.parts))))
                is_busy = True
            elif progress.state is State.CATCHING_UP and progress.read_until >= began:
                repairer = writer if settings.overwrite else None
                self._comparison = Comparison(source, target, pool, settings.workers, repairer)
                progress.comparison, is_busy = self._comparison.tally, True
            elif self._comparison is not None:
                is_busy = self._compare(progress, self._comparison)
            elif progress.state is not State.READY or self._asked_at is None:
                has_settings = self.is_safe = False
            elif not has_settings:
                progress.notes = tables.copy_settings(
                    self._source, source.name, self._target, target.name
                )
                has_settings = is_busy = True
            else:
                self._finish_if_safe(progress, follower)
            self._source.stop.sleep(0 if is_busy else POLL_SECONDS)

    def _compare(self, progress: Progress, comparison: Comparison) -> bool:
        """Returns whether there is more to do at once."""
        comparison.step(TURN_SECONDS, progress.read_until - self._settings.quiet_seconds)
        tally = comparison.tally
        if not tally.is_complete:
            return not comparison.is_waiting
        self._comparison = None
        if not tally.is_equal:
            advice = "Does something else write to the target? --overwrite makes it equal"
            raise NeedsDecision("\n".join((f"{tally}. {advice}", *tally.examples)))
        self.say(str(tally))
        if not self._settings.finish:
            self.say("ready: stop the writers, then run `stator migrate finish`")
        return True

    def _finish_if_safe(self, progress: Progress, follower: Follower) -> None:
        asked_at, quiet = self._asked_at, self._settings.quiet_seconds
        if asked_at is None or not progress.is_safe(asked_at, quiet):
            self.is_safe = False
            return
        follower.list_shards()  # A stream that is off is quiet too, and a shard may be new.
        self.is_safe = progress.is_safe(asked_at, quiet) and not follower.has_closed_shard_to_read
        if not self._are_all_safe():
            return
        if self._settings.finish:
            self._lease.item.ask_to_finish(True)
        finished = replace(progress, finished_at=self._target.now())
        with self._saving:
            if self._lease.save_if_finish_is_asked(finished):
                progress.finished_at = finished.finished_at

    def _on_written(self, keys: list[Key]) -> None:
        if self._comparison is not None:
            self._comparison.clear(keys)


def _copy(
    progress: Progress, source: Reader, writer: Writer, deadline: float, segment: int
) -> None:
    parts = progress.parts
    while not parts[segment].is_done and time.monotonic() < deadline:
        items, after = source.page(parts[segment], segment, len(parts))
        writer.put(items)
        parts[segment] = after
