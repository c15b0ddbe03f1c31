"""Measures the volume of a data folder: its size, what is free, and what is kept in reserve."""

from __future__ import annotations

import os
import shutil
from contextlib import suppress
from pathlib import Path

from stator_core.engine import full_disk


class Volume:
    """`reserve` is the setting `--disk-reserve`. Every method may raise OSError."""

    def __init__(self, folder: Path, reserve: int | None = None) -> None:
        self._folder = folder
        self._reserve = reserve

    def size_bytes(self) -> int:
        """It may grow while the process runs."""
        return shutil.disk_usage(self._folder).total

    def free_bytes(self) -> int:
        return shutil.disk_usage(self._folder).free

    def reserve_bytes(self) -> int:
        if self._reserve is not None:
            return self._reserve
        return full_disk.reserve_bytes(self.size_bytes(), self._stored_bytes())

    def room_bytes(self) -> int:
        """What may be added before the disk counts as full."""
        return max(0, self.free_bytes() - self.reserve_bytes())

    def _stored_bytes(self) -> int:
        """The size of the folder's files, counted only as far as it matters for the reserve."""
        total = 0
        for parent, _, names in os.walk(self._folder):
            for name in names:
                with suppress(FileNotFoundError):  # RocksDB may have removed it meanwhile.
                    total += os.lstat(os.path.join(parent, name)).st_size
                if total >= full_disk.RESERVE_BYTES_MAX:
                    return total
        return total
