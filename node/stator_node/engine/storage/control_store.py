"""The store in a supervisor's directory, which reopens the database after a failed write.

RocksDB refuses every write after a failed one. A single process recovers in `group_commit.py`, and
a storage pod exits. The supervisor writes seldom, so it just reopens at its next write.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from stator_node.engine.storage.memory_budget import MIB, MemoryBudget, allowance
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.interfaces import Operation

# The store is seldom read. A larger cache would only fill up, for months, with replaced files.
CACHE_BYTES = 8 * MIB


class ControlStore(RocksItemStore):
    """Takes writes again as soon as the disk does."""

    def __init__(self, path: Path, *, forgetful: bool = False) -> None:
        self._in_doubt = False
        budget = replace(MemoryBudget.of(allowance(None)), cache_bytes=CACHE_BYTES)
        super().__init__(path, forgetful=forgetful, budget=budget)

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None:
        """Apply a batch atomically; durable on return if `sync`. Raises StorageFailed."""
        if self._in_doubt:
            self.reopen()
        self._in_doubt = True
        super().write(operations, sync=sync)
        self._in_doubt = False

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        """Like `write`, but return False instead of waiting for flushes or compactions."""
        if self._in_doubt:
            self.reopen()
        self._in_doubt = True
        is_taken = super().offer(operations, sync=sync)
        self._in_doubt = False
        return is_taken
