"""Does what `stator migrate` is asked, and prints it.

Exit codes besides the usual: 3 where the same command would fail again, 4 when it was interrupted.
"""

from __future__ import annotations

import logging
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any, Final

import orjson

from stator_core.features.migration.failure import BEGIN_AGAIN, MigrationFailed, NeedsDecision
from stator_core.features.migration.progress import Progress, State
from stator_node.features.migration import preparing, running
from stator_node.features.migration.comparing import Comparison
from stator_node.features.migration.endpoint import POLL_SECONDS, Endpoint, Stop, Stopped
from stator_node.features.migration.items import Reader
from stator_node.features.migration.progress_table import Entry, ProgressItem
from stator_node.features.migration.settings import WAIT_SECONDS, MigrateSettings, Names
from stator_node.features.migration.table_migration import source_reader, stream_readers
from stator_node.printing import announce, printable

FAILED: Final = 1
NEEDS_DECISION: Final = 3
INTERRUPTED: Final = 4
SAFE: Final = "It is safe to switch: point the writers at the target."

_printing = threading.Lock()


def run(settings: MigrateSettings) -> int:
    logging.getLogger("botocore").setLevel(logging.ERROR)
    stop = Stop()
    for number in (signal.SIGINT, signal.SIGTERM):
        # In a thread: the handler may run while the event's lock is held.
        signal.signal(number, lambda *_: threading.Thread(target=stop.set).start())
    return perform(settings, stop)


def perform(settings: MigrateSettings, stop: Stop) -> int:
    """Does the action until it ends or `stop` is set, and returns the exit code."""
    actions = {
        "run": _run,
        "status": _status,
        "finish": _finish,
        "compare": _compare,
        "forget": _forget,
    }
    try:
        actions[settings.action](settings, stop)
    except MigrationFailed as error:
        _complain(str(error))
        return NEEDS_DECISION if isinstance(error, NeedsDecision) else FAILED
    except Stopped:
        _complain("interrupted, and not finished. The same command goes on")
        return INTERRUPTED
    return 0


def _run(settings: MigrateSettings, stop: Stop) -> None:
    source, target = (_endpoint(side, settings, stop) for side in ("source", "target"))
    migrations = running.run(source, target, settings, _say)
    finished = {each.names.target: each.progress for each in migrations if each.progress}
    _say_finished(finished, [each.names.target for each in migrations if each.was_finished])


def _status(settings: MigrateSettings, stop: Stop) -> None:
    target = _endpoint("target", settings, stop)
    shown: dict[str, Any] = {}
    for _, name in settings.tables:
        entry = ProgressItem(target, name).read()
        progress = entry.progress()
        if progress is None and not entry.report:
            raise MigrationFailed(f"{name}: the target knows no migration into it")
        shown[name] = {
            "state": progress.state if progress else "preparing",
            "running": entry.is_running(target.now()),
            "report": _report(entry, target),
            "lag_seconds": progress and _lag(progress, target),
            "items_copied": sum(each.items for each in progress.parts) if progress else 0,
            "changes_applied": progress.changes if progress else 0,
            "warnings": progress.notes if progress else [],
        }
    if settings.output == "json":
        announce(orjson.dumps(shown, option=orjson.OPT_INDENT_2).decode())
        return
    for name, each in shown.items():
        for line in (each["report"], *(f"warning: {note}" for note in each["warnings"])):
            _say(name, line)


def _finish(settings: MigrateSettings, stop: Stop) -> None:
    target = _endpoint("target", settings, stop)
    items = {name: ProgressItem(target, name) for _, name in settings.tables}
    for name, item in items.items():
        if item.read().progress() is None:
            raise MigrationFailed(f"{name}: the target knows no migration into it")
    for item in items.values():
        item.count_finish()
    earlier = [name for name, item in items.items() if _is_finished(item.read())]
    looked_at = reported_at = time.monotonic()
    seconds_left = settings.wait_seconds or WAIT_SECONDS
    with suppress(Stopped):
        while left := _unfinished(items):
            passed, looked_at = time.monotonic() - looked_at, time.monotonic()
            if settings.wait_seconds or not any(_is_scanning(e, target) for e in left.values()):
                seconds_left -= passed
            if seconds_left <= 0:
                break
            for name in left:
                items[name].ask_to_finish(True)
            if time.monotonic() - reported_at >= settings.report_seconds:
                reported_at = time.monotonic()
                for name, entry in left.items():
                    _say(name, _report(entry, target))
            stop.sleep(POLL_SECONDS)
    for item in items.values():
        item.ask_to_finish(False)
    if left := _unfinished(items):
        advice = "it is not safe to switch, and the migration goes on. Have all writers stopped?"
        if finished := [name for name in items if name not in left]:
            advice += f" No longer followed, for they are finished: {', '.join(finished)}"
        reports = (f"{name}: {_report(entry, target)}" for name, entry in left.items())
        raise MigrationFailed("\n".join((advice, *reports)))
    ended = {name: done for name, item in items.items() if (done := item.read().progress())}
    _say_finished(ended, earlier)


