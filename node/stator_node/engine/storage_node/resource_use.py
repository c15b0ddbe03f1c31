"""Measures a storage process' use of its CPU and its disk.

The figures join the node's report, and the operator sizes a pool by them. They cover the last whole
window, so they change a report only once per window.
"""

from __future__ import annotations

import hashlib
import os
import socket
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from stator_node.interfaces import Clock

WINDOW_SECONDS = 10.0
FOLDER_SECONDS = 60.0  # Measuring the directory takes a system call for each of its files.
BLOCK_BYTES = 512  # the unit of st_blocks
# Containers on one Linux kernel read the same id here, even those that act as Kubernetes nodes.
BOOT_ID = Path("/proc/sys/kernel/random/boot_id")


class ResourceUse:
    """`processor_seconds`: what all threads of the process have taken so far."""

    def __init__(
        self, folder: Path, clock: Clock, processor_seconds: Callable[[], float] = time.process_time
    ) -> None:
        self._folder = folder
        self._clock = clock
        self._processor_seconds = processor_seconds
        self._disk_id = _disk_id(folder)
        self._folder_bytes, self._folder_due = 0, clock.monotonic()
        self._begin_window(0.0)

    def report(self) -> dict[str, float | str]:
        passed = self._clock.monotonic() - self._began
        if passed >= WINDOW_SECONDS:
            self._begin_window((self._processor_seconds() - self._taken) / passed)
        return self._figures

    def _begin_window(self, cores: float) -> None:
        self._began, self._taken = self._clock.monotonic(), self._processor_seconds()
        disk = os.statvfs(self._folder)  # A volume may grow under its pod.
        if self._began >= self._folder_due:
            self._folder_bytes = _bytes_in(self._folder)
            self._folder_due = self._began + FOLDER_SECONDS
        self._figures: dict[str, float | str] = {
            "cores": round(cores, 3),
            "disk_bytes": disk.f_blocks * disk.f_frsize,
            "disk_id": self._disk_id,
            "folder_bytes": self._folder_bytes,
        }


def _disk_id(folder: Path) -> str:
    """Return an id that is equal for directories on the same file system of the same machine."""
    try:
        machine = BOOT_ID.read_text()
    except OSError:
        machine = socket.gethostname()
    return hashlib.sha256(f"{machine} {folder.stat().st_dev}".encode()).hexdigest()[:16]


def _bytes_in(folder: Path) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with suppress(OSError):  # RocksDB may have removed the file meanwhile.
                total += os.lstat(os.path.join(parent, name)).st_blocks * BLOCK_BYTES
    return total
