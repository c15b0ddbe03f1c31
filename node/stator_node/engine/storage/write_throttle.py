"""Offers batches to RocksDB so that its write slowdown charges for each of them once.

While compactions are behind, RocksDB limits writes to some bytes a second. It charges each write
with the size of the write before it, also if it refused that one (db/write_controller.cc). A large
batch that is offered repeatedly thus runs up a debt faster than time pays it, and is never taken.

So after a refusal, an empty batch asks first. It is charged for the last real batch, repeating it
costs only its header, and the real batch follows as soon as it is taken.
"""

from __future__ import annotations

import logging
import math
import time
from typing import Any, Final

from rocksdict import WriteBatch, WriteOptions

from stator_node.interfaces import StorageFailed

logger = logging.getLogger(__name__)

STALLED: Final = "Result incomplete"  # how RocksDB's refusal to wait begins
# The rate must pay for this many bytes between refused probes, each of which costs 12.
BYTES_BETWEEN_PROBES: Final = 240
WARNING_SECONDS: Final = 60.0


class WriteThrottle:
    """For one database. Methods raise StorageFailed, and only one thread may offer at a time."""

    def __init__(self) -> None:
        self.refusals = 0  # how many offers the slowdown has refused. A full stop does not count.
        self.stalls = 0  # how often writes began to be refused, for any cause
        self._is_stalled = False
        self._rate = 0  # in bytes a second, or 0 without a slowdown
        self._probe_at = self._warn_at = -math.inf
        self._probing = WriteOptions()
        self._probing.no_slowdown = True

    def admits(self, database: Any) -> bool:
        """Return whether a batch should be offered now."""
        if not self._rate or database is None:
            return True
        if time.monotonic() < self._probe_at:
            self.refusals += 1
            return False
        self._rate = _delayed_rate(database)
        return self.write(database, WriteBatch(raw_mode=True), self._probing)

    def write(self, database: Any, batch: WriteBatch, options: WriteOptions) -> bool:
        """Write a batch. Return False if RocksDB would wait, and `options` forbid that."""
        try:
            database.write(batch, options)
        except Exception as error:
            if not (options.no_slowdown and str(error).startswith(STALLED)):
                raise StorageFailed(str(error)) from error
            self._note_refusal(database)
            return False
        if self._is_stalled and options is not self._probing:
            self._is_stalled = False
        return True

    def note_stall(self) -> None:
        self.stalls += not self._is_stalled
        self._is_stalled = True

    def _note_refusal(self, database: Any) -> None:
        self.note_stall()
        now, self._rate = time.monotonic(), _delayed_rate(database)
        if not self._rate:
            return
        self.refusals += 1
        self._probe_at = now + BYTES_BETWEEN_PROBES / self._rate
        if now >= self._warn_at:
            self._warn_at = now + WARNING_SECONDS
            logger.warning(
                "RocksDB slows writes to %.2f MB/s until its flushes and compactions catch up",
                self._rate / 1e6,
            )


def _delayed_rate(database: Any) -> int:
    if database.property_int_value("rocksdb.is-write-stopped"):
        return 0
    return int(database.property_int_value("rocksdb.actual-delayed-write-rate"))
