"""Runs the deliverers of one process, and reports their progress and metrics."""

from __future__ import annotations

import asyncio
import logging
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final

from stator_core.exposition import Family, Labels
from stator_core.features.triggers import progress
from stator_core.features.triggers.progress import Progress
from stator_core.features.triggers.trigger import Definition
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.feeds.sources import Source
from stator_node.features.triggers.delivery.context import Calls, DeliveryContext
from stator_node.features.triggers.delivery.deliverer import Deliverer
from stator_node.interfaces import StorageFailed

logger = logging.getLogger(__name__)

COUNTERS: Final = {
    progress.DELIVERED: ("delivered_records", "records that a function has taken"),
    progress.FILTERED: ("filtered_records", "records that no filter has matched"),
    progress.ERRORS: ("errors", "calls of a function that have failed"),
    progress.DEAD_LETTERS: ("dead_letters", "records that were given up and kept"),
    progress.DROPPED: ("dropped_records", "records given up while their dead letters were full"),
    progress.MISSED: ("missed_records", "records that left the stream before they were delivered"),
    progress.SKIPPED: ("skipped_records", "records that were too large for Kinesis"),
}


class Deliverers:
    def __init__(self, context: DeliveryContext) -> None:
        self._context = context
        self._calls: dict[str, Calls] = {}  # by UUID
        self._running: dict[int, dict[str, Deliverer]] = {}  # by partition and consumer
        self._tasks: dict[Deliverer, asyncio.Task[None]] = {}

    def wake(self, source: Source) -> None:
        """It is led here, and has changes or another description."""
        running = self._running.get(source.partition_id, {})
        for trigger in source.table().triggers:
            for group in range(trigger.groups):
                name = trigger.consumer_name(group)
                if name in running and running[name].is_current():
                    running[name].news.set()
                elif (follower := source.follower(name)) is not None:
                    calls = self._calls.setdefault(trigger.uuid, Calls())
                    self._start(
                        name, Deliverer(source, trigger, group, follower, self._context, calls)
                    )

    def define(self, definitions: Iterable[Definition]) -> None:
        before = self._context.definitions
        self._context.definitions = now = {each.uuid: each for each in definitions}
        for each in self._tasks:
            old, new = (before or {}).get(each.uuid), now.get(each.uuid)
            if old and new:
                old = replace(old, dead_letters=new.dead_letters)
            if before is None or old != new:
                _interrupt(each)
        used = {*now, *(each.uuid for each in self._tasks)}
        self._calls = {uuid: calls for uuid, calls in self._calls.items() if uuid in used}

    def report(self) -> dict[str, Progress]:
        """By UUID. Its counts are told once."""
        reports = self._progress()
        for uuid, calls in self._calls.items():
            news, calls.reported = dict(calls.counts - calls.reported), calls.counts.copy()
            own = Progress(
                0.0, None, calls.called_at, calls.failed_at, calls.last_error, counts=news
            )
            reports[uuid].append(own)
        return {uuid: progress.together(its) for uuid, its in reports.items()}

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

    def note_cursors(self) -> None:
        for each in self._tasks:
            with suppress(NotLeading, StorageFailed):
                each.note()

    def stop(self) -> None:
        for task in self._tasks.values():
            task.cancel()

    def _progress(self) -> dict[str, list[Progress]]:
        reports = defaultdict(list)
        for each in self._tasks:
            if each.is_current():
                reports[each.uuid].append(each.progress())
            else:
                _interrupt(each)
        return reports

    def _start(self, name: str, deliverer: Deliverer) -> None:
        partition_id = deliverer.source.partition_id
        running = self._running.setdefault(partition_id, {})
        former = [
            it for it in running.values() if it.uuid == deliverer.uuid and not it.is_current()
        ]
        ending = [self._tasks[each] for each in former]

        async def run() -> None:
            for each in former:
                _interrupt(each)
            if ending:
                await asyncio.wait(ending)  # Their calls may have the same items.
            await deliverer.run()

        def ended(task: asyncio.Task[None]) -> None:
            del self._tasks[deliverer]
            if running.get(name) is deliverer:
                del running[name]
            if not running and self._running.get(partition_id) is running:
                del self._running[partition_id]
            if not task.cancelled() and (error := task.exception()):
                said = "partition %d has stopped sending to trigger %s"
                logger.error(said, partition_id, deliverer.uuid, exc_info=error)

        running[name] = deliverer
        self._tasks[deliverer] = asyncio.get_running_loop().create_task(run())
        self._tasks[deliverer].add_done_callback(ended)


def _interrupt(deliverer: Deliverer) -> None:
    deliverer.redefined.set()
    deliverer.news.set()
