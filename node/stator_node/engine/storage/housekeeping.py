"""Flushes the write buffers of a quiet database, so that its memory and its logs stay small.

RocksDB begins a new write-ahead log whenever it flushes a column family, and deletes a log only
when every family that wrote to it has been flushed. On a quiet server the trims of feeds cause
flushes of their own family, while the other buffers take weeks to fill. Thousands of small logs
would pile up, and a restart would replay them all. A busy server's logs are large, and RocksDB's
own limit on their total size is enough.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Final

from stator_node.engine.storage.log_files import log_sizes
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.interfaces import StorageFailed

logger = logging.getLogger(__name__)

CHECK_SECONDS: Final = 10.0
SMALL_LOG_BYTES: Final = 4 << 20
SMALL_LOGS_MAX: Final = 4


async def run(database: RocksItemStore) -> None:
    """Check the logs until cancelled. The check needs the disk, so it runs in a thread."""
    checked_at = database.deletions.copy()
    while True:
        await asyncio.sleep(CHECK_SECONDS)
        if database.deletions != checked_at:  # Only deletions cause early flushes.
            checked_at = database.deletions.copy()
            await asyncio.to_thread(flush_if_logs_pile_up, database)


def flush_if_logs_pile_up(database: RocksItemStore) -> None:
    try:
        sizes = log_sizes(database.path).values()
        if sum(size < SMALL_LOG_BYTES for size in sizes) > SMALL_LOGS_MAX:
            database.check_room_to_flush()
            database.flush()
    except StorageFailed as error:  # The next write meets the same cause, and reports it.
        logger.debug("the write buffers were not flushed: %s", error)