def _compare(settings: MigrateSettings, stop: Stop) -> None:
    source, target = (_endpoint(side, settings, stop) for side in ("source", "target"))
    different = [
        names.target for names in settings.tables if not _is_equal(source, target, names, settings)
    ]
    if different:
        raise NeedsDecision(f"not equal: {', '.join(different)}")


def _forget(settings: MigrateSettings, stop: Stop) -> None:
    target = _endpoint("target", settings, stop)
    for _, name in settings.tables:
        item = ProgressItem(target, name)
        with suppress(NeedsDecision):  # What is damaged can be forgotten.
            if (entry := item.read()) == Entry():
                raise MigrationFailed(f"{name}: the target knows no migration into it")
            if entry.is_running(target.now()):
                raise MigrationFailed(f"{name}: a run is at work on it: {entry.holder}")
        item.delete()
        _say(name, "its progress is forgotten; the table and its items stay")


def _is_equal(source: Endpoint, target: Endpoint, names: Names, settings: MigrateSettings) -> bool:
    table, copy = source.table(names.source), target.table(names.target)
    preparing.check_pair(table, copy)
    with ThreadPoolExecutor(settings.workers) as pool:
        reader = source_reader(source, table, settings)
        comparison = Comparison(reader, Reader(target, copy), pool, settings.workers)
        tally, reported_at = comparison.tally, time.monotonic()
        while not tally.is_complete:
            source.stop.sleep(POLL_SECONDS if comparison.is_waiting else 0)
            comparison.step(settings.report_seconds, source.now() - settings.quiet_seconds)
            if time.monotonic() - reported_at >= settings.report_seconds:
                reported_at = time.monotonic()
                facts = f"comparing: {tally.items:,} items", source.trouble, target.trouble
                _say(names.target, "; ".join(filter(None, facts)))
    for line in (str(tally), *tally.examples):
        _say(names.target, line)
    return tally.is_equal


def _endpoint(side: str, settings: MigrateSettings, stop: Stop) -> Endpoint:
    connections = (2 * settings.workers + stream_readers(settings) + 2) * len(settings.tables)
    return Endpoint(side, getattr(settings, side), connections, stop)


def _is_finished(entry: Entry) -> bool:
    return (progress := entry.progress()) is not None and progress.state is State.FINISHED


def _is_scanning(entry: Entry, target: Endpoint) -> bool:
    progress = entry.progress()
    return bool(progress and progress.is_scanning_for_finish and entry.is_running(target.now()))


def _lag(progress: Progress, target: Endpoint) -> float:
    return round(max(target.now() + progress.source_ahead - progress.read_until, 0), 1)


def _unfinished(items: dict[str, ProgressItem]) -> dict[str, Entry]:
    entries = {name: item.read() for name, item in items.items()}
    return {name: entry for name, entry in entries.items() if not _is_finished(entry)}


def _report(entry: Entry, target: Endpoint) -> str:
    if _is_finished(entry) and (progress := entry.progress()):
        return progress.line(target.now())
    if entry.is_running(target.now()):
        return entry.report
    ago = max(target.now() - entry.saved_at, 0)
    return f"no run is at work; the last said {ago:.0f} s ago: {entry.report}"


def _say_finished(finished: dict[str, Progress], earlier: list[str]) -> None:
    """`earlier`: those that were finished before this command. Nobody has watched them since."""
    for name, progress in finished.items():
        for line in (progress.line(0), *(f"warning: {note}" for note in progress.notes)):
            _say(name, line)
    if earlier:
        raise NeedsDecision(
            f"finished earlier, and no longer followed: {', '.join(earlier)}. What was written to "
            "the source since is not at the target: `stator migrate compare` shows it. "
            f"{BEGIN_AGAIN}, but not if the writers are at the target already"
        )
    announce(SAFE)


def _say(table: str, line: str) -> None:
    with _printing:
        announce(printable(f"{table}: {line}"))


def _complain(text: str) -> None:
    print("stator migrate:", "\n  ".join(map(printable, text.split("\n"))), file=sys.stderr)
