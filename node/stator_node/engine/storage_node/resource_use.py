"""Measures what a storage process takes of its processor, and the size of its disk.

Out: a member of the node's report, by which the operator sizes a pool. The figures are of the last
whole window, so a report changes by them only once in that time.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from pathlib import Path

from stator_node.interfaces import Clock

WINDOW_SECONDS = 10.0


class ResourceUse:
    """`processor_seconds`: what all threads of the process have taken so far."""

    def __init__(
        self, folder: Path, clock: Clock, processor_seconds: Callable[[], float] = time.process_time
    ) -> None:
        self._folder = folder
        self._clock = clock
        self._processor_seconds = processor_seconds
        self._begin_window(0.0)

    def report(self) -> dict[str, float]:
        passed = self._clock.monotonic() - self._began
        if passed >= WINDOW_SECONDS:
            self._begin_window((self._processor_seconds() - self._taken) / passed)
        return self._figures

    def _begin_window(self, cores: float) -> None:
        self._began, self._taken = self._clock.monotonic(), self._processor_seconds()
        disk = os.statvfs(self._folder)  # A volume may grow under its pod.
        self._figures = {"cores": round(cores, 3), "disk_bytes": disk.f_blocks * disk.f_frsize}
