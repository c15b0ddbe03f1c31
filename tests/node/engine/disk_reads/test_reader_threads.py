"""Real threads: reads overlap, and each is told once, whatever it raises."""

from __future__ import annotations

import asyncio
import sys
import threading
from collections import deque
from functools import partial
from pathlib import Path

import pytest

from stator_node.engine.disk_reads.misses import Miss
from stator_node.engine.disk_reads.reader_threads import THREADS_MAX, ReaderThreads


async def loaded_all(misses):
    told = asyncio.Queue()
    threads = ReaderThreads(asyncio.get_running_loop(), lambda miss, _: told.put_nowait(miss))
    for miss in misses:
        threads.begin(miss)
    async with asyncio.timeout(60):
        found = [await told.get() for _ in misses]
    started = [each for each in threading.enumerate() if each.name == "reader"]
    threads.close()
    assert told.empty()
    return found, started


def test_as_many_reads_wait_at_once_as_there_may_be_threads():
    barrier = threading.Barrier(THREADS_MAX, timeout=30)
    misses = [Miss(lambda _: barrier.wait(), (number,)) for number in range(3 * THREADS_MAX)]

    found, started = asyncio.run(loaded_all(misses))

    assert not barrier.broken
    assert set(found) == set(misses)
    assert len(started) == THREADS_MAX


def test_a_read_that_fails_is_told_like_any_other():
    misses = [Miss(divmod, (1, number % 2)) for number in range(2_000)]

    found, _ = asyncio.run(loaded_all(misses))

    assert sorted(each.arguments for each in found) == sorted(each.arguments for each in misses)


def test_a_read_that_is_queued_behind_reads_that_hang_gets_a_thread_of_its_own():
    async def main():
        told, free = asyncio.Queue(), threading.Event()
        threads = ReaderThreads(asyncio.get_running_loop(), lambda miss, _: told.put_nowait(miss))
        for _ in range(20):
            threads.begin(Miss(free.wait, ()))
        threads.begin(quick := Miss(int, ()))
        try:
            assert await asyncio.wait_for(told.get(), 60) == quick
        finally:
            free.set()
            threads.close()

    asyncio.run(main())


def test_old_reads_are_woken_although_a_thread_takes_one_amid_the_look_at_the_queue():
    class Raced(deque):
        def __iter__(self):
            iterator = super().__iter__()
            self.popleft()
            return iterator

        def __getitem__(self, at):
            self.popleft()
            return super().__getitem__(at)

    async def main():
        threads = ReaderThreads(asyncio.get_running_loop(), lambda *_: None)
        threads._queued = Raced([(Miss(int, ()), 0.0)] * 6)
        threads._wake_for_old_reads()
        woken = len(threads._threads)
        threads.close()
        assert woken

    asyncio.run(main())


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux counts context switches in /proc")
def test_a_lone_read_wakes_only_one_of_the_idle_threads():
    def switches(threads):
        """Return each thread's counts of context switches, once all of them sleep."""
        files, before = [Path(f"/proc/self/task/{it.native_id}/status") for it in threads], None
        while True:
            texts = [each.read_text() for each in files]
            counts = [it.partition("voluntary")[2] for it in texts if "(sleeping)" in it]
            if counts == before and len(counts) == len(files):
                return counts
            before = counts

    async def main():
        told, barrier, woken = asyncio.Queue(), threading.Barrier(3, timeout=30), []
        threads = ReaderThreads(asyncio.get_running_loop(), lambda miss, _: told.put_nowait(miss))
        for _ in range(3):
            threads.begin(Miss(barrier.wait, ()))
        for _ in range(3):
            await told.get()
        for _ in range(9):
            before = switches(threads._threads)
            threads.begin(Miss(int, ()))
            await told.get()
            woken.append(sum(map(str.__ne__, before, switches(threads._threads))))
        threads.close()
        return woken

    assert sorted(asyncio.run(main()))[4] == 1


def test_threads_poll_for_the_interpreter_less_often_while_several_read(request):
    async def main():
        told, free, intervals = asyncio.Queue(), threading.Event(), []
        threads = ReaderThreads(asyncio.get_running_loop(), lambda miss, _: told.put_nowait(miss))
        for _ in range(3):
            threads.begin(Miss(free.wait, ()))
            intervals.append(sys.getswitchinterval())
        free.set()
        for _ in range(3):
            await told.get()
        threads.close()
        return [*intervals, sys.getswitchinterval()]

    request.addfinalizer(partial(sys.setswitchinterval, sys.getswitchinterval()))
    sys.setswitchinterval(0.0001)

    assert asyncio.run(main()) == pytest.approx([0.0001, 0.002, 0.002, 0.0001], rel=0.02)
