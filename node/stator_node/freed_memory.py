"""Has glibc keep the memory that a process frees, so that using it again costs no page faults.

glibc gives freed memory back to the kernel at once, unless it has seen a larger block freed. Each
copy of a 1 MB page would then cost 256 page faults, and hold the event loop for a millisecond.
"""

from __future__ import annotations

import ctypes
import platform
from typing import Final

OF_A_SERVER: Final = 8 << 20  # It copies pages and chunks.
OF_A_WORKER: Final = 30 << 20  # It copies whole runs. glibc learns of no block above 32 MiB.
OF_A_GATEWAY: Final = 2 << 20  # It copies pages.

# See `man mallopt`.
M_TRIM_THRESHOLD: Final = -1
M_MMAP_THRESHOLD: Final = -3
M_ARENA_MAX: Final = -8


def keep(block_bytes: int) -> None:
    """From now on, blocks up to this size are used again, and twice as much may stay free."""
    bytes(block_bytes)


def keep_at_most(block_bytes: int) -> None:
    """Have larger blocks given back, whatever glibc sees, and all threads share what is free.

    The gaps between batches of 10 MB, and a heap for each of gRPC's threads, nearly doubled a
    gateway's memory.
    """
    if platform.libc_ver()[0] == "glibc":
        libc = ctypes.CDLL(None)
        libc.mallopt(M_MMAP_THRESHOLD, block_bytes)
        libc.mallopt(M_TRIM_THRESHOLD, 8 * block_bytes)
        libc.mallopt(M_ARENA_MAX, 1)
