"""Deletes the tombstones that no Region needs any more, and cross-Region logs that have ended."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable

from stator_core.engine.partitions.state import place_key
from stator_core.engine.scheduling import WorkClass
from stator_core.errors import DynamoDBError
from stator_core.features.global_tables.strong.log import prefix_of
from stator_core.model.formats.transaction_format import (
    REGION_LOG,
    TOMBSTONE,
    read_tombstone,
    removal,
)
from stator_core.model.tables.table import Table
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
        await asyncio.sleep(ROUND_SECONDS)
        for source in tuple(led()):
            try:
                await sweep(source)
            except (*STORAGE_ERRORS, DynamoDBError, NotLeading) as error:
                logger.info("partition %d keeps its tombstones: %r", source.partition_id, error)


async def sweep(source: Source) -> None:
    await _sweep(source, TOMBSTONE, _is_forgotten)
    await _sweep(source, REGION_LOG, _has_ended)


def _is_forgotten(table: Table, key: bytes, stored: bytes) -> bool:
    replication = table.replication
    return replication is None or read_tombstone(key, stored)[0] < replication.forgets_before


def _has_ended(table: Table, key: bytes, _: bytes) -> bool:
    return table.strong is None or not key.startswith(prefix_of(table))


async def _sweep(
    source: Source, kind: bytes, is_over: Callable[[Table, bytes, bytes], bool]
) -> None:
    commit = source.commit

    def bounds() -> tuple[bytes, bytes]:
        start, end = (kind + place_key(source.table().identifier, each) for each in source.held())
        return start, end

    def stage(found: Entries) -> Group | None:
        table = source.table()
        over = [
            removal(key)
            for key, stored in found
            if is_over(table, key, stored) and not commit.is_in_flight("transactions", key)
        ]
        return commit.stage_together(over) if over else None

    walk = SlicedWalk(commit.store, "transactions")
    await walk.write_all(commit, WorkClass.HOUSEKEEPING, SLICE_TOMBSTONES, bounds, stage)
