"""The `Partitions` of one process, where each table is one partition."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from stator_core.engine.partitions.state import place_key
from stator_core.errors import ServiceUnavailable
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.objects import Slice
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.local.feed_source import LocalSource
from stator_node.engine.local.streams import LocalStreams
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
from stator_node.features.backups.archive.writing.timeline_feed import TimelineFeed
from stator_node.interfaces import Clock, Operation, StorageDamaged
from stator_node.pending import wait


async def save(commit: GroupCommit, operation: Operation) -> None:
    """Write an operation durably, as a `bundle_writer.Save`."""
    await wait(commit.answer_after(commit.stage_beside([operation]), b""))


@dataclass
class LocalPartitions:
    catalog: Catalog
    commit: GroupCommit
    streams: LocalStreams
    archivers: Archivers
    clock: Clock
    slices: Slices

    def known_owner(self) -> str:
        return ""  # The record is in the tables' own store.

    def check_able(self) -> None:
        """There is no other process."""

    async def close(self, table: Table) -> None:
        self.catalog.withdraw(table.name)

    async def checkpoint(self, table: Table, above: int) -> Checkpoint:  # All share one commit.
        return await wait(take_checkpoint(self.commit, self.commit.stamps, self.clock, above))

    def all_bundle(self) -> bool:
        return True

    async def store_idle_covers(self, lines: Sequence[str], above: int) -> list[str]:
        covers, again = await self.archivers.idle_covers(set(lines), above)
        self.archivers.relay(covers)
        return again

    async def settled_covers(self, lines: Sequence[str]) -> CoversByTimeline:
        return await self.archivers.settled_covers(set(lines))

    async def write_slice(self, table: Table, began: int, start: bytes) -> tuple[Slice, int]:
        assert table.archive_line is not None
        folder = objects.slices_of(table.archive_line, began)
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

    async def progress(self, owner: str, requests: dict[str, CheckpointRequest]) -> list[Progress]:
        for table in self.catalog.tables.values():
            if table.archive_line is not None and self.archivers.of(table.identifier) is None:
                source = LocalSource(self.streams, self.commit, table.identifier)
                self.archivers.start(TimelineFeed(source, table.archive_line, self.clock))
        return self.archivers.progress(requests)

    def stop(self) -> None:
        self.archivers.tasks.cancel()
