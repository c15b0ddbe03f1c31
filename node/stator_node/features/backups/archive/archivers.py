"""Runs the archivers of one process, and limits the backlog that their feeds may hold."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import suppress

from stator_core.exposition import Family, one
from stator_node.engine.object_store.bucket import Objects
from stator_node.features.backups.archive.archiver import Archiver, Feed
from stator_node.features.backups.archive.partitions import CheckpointRequest, Progress
from stator_node.features.backups.archive.problems import Problems
from stator_node.interfaces import Clock, StorageFailed
from stator_node.pending import Tasks

SEGMENTS_AT_ONCE = 16


class Archivers:
    """Feeds may hold as much as the disk has left: half of what it had without them."""

    def __init__(self, archive: Objects, clock: Clock, free_bytes: Callable[[], int]) -> None:
        self.archive = archive
        self.problems = Problems()
        self.tasks = Tasks()
        self._clock = clock
        self._free_bytes = free_bytes
        self._slots = asyncio.Semaphore(SEGMENTS_AT_ONCE)
        self._running: dict[int, Archiver] = {}

    def of(self, partition_id: int) -> Archiver | None:
        found = self._running.get(partition_id)
        return found if found is not None and found.feed.is_led() else None

    def start(self, feed: Feed) -> Archiver:
        archiver = Archiver(feed, self.archive, self._clock, self.problems, self._slots)
        self._running[feed.partition_id] = archiver

        def ended(_: object) -> None:
            if self._running.get(feed.partition_id) is archiver:
                del self._running[feed.partition_id]

        self.tasks.start(archiver.run()).listen(ended)
        return archiver

    def progress(self, requests: dict[str, CheckpointRequest]) -> list[Progress]:
        led, reports = self._led(), []
        waiting = [each.waiting_bytes for each in led]
        too_large = max(waiting) if any(waiting) and sum(waiting) > self._free_bytes() else None
        for each in led:
            request = requests.get(each.feed.line, CheckpointRequest())
            with suppress(StorageFailed):  # The archiver meets it too, and says so.
                reports.append(each.progress(request, is_too_large=each.waiting_bytes == too_large))
        return reports

    def families(self) -> Iterator[Family]:
        led = self._led()
        with suppress(StorageFailed):
            lag = max((each.lag_seconds() for each in led), default=0)
            said = "age of the oldest change that the archive lacks"
            yield Family("stator_archive_lag_seconds", "gauge", said, one(lag))
        waiting = sum(each.waiting_bytes for each in led)
        said = "changes that are kept for an archive which is late"
        yield Family("stator_archive_waiting_bytes", "gauge", said, one(waiting))
        yield self.problems.family()

    def _led(self) -> list[Archiver]:
        return [each for each in self._running.values() if each.feed.is_led()]
