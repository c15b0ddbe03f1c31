"""Says when to sync a large file that is still being written.

Left alone, the kernel gives the disk a whole file at once, and the log's next sync waits behind it:
half a second for 64 MB on a common cloud volume. So even scratch files are synced as they grow.
RocksDB does the same for flushes and compactions, by its option `strict_bytes_per_sync`.
"""

from __future__ import annotations

from typing import Final

UNSYNCED_BYTES_MAX: Final = 2 << 20


def is_sync_due(size_before: int, size: int) -> bool:
    """Return whether a write that has grown a file from `size_before` to `size` needs a sync."""
    return size // UNSYNCED_BYTES_MAX > size_before // UNSYNCED_BYTES_MAX
