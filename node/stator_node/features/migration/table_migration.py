"""Takes one table through its states: copying, catching up, comparing, ready, finished.

Copying and following take turns. So no record is applied between the reading of a page and its
writing, and whatever is newer than a page is still to come in the stream. That is why the end is
equal, and why a Scan may take longer than the stream's 24 hours. An export is older than any
record, so all of it goes first.

No answer of a stream proves that an open shard has no further record. So a switch is safe only
after a comparison of all items that began after the user asked to finish, and found nothing. A
client's write, or another `finish`, makes that comparison void.

A write that is delayed for over a third of the lease, or past its own retry, can replace a newer
one. A lag that is estimated too low may let records be dropped. Only a comparison finds either. The
progress must fit into one item, and takes up to 150 KB with 2,000 open shards.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from concurrent.futures import Executor, ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial
from typing import Final, NamedTuple

from stator_core.features.migration import definition
from stator_core.features.migration.changes import Key
from stator_core.features.migration.definition import Description
from stator_core.features.migration.failure import BEGIN_AGAIN, NeedsDecision
from stator_core.features.migration.progress import SCAN, Progress, State
from stator_node.features.migration import preparing, tables
from stator_node.features.migration.comparing import Comparison
from stator_node.features.migration.endpoint import POLL_SECONDS, Endpoint
from stator_node.features.migration.export_files import ExportFiles
from stator_node.features.migration.following import Follower
from stator_node.features.migration.items import Reader, Writer
from stator_node.features.migration.progress_table import Lease, ProgressItem
from stator_node.features.migration.settings import MigrateSettings, Names

TURN_SECONDS: Final = 10.0
# A difference counts when every shard has given as many more pages as fit into so many times
# `--quiet-seconds`. That only decides when the user is asked, and never that a switch is safe.
PATIENCE: Final = 30


class _Request(NamedTuple):
    """A user's word that the writers have stopped."""

    number: int  # `Entry.finishes`
    seen_at: float  # by the source's clock


@dataclass(slots=True)
class _Proof:
    """A comparison that shows a switch to be safe, as long as request and last write stay."""

    request: _Request
    last_write_at: float
    ended_at: float | None = None


class _Sides(NamedTuple):
    source: Reader
    target: Reader
    writer: Writer
    pool: Executor


def source_reader(source: Endpoint, table: Description, settings: MigrateSettings) -> Reader:
    units = settings.read_units or settings.share * definition.read_units(table)
    return Reader(source, table, units, settings.workers)


def stream_readers(settings: MigrateSettings) -> int:
    """Return how many threads read the stream.

    It gets more than the copy, because most calls of a large stream only wait for an empty page.
    """
    return min(4 * settings.workers, 256)


