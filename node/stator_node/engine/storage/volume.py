"""Measures the volume of a data directory: its size, what is free, and what is kept in reserve."""

from __future__ import annotations

import os
import shutil
from contextlib import suppress
from pathlib import Path

from stator_core.engine import full_disk
from stator_node import machine
from stator_node.engine.storage.folder import DATABASE


class Volume:
    """`reserve` is the setting `--disk-reserve`. Every method may raise OSError."""

    def __init__(self, folder: Path, reserve: int | None = None) -> None:
        self._folder = folder
        self._reserve = reserve
        self._last_reserve = reserve

    def size_bytes(self) -> int:
        """Return the volume's size, which may grow while the process runs."""
        return machine.part(shutil.disk_usage)(self._folder).total

    def free_bytes(self) -> int:
        return machine.part(shutil.disk_usage)(self._folder).free

    def reserve_bytes(self) -> int:
        """Return the setting, or compute the reserve from the size of the database's files."""
        if self._reserve is not None:
            return self._reserve
        self._last_reserve = full_disk.reserve_bytes(self.size_bytes(), self._stored_bytes())
        return self._last_reserve

    def last_reserve_bytes(self) -> int:
        return self.reserve_bytes() if self._last_reserve is None else self._last_reserve

    def room_bytes(self) -> int:
        """Return what may be added before the disk counts as full, by the reserve last measured."""
        return max(0, self.free_bytes() - self.last_reserve_bytes())

    def _stored_bytes(self) -> int:
        """Return the size of the database's files, as far as it matters for the reserve."""
        total = 0
        for parent, _, names in os.walk(self._folder / DATABASE):
            for name in names:
                with suppress(FileNotFoundError):  # RocksDB may have removed it meanwhile.
                    total += os.lstat(os.path.join(parent, name)).st_size
                if total >= full_disk.RESERVE_BYTES_MAX:
                    return total
        return total
