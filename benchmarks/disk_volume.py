"""Builds and steers the slow volume of `disk_volume.c`. Only this benchmark needs a C compiler."""

from __future__ import annotations

import contextlib
import ctypes
import mmap
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

SOURCE = Path(__file__).with_suffix(".c")
COLD_MICROSECONDS = 1_000


class Shared(ctypes.Structure):
    """The C file's `struct volume`."""

    _fields_ = tuple(
        (name, ctypes.c_int64)
        for name in ("delay_microseconds", "reads_to_hang", "is_hanging", "bytes_read")
    )


class Volume:
    """The volume of every process that is started with `variables`. It is warm at first."""

    def __init__(self, folder: Path) -> None:
        if shutil.which("cc") is None:
            raise SystemExit("the slow volume needs a C compiler (Debian: apt-get install gcc)")
        library, state = folder / "volume.so", folder / "volume"
        subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", library, SOURCE], check=True)
        state.write_bytes(bytes(Shared()))
        with state.open("r+b") as opened:
            self._shared = Shared.from_buffer(mmap.mmap(opened.fileno(), 0))
        self.variables = [f"LD_PRELOAD={library}", f"STATOR_BENCH_VOLUME={state}"]

    @property
    def bytes_read(self) -> int:
        """From table files so far, by all processes, warm or cold."""
        return int(self._shared.bytes_read)

    @contextlib.contextmanager
    def cold(self, is_cold: bool = True) -> Iterator[None]:
        before = self._shared.delay_microseconds
        self._shared.delay_microseconds = COLD_MICROSECONDS if is_cold else 0
        try:
            yield
        finally:
            self._shared.delay_microseconds = before

    @contextlib.contextmanager
    def hanging(self, reads: int) -> Iterator[None]:
        """So many of the next reads hang until the block ends. Raises RuntimeError if fewer do."""
        self._shared.is_hanging, self._shared.reads_to_hang = 1, reads
        try:
            yield
            if self._shared.reads_to_hang > 0:
                raise RuntimeError("no read of a table file came that could hang")
        finally:
            self._shared.reads_to_hang = self._shared.is_hanging = 0