class TableMigration:
    """The migration of one table.

    One thread calls `run`, and another `save`. `are_all_safe` says whether all tables of the
    command are safe to switch.
    """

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
        self._request: _Request | None = None
        self._comparison: Comparison | None = None
        self._compared_from = 0.0
        self._proof: _Proof | None = None

    def report(self) -> str:
        line = self.progress.line(self._source.now()) if self.progress else "preparing"
        others = "quiet, and waiting for the run's other tables"
        waits = others if self.is_safe and not self._are_all_safe() else ""
        return "; ".join(filter(None, (line, waits, self._source.trouble, self._target.trouble)))

    def save(self, failure: str | None = None) -> None:
        with self._saving:
            if self._lease.is_held:
                if self.progress is not None:
                    self.progress.source_ahead = round(self._source.now() - self._target.now(), 1)
                entry = self._lease.save(self.progress, failure or self.report())
                if entry.finish_until < self._target.now() and not self._settings.finish:
                    self._request = None
                elif self._request is None or self._request.number != entry.finishes:
                    self._request = _Request(entry.finishes, self._source.now())

    def release(self, failure: str | None) -> None:
        """Save the progress and give the lease up. Call it only when no thread writes any more."""
        self.save(failure)
        if self._lease.is_held:
            self._lease.release()

    def run(self) -> None:
        """Run the migration until it is finished. Raises MigrationFailed and Stopped."""
        settings, names = self._settings, self.names
        files = None
        if settings.export is not None:
            files = ExportFiles(settings.export, self._source, settings.export_endpoint_url)
        export = files.export if files else None
        progress = self._lease.take(self.say).progress()
        is_new = progress is None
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
        progress.last_comparison = None
        self.progress = progress
        self.save()
        with (
            ThreadPoolExecutor(settings.workers) as writing,
            ThreadPoolExecutor(settings.workers) as reading,
            ThreadPoolExecutor(stream_readers(settings)) as following,
        ):
            try:
                skips = definition.has_only_indexes_of(table, copy)
                check = self._lease.check
                writer = Writer(self._target, copy, writing, check, skips_violations=skips)
                reader = source_reader(self._source, table, settings)
                if files is not None:
                    each_file = partial(files.copy, progress.parts, table, writer)
                    list(reading.map(each_file, range(len(progress.parts))))
                if progress.state is not State.FINISHED:
                    follower = Follower(progress, reader, writer, following, self._on_written)
                    follower.begin(is_before_copy=is_new and origin == SCAN)
                    self.save()  # Which shards may be left out is decided before any item is read.
                    sides = _Sides(reader, Reader(self._target, copy), writer, reading)
                    self._take_turns(progress, follower, sides)
            except BaseException:
                self._source.stop.set()  # The pools wait for their threads.
                raise
        self.is_safe = True

    def _take_turns(self, progress: Progress, follower: Follower, sides: _Sides) -> None:
        copied_at, has_settings = self._source.now(), False
        while progress.state is not State.FINISHED:
            follower.follow(TURN_SECONDS, keep_equal=self._proof is not None)
            request, is_busy = self._request, True
            self._drop_void_proof(progress, request)
            if progress.state is State.COPYING:
                copy = partial(_copy, progress, sides, time.monotonic() + TURN_SECONDS)
                list(sides.pool.map(copy, range(len(progress.parts))))
                copied_at = self._source.now()
            elif progress.state is State.CATCHING_UP and progress.read_until >= copied_at:
                self._begin_comparison(progress, sides, request)
            elif self._comparison is not None:
                is_busy = self._compare(progress, self._comparison)
            elif progress.state is not State.READY or request is None:
                has_settings = is_busy = False
            elif not has_settings:
                names = sides.source.name, sides.target.name
                may_lack = self._settings.accept_lacking
                progress.notes = tables.copy_settings(
                    self._source, names[0], self._target, names[1], may_lack=may_lack
                )
                has_settings = True
            elif self._proof is not None:
                self._finish_if_safe(progress, follower, self._proof)
                is_busy = False
            elif progress.read_until >= self._quiet_at(progress, request):
                self._begin_comparison(progress, sides, request)
            else:
                is_busy = False
            self._source.stop.sleep(0 if is_busy else POLL_SECONDS)

    def _quiet_at(self, progress: Progress, request: _Request) -> float:
        return max(request.seen_at, progress.last_write_at) + self._settings.quiet_seconds

    def _drop_void_proof(self, progress: Progress, request: _Request | None) -> None:
        proof = self._proof
        if proof and (proof.request, proof.last_write_at) != (request, progress.last_write_at):
            self._proof, self.is_safe, progress.last_comparison = None, False, None
            if progress.state is State.READY:  # The first comparison goes on under writes.
                self._comparison = None

    def _begin_comparison(
        self, progress: Progress, sides: _Sides, request: _Request | None
    ) -> None:
        """Begin a comparison.

        The first is also the proof, if the user has asked to finish already.
        """
        settings, is_first = self._settings, progress.comparison is None
        self._comparison = Comparison(
            sides.source,
            sides.target,
            sides.pool,
            settings.workers,
            sides.writer if settings.overwrite or not is_first else None,
            only_adds=not settings.overwrite,
            patience=round(PATIENCE * settings.quiet_seconds / POLL_SECONDS),
        )
        self._compared_from = time.monotonic()
        if is_first:
            progress.comparison = self._comparison.tally
        if request is not None:
            self._proof = _Proof(request, progress.last_write_at)
            progress.last_comparison = self._comparison.tally

    def _compare(self, progress: Progress, comparison: Comparison) -> bool:
        """Take a step of the comparison, and return whether there is more to do at once."""
        comparison.step(TURN_SECONDS, progress.read_until - self._settings.quiet_seconds)
        tally = comparison.tally
        if not tally.is_complete:
            return not comparison.is_waiting
        self._comparison = None
        if not tally.is_equal:
            progress.comparison = tally
            advice = (
                "Does something else write to the target, or did no run read the stream for nearly "
                "a day? --overwrite makes it equal. If the source's stream is only very late, "
                "raise --quiet-seconds"
            )
            raise NeedsDecision("\n".join((f"{tally}. {advice}", *tally.examples)))
        self.say(str(tally))
        if self._proof is not None and tally.is_proof:
            self._proof.ended_at = self._source.now()
        elif self._proof is not None:  # A writer may be at work that the stream has not shown.
            progress.last_write_at = self._source.now()
        elif not self._settings.finish:
            seconds = time.monotonic() - self._compared_from
            self.say(f"`finish` compares again while the writers wait; this took {seconds:,.0f} s")
            self.say("ready: stop the writers, then run `stator migrate finish`")
        return True

    def _finish_if_safe(self, progress: Progress, follower: Follower, proof: _Proof) -> None:
        """Finish the migration if all tables are safe to switch.

        Before that, the stream gets a last chance to show a write that was made during the
        comparison.
        """
        assert proof.ended_at is not None, "a comparison that proved nothing is void"
        self.is_safe = follower.has_read(
            max(proof.ended_at, self._quiet_at(progress, proof.request))
        )
        if not self._are_all_safe():
            return
        if self._settings.finish:
            self._lease.item.ask_to_finish(True)
        finished = replace(progress, finished_at=self._target.now())
        with self._saving:
            if self._lease.save_if_finish_is_asked(finished, proof.request.number):
                progress.finished_at = finished.finished_at

    def _on_written(self, keys: list[Key]) -> None:
        if self._comparison is not None:
            self._comparison.clear(keys)


def _copy(progress: Progress, sides: _Sides, deadline: float, segment: int) -> None:
    parts = progress.parts
    while not parts[segment].is_done and time.monotonic() < deadline:
        items, after = sides.source.page(parts[segment], segment, len(parts))
        sides.writer.put(items)
        parts[segment] = after
