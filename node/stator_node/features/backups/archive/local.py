"""The `Partitions` and `Feed`s of one process, where each table is one partition."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from stator_core.clock import stamp_at
from stator_core.engine.partitions.archive_spans import Span, Spans
from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.objects import Slice
from stator_core.features.backups.archive.timelines import NotRestorable
from stator_core.model.formats.item_format import Damaged
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table
from stator_node.engine.commit.group_commit import Commit, GroupCommit
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.backups.archive import copying
from stator_node.features.backups.archive.archivers import Archivers
from stator_node.features.backups.archive.partitions import (
    Checkpoint,
    CheckpointRequest,
    CoversByTimeline,
    Progress,
)
from stator_node.interfaces import Clock, Operation, StorageDamaged
from stator_node.pending import wait


class Cursors(Protocol):
    """Kept by who trims the feeds: `local/streams.py`."""

    def archived(self, identifier: int, timeline: str) -> int | None:
        """None: the table does not feed this timeline."""

    def note_archived(self, identifier: int, cursor: int) -> None: ...


async def save(commit: GroupCommit, operation: Operation) -> None:
    """A `bundle_writer.Save`."""
    await wait(commit.answer_after(commit.stage_beside([operation]), b""))


@dataclass
class LocalPartitions:
    catalog: Catalog
    commit: GroupCommit
    cursors: Cursors
    archivers: Archivers
    clock: Clock

    def known_owner(self) -> str:
        return ""  # The record is in the tables' own store.

    def check_able(self) -> None:
        """There is no other process."""

    async def close(self, table: Table) -> None:
        self.catalog.withdraw(table.name)

    async def checkpoint(self, table: Table, above: int) -> Checkpoint:  # All share one commit.
        return await wait(
            copying.take_checkpoint(self.commit, self.commit.stamps, self.clock, above)
        )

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
        try:
            items = self.commit.store.cursor("items", start, end)
            stamp, _ = await self.checkpoint(table, began)  # What the cursor sees is durable now.
            written = await copying.write_slice(self.archivers.archive, folder, items, start, end)
        except (Damaged, StorageDamaged) as error:
            raise NotRestorable(f"{table.name} is damaged, see `stator verify`: {error}") from None
        return written, stamp

    async def progress(self, owner: str, requests: dict[str, CheckpointRequest]) -> list[Progress]:
        for table in self.catalog.tables.values():
            if table.archive_line is not None and self.archivers.of(table.identifier) is None:
                self.archivers.start(LocalFeed(self, table, table.archive_line))
        return self.archivers.progress(requests)

    def stop(self) -> None:
        self.archivers.tasks.cancel()


class LocalFeed:
    def __init__(self, process: LocalPartitions, table: Table, timeline: str) -> None:
        self.line = timeline
        self.partition_id = table.identifier
        self.commit: Commit = process.commit
        self._process = process
        self._table = table

    def is_led(self) -> bool:
        return self._process.cursors.archived(self.partition_id, self.line) is not None

    def held(self) -> tuple[int, int, int]:
        return 0, HASH_SPACE, 0

    def cursor(self) -> int:
        cursor = self._process.cursors.archived(self.partition_id, self.line)
        if cursor is None:
            raise NotLeading
        return cursor

    def spans(self) -> Spans:
        return (Span(0, HASH_SPACE),)

    def now(self) -> int:
        process = self._process
        return max(process.commit.stamps.last, stamp_at(int(process.clock.now() * 1000)))

    async def checkpoint(self, above: int) -> Checkpoint:
        return await self._process.checkpoint(self._table, above)

    async def advance(self, cursor: int) -> None:
        if self.cursor() < cursor:
            self._process.cursors.note_archived(self.partition_id, cursor)

    def note_bundled(self, stamp: int) -> None:
        """Only a merge asks."""

    def repair(self) -> bool:
        return False
