"""A supervisor learns that its disk is full or hangs, and that it is well again."""

import asyncio

import pytest

from stator_core.problems import Cause
from stator_node.engine.supervisor.disk_watch import DiskWatch, FileProbe
from stator_node.interfaces import StorageFailed
from stator_node.memory import MemoryItemStore
from stator_node.problems import Problems
from support.virtual_time import run

FULL = "IO error: No space left on device"


class Watched:
    def __init__(self):
        self.store, self.problems = MemoryItemStore(), Problems()
        self.probe_seconds, self.probe_error = 0.0, None
        self.watch = DiskWatch(self.store, self.probe, self.problems, "the supervisor")
        self.task = asyncio.create_task(self.watch.run())

    async def probe(self):
        await asyncio.sleep(self.probe_seconds)
        if self.probe_error is not None:
            raise self.probe_error

    async def causes_after(self, seconds):
        await asyncio.sleep(seconds)
        return [each.cause for each in self.problems]


def test_a_full_disk_is_found_while_nothing_is_written():
    async def story():
        disk = Watched()
        disk.probe_error = OSError(28, "No space left on device")
        assert await disk.causes_after(2.1) == [Cause.DISK_FULL]
        disk.watch.check()  # The database may still have room in its log.
        disk.store.fail_with = FULL
        with pytest.raises(StorageFailed):
            disk.watch.check()

        disk.probe_error = disk.store.fail_with = None
        assert await disk.causes_after(2.1) == [] and not disk.watch.trouble

    run(story())


def test_a_failed_write_counts_until_the_store_has_taken_writes_for_a_while():
    async def story():
        disk = Watched()
        disk.store.fail_with = "IO error: Input/output error"
        disk.watch.write_failed(StorageFailed(disk.store.fail_with))
        assert await disk.causes_after(60) == [] and "Input/output" in disk.watch.trouble

        disk.store.fail_with = None
        await asyncio.sleep(7)
        assert disk.watch.trouble
        await asyncio.sleep(5)
        assert not disk.watch.trouble

    run(story())


def test_a_disk_hangs_from_an_overdue_sync_until_a_quick_one():
    async def story():
        disk = Watched()
        disk.probe_seconds = 4.0
        assert await disk.causes_after(17.5) == []
        disk.probe_seconds = 20.0
        assert await disk.causes_after(6) == [Cause.DISK_HANGING]
        with pytest.raises(StorageFailed, match="hangs"):
            disk.watch.check()
        for _ in range(40):
            assert await disk.causes_after(1) == [Cause.DISK_HANGING]

        disk.probe_seconds = 0.0
        assert await disk.causes_after(25) == [] and not disk.watch.trouble

    run(story())


def test_the_probe_leaves_no_file_and_tells_what_the_disk_said(tmp_path):
    async def story():
        await FileProbe(tmp_path)()
        with pytest.raises(FileNotFoundError):
            await FileProbe(tmp_path / "gone")()

    asyncio.run(story())
    assert not list(tmp_path.iterdir())
