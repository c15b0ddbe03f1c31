"""Reads a replica's log, and lays its unapplied entries over its stored state, in memory.

A follower hears of a commit after the client does, so its last entries may be acknowledged writes.
One that was never committed does no harm: its client was told that the outcome is unknown.
"""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final

from stator_core.engine.partitions import changes
from stator_core.engine.partitions.state import PartitionState
from stator_core.engine.scheduling import WorkClass
from stator_core.model.formats import log_format
from stator_core.model.formats.entry_format import (
    EntryKind,
    EntryRefused,
    StoredWrite,
    change_body,
    decode_writes,
    read_header,
)
from stator_core.model.formats.log_format import LogDamaged
from stator_core.raft.messages import NORMAL, Entry
from stator_node.engine.disk_reads import background
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.interfaces import Family, ItemStore, StorageDamaged
from stator_node.scheduler import running_scheduler

ENTRIES_AT_ONCE: Final = 32
UNREADABLE: Final = LogDamaged, StorageDamaged, EntryRefused


@dataclass(slots=True)
class Overlay:
    """A replica as it would be with its log applied. `writes` are by family and key."""

    state: PartitionState
    log_end: tuple[int, int]
    logged_until: int
    writes: dict[Family, dict[bytes, bytes | None]] = field(default_factory=dict)

    def between(self, family: Family, start: bytes, end: bytes) -> dict[bytes, bytes | None]:
        written = self.writes.get(family, {})
        return {key: value for key, value in written.items() if start <= key < end}


def as_applied(hosted: HostedReplica) -> Overlay:
    """Return the overlay of a replica that runs, and whose log therefore changes."""
    assert hosted.state is not None
    log = hosted.raft.state.log
    return Overlay(hosted.state, (log.last_term, log.last_index), hosted.log.newest_timestamp)


async def overlay_of(store: ItemStore, hosted: HostedReplica) -> Overlay:
    """Read a stopped replica's log, as far as that is sound. Raises StorageFailed.

    A split is left out: the parent then stands for its child too, unless that has a survivor.
    """
    overlay, applied = as_applied(hosted), hosted.log.applied
    with suppress(*UNREADABLE):
        overlay.log_end = 0, applied
        overlay.log_end = hosted.log.term(applied), applied
    with suppress(*UNREADABLE):
        async for entry in _entries(store, hosted, applied + 1, hosted.log.last_index() + 1):
            if entry.kind is NORMAL and entry.data:
                _lay_over(overlay, entry.data)
            overlay.log_end = entry.term, entry.index
    return overlay


def _lay_over(overlay: Overlay, data: bytes) -> None:
    kind, stamp = read_header(data)
    if kind is EntryKind.WRITES:
        for family, key, value in decode_writes(data):
            if family in ("items", "transactions"):
                overlay.writes.setdefault(family, {})[key] = value
    elif kind in (EntryKind.DESCRIBE, EntryKind.MERGE):
        # Every node has the other half of a merge, whole, before the merge is in any log.
        changed = changes.apply_change(overlay.state, kind, stamp, change_body(data)).state
        overlay.state = replace(
            overlay.state,
            descriptor=changed.descriptor,
            table=changed.table,
            description_epoch=changed.description_epoch,
        )
    overlay.logged_until = stamp


async def writes_in(
    store: ItemStore, hosted: HostedReplica, last_index: int
) -> AsyncIterator[tuple[int, list[StoredWrite]]]:
    """Yield the timestamps and writes of the entries that the log still has, if they are sound."""
    with suppress(*UNREADABLE):
        async for entry in _entries(store, hosted, hosted.log.first_index(), last_index + 1):
            if entry.kind is NORMAL and entry.data:
                kind, stamp = read_header(entry.data)
                if kind is EntryKind.WRITES:
                    yield stamp, decode_writes(entry.data)


async def _entries(
    store: ItemStore, hosted: HostedReplica, low: int, high: int
) -> AsyncIterator[Entry]:
    start, end = (log_format.entry_key(hosted.partition_id, index) for index in (low, high))
    async for key, stored in stored_entries(store, "log", start, end):
        entry = log_format.decode_entry(key, stored)
        if hosted.stopped and entry.index != low:
            raise LogDamaged(f"partition {hosted.partition_id}: entry {low} is missing")
        low += 1
        yield entry


async def stored_entries(
    store: ItemStore, family: Family, start: bytes, end: bytes
) -> AsyncIterator[tuple[bytes, bytes]]:
    """Yield a range in slices. Raises StorageFailed."""
    while start < end:
        await running_scheduler().give_way(WorkClass.REPAIR)
        await background.load_range(store, family, start, end)
        if not (entries := store.cursor(family, start, end).take(ENTRIES_AT_ONCE)):
            return
        for entry in entries:
            yield entry
        start = entries[-1][0] + b"\0"
