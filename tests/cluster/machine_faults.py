"""Slow disks and wrong wall clocks for real processes: a small library loaded before all others.

`MachineFaults` is for a cluster of `zones.Zones`, started with its `environment`; from then on what
it is told holds for the storage process of a zone, and for the one after it, at once. Only the wall
clock goes wrong: no machine's monotonic clock jumps. The library is built once from the C beside
this file; whoever has no compiler gets `NoCompiler`, and the test is skipped with its text.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import struct
import subprocess
from collections.abc import Mapping
from pathlib import Path

from cluster.porcupine_checker import CACHE

SOURCE = Path(__file__).resolve().parent / "machine_faults.c"
BUILD_SECONDS = 60.0
FAULTS = ("sync", "ahead", "write", "tables", "slept")  # as in `struct faults`
FIELD = struct.Struct("=q")


class NoCompiler(Exception):
    """There is no C compiler on this machine."""


def library() -> Path:
    """The built library. Raises NoCompiler; subprocess.CalledProcessError where it is wrong."""
    compiler = shutil.which("cc")
    if compiler is None:
        raise NoCompiler("slow disks and wrong clocks need a C compiler: no `cc` on the path")
    digest = hashlib.sha256(SOURCE.read_bytes()).hexdigest()[:16]
    built = CACHE / f"machine-faults-{digest}.so"
    if not built.exists():
        built.parent.mkdir(parents=True, exist_ok=True)
        # Two test workers may build at once: each moves its own into place.
        own = built.with_suffix(f".{os.getpid()}")
        words = [compiler, "-shared", "-fPIC", "-O2", "-Wall", "-Werror", "-o", str(own)]
        subprocess.run([*words, str(SOURCE), "-ldl"], check=True, timeout=BUILD_SECONDS)
        own.replace(built)
    return built


class MachineFaults:
    """The faults of each zone's machine, in a folder of the test's own."""

    def __init__(self, folder: Path, zones: tuple[str, ...]) -> None:
        """Raises NoCompiler."""
        self._folder = folder
        self._zones = zones
        self.environment: Mapping[str, str] = {
            "LD_PRELOAD": str(library()),
            "STATOR_MACHINE_FAULTS": str(folder),
        }
        for zone in zones:
            (folder / zone).write_bytes(bytes(len(FAULTS) * FIELD.size))

    def slow_disk(self, zone: str, seconds: float) -> None:
        """Every sync takes so much longer from now on; 0 ends it."""
        self._set(zone, "sync", int(seconds * 1_000_000))

    def hang_disk(self, zone: str) -> None:
        """No sync returns until `end`."""
        self._set(zone, "sync", -1)

    def slow_writes(self, zone: str, seconds: float) -> None:
        """The same of every write to a log or a table file: the disk takes no pages."""
        self._set(zone, "write", int(seconds * 1_000_000))

    def hang_flushes(self, zone: str) -> None:
        """No table file is written until `end`."""
        self._set(zone, "tables", 1)

    def wall_clock(self, zone: str, seconds: float) -> None:
        """The wall clock jumps: it is so far ahead of the machine's, or behind it."""
        self._set(zone, "ahead", int(seconds * 1_000_000_000))

    def has_slept(self, zone: str, seconds: int) -> None:
        """The machine was suspended for so long."""
        self._set(zone, "slept", seconds)

    def end(self) -> None:
        """Every machine is well again."""
        for zone in self._zones:
            for fault in set(FAULTS) - {"slept"}:
                self._set(zone, fault, 0)

    def _set(self, zone: str, fault: str, value: int) -> None:
        # In place: the process has the file mapped.
        with (self._folder / zone).open("r+b") as file:
            file.seek(FAULTS.index(fault) * FIELD.size)
            file.write(FIELD.pack(value))
