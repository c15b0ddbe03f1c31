"""The store in a supervisor's folder, which reopens the database after a failed write.

RocksDB refuses every write after a failed one. One process has `group_commit.py` for the way back,
and a pod ends; the supervisor writes seldom, and tries again by itself. Made by `supervisor.py` and
`local_zones.py`.
"""

from __future__ import annotations

from collections.abc import Sequence

from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.interfaces import Operation


class ControlStore(RocksItemStore):
    """Takes writes again as soon as the disk does."""

    _in_doubt = False

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None:
        """Apply a batch atomically; durable on return if `sync`. Raises StorageFailed."""
        if self._in_doubt:
            self.reopen()
        self._in_doubt = True
        super().write(operations, sync=sync)
        self._in_doubt = False

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        """The same, unless the store is behind."""
        if self._in_doubt:
            self.reopen()
        self._in_doubt = True
        is_taken = super().offer(operations, sync=sync)
        self._in_doubt = False
        return is_taken
