"""A scan is given up when half of the disk's free room is gone."""

import asyncio

from stator_node.engine.storage.worker.scan_room import RoomWatch
from support import virtual_time


def seconds_until_given_up(*free, closed_after=10.5):
    left, times = list(free), []

    def free_bytes():
        if isinstance(found := left.pop(0) if left[1:] else left[0], OSError):
            raise found
        return found

    async def story():
        now = asyncio.get_running_loop().time
        began, watch = now(), RoomWatch(free_bytes, lambda: times.append(round(now() - began)))
        await asyncio.sleep(closed_after)
        watch.close()
        await asyncio.sleep(10)

    virtual_time.run(story())
    return times


def test_a_scan_ends_once_when_half_of_the_room_is_gone():
    assert seconds_until_given_up(100, 60, 50, 49) == [3]


def test_a_disk_that_was_nearly_full_before_is_still_scanned():
    assert seconds_until_given_up(3) == []


def test_a_failed_measurement_is_passed_over():
    assert seconds_until_given_up(OSError(), 100, OSError(), 10) == [3]


def test_a_scan_that_has_ended_is_left_alone():
    assert seconds_until_given_up(100, 100, 0, closed_after=1.5) == []
