"""When reads are checked."""

from __future__ import annotations

import asyncio

from stator_node.engine.disk_reads.misses import NotInMemory
from stator_node.engine.disk_reads.waiting import COLD_SECONDS, LOOK_SECONDS
from support.storage.slow_reads import SlowReads
from support.virtual_time import run


def slow_reads(device=lambda: 0):
    slow = SlowReads(asyncio.get_running_loop())
    slow.blocks_read, slow.disk_reads._device_was = device, device()
    return slow, slow.disk_reads


def load(slow, *keys, size=0):
    return slow.disk_reads.load(NotInMemory(slow.of_keys([("items", key) for key in keys])), size)


async def checked_of_100(disk, between_looks=10):
    """Of requests that come evenly."""
    count = 0
    for _ in range(100):
        await asyncio.sleep(LOOK_SECONDS / between_looks * 1.001)
        disk.begin()
        count += disk.is_checking
    return count


def test_all_requests_are_checked_only_while_the_process_reads_its_disk():
    async def main():
        blocks = [5]
        _, disk = slow_reads(lambda: blocks[0])
        await checked_of_100(disk)
        assert await checked_of_100(disk) == 10
        blocks[0] += 8
        assert await checked_of_100(disk) == 100
        await asyncio.sleep(COLD_SECONDS)
        assert await checked_of_100(disk) == 10

    run(main())


def test_few_requests_are_all_checked_so_that_a_first_read_may_hang():
    async def main():
        _, disk = slow_reads()
        assert await checked_of_100(disk, between_looks=4) == 100

    run(main())


def test_reads_that_only_wait_for_the_processor_do_not_keep_all_requests_checked():
    """Threads cost processor, so a busy process would never get away from them."""

    async def main():
        slow, disk = slow_reads()
        for number in range(100):
            slow._seconds = lambda number=number: (number + 1) * LOOK_SECONDS / 4
            load(slow, b"%d" % number)
        await checked_of_100(disk)
        assert await checked_of_100(disk) == 10

    run(main())


def test_a_read_that_hangs_has_all_requests_checked_though_no_block_has_come():
    async def main():
        slow, disk = slow_reads()
        slow.hanging = []
        load(slow, b"a")
        await asyncio.sleep(LOOK_SECONDS)
        assert await checked_of_100(disk) == 100

    run(main())


def test_a_busy_and_warm_process_need_not_be_told_of_most_requests():
    async def main():
        _, disk = slow_reads()
        told = checked = 0
        for number in range(2_000):
            await asyncio.sleep(LOOK_SECONDS / 100 * 1.001)
            if disk.is_watching:
                disk.begin()
                told += number >= 1_000
                checked += number >= 1_000 and disk.is_checking
        assert (told, checked) == (90, 10)

    run(main())
