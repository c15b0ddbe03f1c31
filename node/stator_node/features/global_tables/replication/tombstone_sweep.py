"""Deletes the tombstones that no Region needs any more, and cross-Region logs that have ended."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable

from stator_core.engine.partitions.state import place_key
from stator_core.engine.scheduling import WorkClass
from stator_core.errors import DynamoDBError
from stator_core.features.global_tables.strong.log import prefix_of
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.transaction_format import (
    REGION_LOG,
    TOMBSTONE,
    read_expired_at,
    read_tombstone,
    removal,
    tombstone_write,
)
from stator_core.model.replicas.versions import is_expiry
from stator_node import maintenance
from stator_node.engine.commit.group_commit import Group
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.commit.sliced_walk import Entries, SlicedWalk
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS
from stator_node.engine.feeds.sources import Source

logger = logging.getLogger(__name__)

ROUND_SECONDS = 6 * 3_600.0
SLICE_TOMBSTONES = 300  # from one wait for the disk to the next


async def run(led: Callable[[], Iterable[Source]]) -> None:
    while True:
        await maintenance.sleep(ROUND_SECONDS)
        for source in tuple(led()):
            try:
                await sweep(source)
            except (*STORAGE_ERRORS, DynamoDBError, NotLeading) as error:
                logger.info("partition %d keeps its tombstones: %r", source.partition_id, error)


async def sweep(source: Source) -> None:
    await _sweep(source, TOMBSTONE, _swept_tombstone)
    await _sweep(source, REGION_LOG, _swept_log_entry)


def _swept_tombstone(source: Source, key: bytes, stored: bytes) -> StoredWrite | None:
    replication = source.table().replication
    if replication is None:
        return removal(key)
    version, expired_at = read_tombstone(key, stored), read_expired_at(key, stored)
    if max(version[0], expired_at) >= replication.forgets_before:
        return None
    if is_expiry(version) and not expired_at:  # It does not say when, so it counts from now.
        return tombstone_write(key.removeprefix(TOMBSTONE), version, source.stamps.last)
    return removal(key)


def _swept_log_entry(source: Source, key: bytes, _: bytes) -> StoredWrite | None:
    table = source.table()
    has_ended = table.strong is None or not key.startswith(prefix_of(table))
    return removal(key) if has_ended else None


async def _sweep(
    source: Source, kind: bytes, swept: Callable[[Source, bytes, bytes], StoredWrite | None]
) -> None:
    commit = source.commit

    def bounds() -> tuple[bytes, bytes]:
        start, end = (kind + place_key(source.table().identifier, each) for each in source.held())
        return start, end

    def stage(found: Entries) -> Group | None:
        writes = [
            write
            for key, stored in found
            if (write := swept(source, key, stored))
            and not commit.is_in_flight("transactions", key)
        ]
        return commit.stage_together(writes) if writes else None

    walk = SlicedWalk(commit.store, "transactions")
    await walk.write_all(commit, WorkClass.HOUSEKEEPING, SLICE_TOMBSTONES, bounds, stage)
