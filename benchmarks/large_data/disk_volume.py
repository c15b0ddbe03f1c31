"""Builds and steers the slow volume of `disk_volume.c`. Only this benchmark needs a C compiler."""

from __future__ import annotations

import contextlib
import ctypes
import mmap
import multiprocessing
import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

SOURCE = Path(__file__).with_suffix(".c")
COLD_MICROSECONDS = 1_000
DROP_SECONDS = 0.25
DROP_SHARE_OF_A_CORE = 0.05


class Shared(ctypes.Structure):
    """The C file's `struct volume`."""

    _fields_ = tuple(
        (name, ctypes.c_int64)
        for name in ("delay_microseconds", "reads_to_hang", "is_hanging", "bytes_read")
    )


class Volume:
    """The volume of every process that is started with `variables`. It holds `folder`."""

    def __init__(self, folder: Path) -> None:
        if shutil.which("cc") is None:
            raise SystemExit("the slow volume needs a C compiler (Debian: apt-get install gcc)")
        library, state = folder / "volume.so", folder / "volume"
        subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", library, SOURCE], check=True)
        state.write_bytes(bytes(Shared()))
        with state.open("r+b") as opened:
            self._shared = Shared.from_buffer(mmap.mmap(opened.fileno(), 0))
        self.variables = [f"LD_PRELOAD={library}", f"STATOR_BENCH_VOLUME={state}"]
        self._folder = folder

    @property
    def bytes_read(self) -> int:
        """From table files so far, by all processes, warm or cold."""
        return int(self._shared.bytes_read)

    @contextlib.contextmanager
    def cold(self) -> Iterator[None]:
        """Table files are dropped from the page cache again and again, so that they stay cold."""
        self._drop()
        dropping = multiprocessing.get_context("fork").Process(target=self._keep_dropping)
        dropping.start()
        self._shared.delay_microseconds = COLD_MICROSECONDS
        try:
            yield
        finally:
            self._shared.delay_microseconds = 0
            dropping.kill()
            dropping.join()

    def warm(self) -> None:
        """Read all table files into the page cache."""
        for descriptor in self._table_files():
            while os.read(descriptor, 1 << 20):
                pass

    @contextlib.contextmanager
    def hanging(self, reads: int) -> Iterator[None]:
        """So many of the next reads hang until the block ends. Raises RuntimeError if fewer do."""
        self._drop()
        self._shared.is_hanging, self._shared.reads_to_hang = 1, reads
        try:
            yield
            if self._shared.reads_to_hang > 0:
                raise RuntimeError("no read of a table file came that could hang")
        finally:
            self._shared.reads_to_hang = self._shared.is_hanging = 0

    def _drop(self) -> None:
        for descriptor in self._table_files():
            os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)

    def _keep_dropping(self) -> None:
        """Only what was cached at the look before: no page cache forgets what it has just read."""
        before: dict[int, NDArray[np.bool_]] = {}
        while True:
            began, now = time.monotonic(), {}
            for descriptor in self._table_files():
                inode = os.fstat(descriptor).st_ino
                cached = _cached_pages(descriptor)
                earlier = before.get(inode, cached[:0])
                old = cached & earlier if len(earlier) == len(cached) else np.zeros_like(cached)
                edges = np.flatnonzero(np.diff(old, prepend=False, append=False)) * mmap.PAGESIZE
                for start, end in edges.reshape(-1, 2).tolist():
                    os.posix_fadvise(descriptor, start, end - start, os.POSIX_FADV_DONTNEED)
                now[inode] = cached ^ old
            before = now
            time.sleep(max(DROP_SECONDS, (time.monotonic() - began) / DROP_SHARE_OF_A_CORE))

    def _table_files(self) -> Iterator[int]:
        """Each is open while it is yielded. One with several names comes once."""
        seen = set[int]()
        for folder, _, names in os.walk(self._folder):
            for name in (each for each in names if each.endswith(".sst")):
                with contextlib.suppress(FileNotFoundError), Path(folder, name).open("rb") as file:
                    if (inode := os.fstat(file.fileno()).st_ino) not in seen:
                        seen.add(inode)
                        yield file.fileno()


def _cached_pages(descriptor: int) -> NDArray[np.bool_]:
    """For each page of a file, whether the page cache has it."""
    size = os.fstat(descriptor).st_size
    found = np.zeros(-(-size // mmap.PAGESIZE), np.uint8)
    if size:
        mapped = np.frombuffer(mmap.mmap(descriptor, size, prot=mmap.PROT_READ), np.uint8)
        address, length = ctypes.c_void_p(mapped.ctypes.data), ctypes.c_size_t(size)
        if ctypes.CDLL(None).mincore(address, length, ctypes.c_void_p(found.ctypes.data)):
            raise OSError("the kernel does not say what it has cached")
    return (found & 1).astype(np.bool_)
