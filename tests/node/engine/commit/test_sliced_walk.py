"""A walk in slices meets every entry once, and writes only while it may."""

from __future__ import annotations

import asyncio

from stator_core.engine.scheduling import WorkClass
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.commit.sliced_walk import SlicedWalk
from stator_node.memory import ManualClock, MemoryItemStore
from support.storage.slow_reads import SlowReads
from support.virtual_time import run

KEYS = [b"%03d" % number for number in range(300)]
ALL = b"", b"\xff"


class Sweep:
    """Removes all that it is given."""

    def __init__(self) -> None:
        self.store = MemoryItemStore()
        self.store.write([("expiries", key, b"") for key in KEYS], sync=True)
        self.commit = GroupCommit(self.store, asyncio.get_running_loop(), ManualClock(), sync=False)
        self.walk = SlicedWalk(self.store, "expiries")
        self.slices: list[list[bytes]] = []

    def stage(self, entries):
        self.slices.append([key for key, _ in entries])
        return self.commit.stage_beside([("expiries", key, None) for key in self.slices[-1]])

    async def batch(self, count: int, bounds=lambda: ALL) -> bool:
        return await self.walk.write_batch(self.commit, WorkClass.JOBS, count, bounds, self.stage)

    def left(self) -> list[bytes]:
        return [key for key, _ in self.store.cursor("expiries", *ALL)]


def test_a_batch_has_several_slices_and_is_written_when_it_returns():
    async def main():
        sweep = Sweep()

        assert await sweep.batch(100)
        assert [len(each) for each in sweep.slices] == [51, 51]
        assert sweep.left() == KEYS[102:]
        assert not await sweep.batch(1_000)
        assert sweep.walk.is_over
        assert [key for each in sweep.slices for key in each] == KEYS

    run(main())


def test_bounds_that_shrink_or_go_between_two_slices_are_kept():
    async def main():
        sweep = Sweep()

        assert not await sweep.batch(1_000, iter([ALL, (b"200", b"\xff"), None]).__next__)
        assert not sweep.walk.is_over
        assert sweep.left() == KEYS[51:200] + KEYS[251:]

    run(main())


def test_an_entry_at_which_the_caller_breaks_off_comes_again():
    async def main():
        walk = Sweep().walk

        assert next(walk.entries(*ALL))[0] == KEYS[0]
        assert [key for key, _ in walk.entries(*ALL)] == KEYS[:1]  # It is in no slice.
        assert next(walk.entries(*ALL))[0] == KEYS[1]

    run(main())


def test_bounds_that_go_while_the_entries_are_loaded_are_kept():
    async def main():
        sweep, disk = Sweep(), SlowReads(asyncio.get_running_loop())
        disk.disk_reads.serve(sweep.store)

        assert not await sweep.batch(100, lambda: None if disk.loaded else ALL)
        assert (disk.begun, sweep.left()) == (1, KEYS)

    run(main())
