"""How many requests wait, and for how long."""

from __future__ import annotations

import asyncio

import pytest

from stator_core.errors import ServiceUnavailable
from stator_node.engine.disk_reads import loads
from stator_node.engine.disk_reads.loads import WAIT_SECONDS_MAX
from stator_node.engine.disk_reads.misses import NotInMemory
from support.storage.slow_reads import SlowReads
from support.virtual_time import run


def slow_reads():
    slow = SlowReads(asyncio.get_running_loop())
    return slow, slow.disk_reads


def load(slow, *keys, size=0):
    return slow.disk_reads.load(NotInMemory(slow.of_keys([("items", key) for key in keys])), size)


def samples(disk):
    return {each.name: [value for _, value in each.samples] for each in disk.families()}


def test_a_request_goes_on_when_all_of_its_reads_have_ended_and_shares_them_with_others():
    async def main():
        slow, disk = slow_reads()
        slow.hanging = []
        both, one = load(slow, b"a", b"b", b"a"), load(slow, b"b")
        assert samples(disk)["stator_disk_reads_waiting"] == [2]
        first, second = slow.hanging

        slow.end(second, 0.002)
        assert (both.done, one.done) == (False, True)
        slow.end(first, 0.001)
        assert (both.done, both.error) == (True, None)
        assert samples(disk)["stator_disk_reads_waiting"] == [0]
        assert samples(disk)["stator_disk_read_seconds"][0].total == pytest.approx(0.003)

    run(main())


def test_each_request_waits_its_own_time_and_then_none_waits_for_that_read_until_it_ends():
    async def main():
        slow, disk = slow_reads()
        slow.hanging = []
        early = load(slow, b"a")
        await asyncio.sleep(1)
        late = load(slow, b"a")

        await asyncio.sleep(WAIT_SECONDS_MAX - 0.9)
        assert (type(early.error), late.done) == (ServiceUnavailable, False)
        await asyncio.sleep(1)
        assert type(late.error) is ServiceUnavailable
        assert list(disk._loads.loading.values()) == [[]]
        assert samples(disk)["stator_disk_reads_refused_total"] == [0, 2]

        assert type(load(slow, b"a").error) is ServiceUnavailable
        slow.end(*slow.hanging)
        slow.loaded.clear()
        assert not load(slow, b"a").done

    run(main())


@pytest.mark.parametrize("limit", ["REQUESTS_MAX", "REQUEST_BYTES_MAX", "MISSES_MAX"])
def test_beyond_a_limit_requests_are_refused_at_once(limit, monkeypatch):
    async def main():
        slow, _ = slow_reads()
        taken = [load(slow, bytes([number]), size=1) for number in range(4)]
        assert [each.done for each in taken] == [False, False, False, True]
        assert "Too many requests wait" in str(taken[3].error)
        await asyncio.sleep(0.1)
        assert not load(slow, b"more", size=1).done

    monkeypatch.setattr(loads, limit, 3)
    run(main())


def test_reads_that_hang_for_ever_do_not_pile_up(monkeypatch):
    async def main():
        slow, _ = slow_reads()
        slow.hanging = []
        for number in range(9):
            load(slow, bytes([number]))
            await asyncio.sleep(WAIT_SECONDS_MAX + 1)
        assert len(slow.hanging) == 3

    monkeypatch.setattr(loads, "MISSES_MAX", 3)
    run(main())


def test_no_request_goes_on_once_the_store_is_about_to_close():
    async def main():
        slow, disk = slow_reads()
        loaded = load(slow, b"a")
        disk.close()
        await asyncio.sleep(1)
        disk.begin()
        assert (loaded.done, disk.is_checking) == (False, False)

    run(main())


def test_requests_of_background_work_have_bounds_of_their_own(monkeypatch):
    async def main():
        slow, disk = slow_reads()
        missing = NotInMemory(slow.of_keys([("items", b"a")]))
        first, second = (disk.load(missing, is_background=True) for _ in range(2))

        assert (first.done, second.done, load(slow, b"b").done) == (False, True, False)
        assert samples(disk)["stator_disk_reads_refused_total"] == [1, 0]

    monkeypatch.setattr(loads, "REQUESTS_MAX", 1)
    run(main())
