"""The `Partitions` of one process, where each table is one partition."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from stator_core.engine.partitions.state import place_key
from stator_core.errors import ServiceUnavailable
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.objects import Slice
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.feeds.sources import LedPartitions
from stator_node.engine.object_store.bucket import Objects
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.backups.archive.partitions import (
    Checkpoint,
    CheckpointRequest,
    CoversByTimeline,
    Progress,
)
from stator_node.features.backups.archive.writing.archivers import Archivers
from stator_node.features.backups.archive.writing.checkpoints import take_checkpoint
from stator_node.features.backups.archive.writing.slices import Slices
from stator_node.interfaces import Clock, Operation, StorageDamaged


class LocalPartitions:
    def __init__(
        self,
        catalog: Catalog,
        commit: GroupCommit,
        led: LedPartitions,
        archive: Objects,
        clock: Clock,
        free_bytes: Callable[[], int],
        walker: Walker | None = None,
    ) -> None:
        self.catalog = catalog
        self.commit = commit
        self.led = led
        self.clock = clock
        self.count_seconds = 0.0
        self.archivers = Archivers(archive, commit.store, self._save, clock, free_bytes)
        self.records_until: Callable[[], int] = int
        self.archivers.follow_records(lambda: self.records_until())  # It is replaced.
        self.slices = Slices(walker or Walker(commit.store))

    def known_owner(self) -> str:
        return ""  # The record is in the tables' own store.

    def check_able(self) -> None:
        """Do nothing, because there is no other process that could be unable."""

    async def checkpoint(self, table: Table, above: int) -> Checkpoint:  # All share one commit.
        return await take_checkpoint(self.commit, self.commit.stamps, self.clock, above)

    async def store_idle_covers(self, timelines: Sequence[str], above: int) -> list[str]:
        covers, again = await self.archivers.idle_covers(set(timelines), above)
        self.archivers.relay(covers)
        return again

    async def settled_covers(self, timelines: Sequence[str]) -> CoversByTimeline:
        return await self.archivers.settled_covers(set(timelines))

    async def stored_covers(self, timelines: Sequence[str], above: int) -> CoversByTimeline:
        return await self.archivers.stored_covers(set(timelines), above)

    async def write_slice(self, table: Table, began: int, start: bytes) -> tuple[Slice, int]:
        assert table.archive_timeline is not None
        folder = objects.slices_of(table.archive_timeline, began)
        end = place_key(table.identifier, HASH_SPACE)
        reopenings = self.commit.reopenings
        try:
            made, content = await self.slices.make(folder, start, end, reopenings)
        except (Damaged, StorageDamaged) as error:
            raise NotRestorable(f"{table.name} is damaged, see `stator verify`: {error}") from None
        stamp, _ = await self.checkpoint(table, began)  # What the slice has is durable now.
        if self.commit.reopenings != reopenings:  # A failed sync may have undone some of it.
            raise ServiceUnavailable("The disk has refused a write while the table was read.")
        await self.archivers.archive.put(made.name, content)
        return made, stamp

    async def progress(
        self, owner: str, requests: dict[str, CheckpointRequest], interval_seconds: float
    ) -> list[Progress]:
        for source in self.led.sources():  # Not by a watch, for which each write would pay.
            self.archivers.wake(source)
        self.archivers.interval_seconds = interval_seconds
        return self.archivers.progress(requests)

    def stop(self) -> None:
        self.archivers.tasks.cancel()

    async def _save(self, operation: Operation) -> None:
        await self.commit.answer_after(self.commit.stage_beside([operation]), b"")
