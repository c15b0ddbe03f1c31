"""Takes away the tombstones that no Region needs any more."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable

from stator_core.errors import DynamoDBError
from stator_core.formats.transaction_format import TOMBSTONE, read_tombstone, removal
from stator_core.partitions.state import place_key
from stator_node.commit.raft_commit import NotLeading
from stator_node.commit.storage_errors import STORAGE_ERRORS
from stator_node.pending import wait
from stator_node.replication.sender import Source

logger = logging.getLogger(__name__)

ROUND_SECONDS = 6 * 3_600.0
SLICE_TOMBSTONES = 300
REST_SECONDS = 0.01


async def run(led: Callable[[], Iterable[Source]]) -> None:
    while True:
        await asyncio.sleep(ROUND_SECONDS)
        for source in tuple(led()):
            try:
                await sweep(source)
            except (*STORAGE_ERRORS, DynamoDBError, NotLeading) as error:
                logger.info("partition %d keeps its tombstones: %r", source.partition_id, error)


async def sweep(source: Source) -> None:
    commit, position = source.commit, b""
    while True:
        table = source.table()
        start, end = (TOMBSTONE + place_key(table.identifier, each) for each in source.held())
        before = table.replication.forgets_before if table.replication else 2**64
        cursor = commit.store.cursor("transactions", max(position, start), end)
        found = cursor.take(SLICE_TOMBSTONES)
        over = [
            removal(key)
            for key, stored in found
            if read_tombstone(key, stored)[0] < before and commit.record(key) == stored
        ]
        if over:
            await wait(commit.answer_after(commit.stage_together(over), b""))
        await asyncio.sleep(REST_SECONDS)
        if len(found) < SLICE_TOMBSTONES:
            return
        position = found[-1][0] + b"\0"
