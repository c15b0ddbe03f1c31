"""Runs the deliverers of one process, and reports their progress and metrics."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Final

from stator_core.engine.partitions.state import FeedCursor
from stator_core.exposition import Family, Labels
from stator_core.features.triggers import progress
from stator_core.features.triggers.progress import Progress
from stator_core.features.triggers.trigger import Definition
from stator_core.model.tables.table import TableTrigger
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.consumer import Consumers
from stator_node.engine.feeds.sources import LedPartitions, Source
from stator_node.features.triggers.delivery.context import Calls, DeliveryContext
from stator_node.features.triggers.delivery.deliverer import Deliverer
from stator_node.interfaces import StorageFailed

COUNTERS: Final = {
    progress.DELIVERED: ("delivered_records", "records that a function has taken"),
    progress.FILTERED: ("filtered_records", "records that no filter has matched"),
    progress.ERRORS: ("errors", "calls of a function that have failed"),
    progress.DEAD_LETTERS: ("dead_letters", "records that were given up and kept"),
    progress.DROPPED: ("dropped_records", "records given up while their dead letters were full"),
    progress.MISSED: ("missed_records", "records that left the stream before they were delivered"),
    progress.UNREPORTED: ("unreported_records", "records given up without a message to OnFailure"),
    progress.SKIPPED: ("skipped_records", "records that were too large for Kinesis"),
}


class Deliverers:
    def __init__(self, context: DeliveryContext) -> None:
        self._context = context
        self._calls: dict[str, Calls] = {}  # by UUID
        self._running: Consumers[Deliverer] = Consumers()

    def watch(self, partitions: LedPartitions) -> Callable[[], None]:
        """Deliver the changes of these partitions. Return what ends the watch."""
        return partitions.watch(lambda table: table.triggers, self._wake, outlasts_table=True)

    def _wake(self, source: Source) -> None:
        for trigger in source.table().triggers:
            for group in range(trigger.groups):
                make = partial(self._deliverer, source, trigger, group)
                self._running.wake(source, trigger.consumer_name(group), make)

    def define(self, definitions: Iterable[Definition]) -> None:
        before = self._context.definitions
        self._context.definitions = now = {each.uuid: each for each in definitions}
        for each in self._running:
            old, new = (before or {}).get(each.uuid), now.get(each.uuid)
            if old and new:
                old = replace(
                    old, dead_letters=new.dead_letters, dead_letter_table=new.dead_letter_table
                )
            if before is None or old != new:
                each.interrupt()
        used = {*now, *(each.uuid for each in self._running)}
        self._calls = {uuid: calls for uuid, calls in self._calls.items() if uuid in used}

    def report(self) -> dict[str, Progress]:
        """Return each trigger's progress by UUID. Every count is reported only once."""
        reports = self._progress()
        for uuid, calls in self._calls.items():
            news, calls.reported = dict(calls.counts - calls.reported), calls.counts.copy()
            own = Progress(
                0.0, None, calls.called_at, calls.failed_at, calls.last_error, counts=news
            )
            reports[uuid].append(own)
        return {uuid: progress.together(its) for uuid, its in reports.items()}

    def partitions(self) -> set[int]:
        """Return the partitions that `report` covers. Some may be of deleted tables."""
        return {each.source.partition_id for each in self._running if each.is_current()}

    def families(self) -> Iterator[Family]:
        definitions, reports = self._context.definitions or {}, self._progress()
        labels: dict[str, Labels] = {
            uuid: {"trigger": uuid, "function": each.function} for uuid, each in definitions.items()
        }
        lags = [
            (labels[uuid], progress.together(reports[uuid]).lag_seconds)
            for uuid, each in definitions.items()
            if each.is_enabled
        ]
        said = "age of the oldest change that an enabled trigger has not delivered"
        yield Family("stator_trigger_lag_seconds", "gauge", said, lags)
        for count, (name, said) in COUNTERS.items():
            samples = [
                (its, self._calls.get(uuid, Calls()).counts[count]) for uuid, its in labels.items()
            ]
            yield Family(f"stator_trigger_{name}_total", "counter", said, samples)

    def save_cursors(self) -> None:
        for each in self._running:
            with suppress(NotLeading, StorageFailed):
                each.save_cursor()

    def stop(self) -> None:
        self._running.stop()

    def _progress(self) -> dict[str, list[Progress]]:
        reports = defaultdict(list)
        for each in self._running:
            if each.is_current():
                reports[each.uuid].append(each.progress())
            else:
                each.interrupt()
        return reports

    def _deliverer(
        self, source: Source, trigger: TableTrigger, group: int, cursor: FeedCursor
    ) -> Deliverer:
        calls = self._calls.setdefault(trigger.uuid, Calls())
        return Deliverer(source, trigger, group, self._context, calls, cursor)
