"""Finds out whether a supervisor's disk is full or hangs, also while nothing is being written."""

from __future__ import annotations

import asyncio
import logging
import os
import tempfile
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Final

from stator_core.problems import Cause
from stator_node.engine.commit.sync_thread import SyncThread
from stator_node.interfaces import ItemStore, StorageFailed
from stator_node.problems import Problems

logger = logging.getLogger(__name__)

PROBE_SECONDS: Final = 2.0
PROBE_BYTES: Final = 16 * 1024
LOOK_SECONDS: Final = 0.5
HANGING_LOOKS: Final = 10  # Looks are counted, not seconds, so a stopped process blames no disk.
# A failed write counts for this many probes, as a smaller one may succeed.
FAILED_PROBES: Final = 5
_NO_RECORD: Final = b"probe"
_OF_FULL_DISKS: Final = ("No space left", "quota exceeded", "bytes are free")

Probe = Callable[[], Awaitable[None]]  # raises OSError or StorageFailed


class FileProbe:
    """Writes and syncs a nameless file in a thread, where a disk that hangs stops nothing else."""

    _done: asyncio.Future[None]

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._thread = SyncThread(self._write, asyncio.get_running_loop(), self._ended)

    async def __call__(self) -> None:
        self._done = asyncio.get_running_loop().create_future()
        self._thread.begin()
        await self._done

    def _write(self) -> None:
        with tempfile.TemporaryFile(dir=self._folder) as file:
            file.write(os.urandom(PROBE_BYTES))  # Zeros might take no room.
            file.flush()
            os.fsync(file.fileno())

    def _ended(self, error: BaseException | None) -> None:
        if self._done.done():
            return
        if error is None:
            self._done.set_result(None)
        else:
            self._done.set_exception(error)


class DiskWatch:
    """`trouble` describes what is wrong with the disk, or is empty. Start `run` as a task."""

    def __init__(self, store: ItemStore, probe: Probe, problems: Problems, name: str) -> None:
        """`name` is what problems call this supervisor."""
        self.trouble = ""
        self._store = store
        self._probe = probe
        self._problems = problems
        self._name = name
        self._is_overdue = False
        self._failure = ""  # of the store's last write that failed
        self._failed_probes = 0

    def write_failed(self, error: StorageFailed) -> None:
        self._failure, self._failed_probes = str(error), FAILED_PROBES
        self._refuses(self._failure)

    def check(self) -> None:
        """Raises StorageFailed if the control store could not be loaded into the directory now."""
        if self._is_overdue:
            raise StorageFailed(self.trouble)
        if self.trouble:
            self._write_nothing()

    async def run(self) -> None:
        while True:
            await self._round()
            await asyncio.sleep(PROBE_SECONDS)

    async def _round(self) -> None:
        try:
            was_overdue = await self._wait_for_probe()
            if self._failed_probes:
                self._write_nothing()
                self._failed_probes -= 1
        except (OSError, StorageFailed) as error:
            self._refuses(str(error))
            return
        if self._failed_probes:
            self._refuses(self._failure)
        elif not was_overdue:  # A disk that is always slow is not well between two probes.
            self.trouble = ""
            self._problems.clear(Cause.DISK_FULL)
            self._problems.clear(Cause.DISK_HANGING)

    async def _wait_for_probe(self) -> bool:
        """Probe the disk, and return whether that took too long."""
        probing, looks = asyncio.ensure_future(self._probe()), 0
        try:
            while not (await asyncio.wait([probing], timeout=LOOK_SECONDS))[0]:
                looks += 1
                if looks >= HANGING_LOOKS:
                    self._is_overdue, self.trouble = True, "its disk hangs"
                    said = f"A sync of the disk of {self._name} has taken"
                    self._problems.set(Cause.DISK_HANGING, f"{said} {looks * LOOK_SECONDS:.0f} s.")
        finally:
            self._is_overdue = False
            probing.cancel()
        probing.result()
        return looks >= HANGING_LOOKS

    def _write_nothing(self) -> None:
        """Delete a key that does not exist. After a failure this makes the store try to reopen."""
        self._store.write([("meta", _NO_RECORD, None)], sync=False)

    def _refuses(self, error: str) -> None:
        before, self.trouble = self.trouble, f"its disk takes no write ({error})"
        if any(text in error for text in _OF_FULL_DISKS):
            self._problems.set(Cause.DISK_FULL, f"The disk of {self._name} is full: {error}")
        elif self.trouble != before:
            logger.error("the directory takes no write: %s", error)
