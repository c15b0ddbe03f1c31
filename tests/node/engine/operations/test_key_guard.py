"""A partition holds its first hash and not its end, and each kind of check minds locks."""

from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.descriptor import new_partition, range_between
from stator_core.engine.partitions.state import place_key
from stator_core.model.formats.transaction_format import lock_write
from stator_node.engine.commit.open_records import ItemsLocked, LockCheck
from stator_node.engine.operations.key_guard import IndexGuard, KeyGuard, OutsideRange
from support.engine.held_commit import lock_on


def key(place):
    return place_key(3, place) + b"item"


def read(start, end):
    return reading(place_key(3, start), place_key(3, end))


def reading(start, end, reverse=False):
    return SimpleNamespace(ranges=[(start, end)], index=None, reverse=reverse, goes_on=False)


def clipped(guard, read, start, end):
    guard.clip(read, (start, b""), (end, b""))
    return read


CHECKS = {
    "one": lambda guard, place: guard.check(key(place)),
    "several": lambda guard, place: guard.check_all([key(15), key(place)]),
    "query": lambda guard, place: guard.check_query(read(place, place + 1)),
    "scan": lambda guard, place: clipped(guard, read(0, 99), place, place + 1),
}


@pytest.fixture
def guard():
    return KeyGuard(lambda: (10, 20), lambda _: None)


@pytest.mark.parametrize("kind", CHECKS)
def test_only_the_hashes_of_its_range_pass(guard, kind):
    for place in (10, 19):
        CHECKS[kind](guard, place)
    for place in (9, 20):
        with pytest.raises(OutsideRange):
            CHECKS[kind](guard, place)


@pytest.mark.parametrize("kind", CHECKS)
def test_a_locked_item_does_not_pass(guard, kind):
    _, name, stored = lock_write(lock_on(key(12)))
    guard.locks = LockCheck({key(12)}, {name: stored}.get)

    CHECKS[kind](guard, 13)
    with pytest.raises(ItemsLocked):
        CHECKS[kind](guard, 12)


def test_a_scan_reads_no_more_than_its_part(guard):
    assert clipped(guard, read(0, 99), 12, 14).ranges == read(12, 14).ranges
    assert clipped(guard, read(0, 12), 12, 14).ranges == []


def test_a_read_of_a_local_index_minds_its_whole_collection_and_every_key_counts_as_traffic():
    noted, checked = [], []
    guard = KeyGuard(lambda: (10, 20), noted.append)
    guard.locks = SimpleNamespace(check=list, check_ranges=checked.extend)
    for index in (None, "local"):
        guard.check_query(SimpleNamespace(ranges=[(key(15), key(15) + b"z")], index=index))
    guard.check_all([key(11), key(12)])
    assert checked == [(key(15), key(15) + b"z"), (place_key(3, 15), place_key(3, 16))]
    assert noted == [15, 15, 11, 12]


def test_a_part_of_an_index_passes_only_its_own_keys_of_a_hash():
    noted = []
    part = new_partition(1, "Music/by-genre", 3, range_between((5, b"c"), (5, b"m")), ("n1",))
    guard = IndexGuard(lambda: part, noted.append)
    b, c, k, m, n = (place_key(3, 5) + each for each in (b"b", b"c", b"k", b"m", b"n"))

    guard.check(c)
    guard.check_query(reading(k, m))
    guard.check_query(reading(k, m, reverse=True))
    for outside in (b, m, key(4), key(6)):
        with pytest.raises(OutsideRange):
            guard.check(outside)
    for wider in (reading(b, k), reading(k, n)):
        with pytest.raises(OutsideRange):
            guard.check_query(wider)
    with pytest.raises(OutsideRange):
        guard.clip(reading(b, n), (5, b"c"), (5, b"n"))

    assert noted == [c, k, m]


@pytest.mark.parametrize(
    "start, end, reverse, goes_on",
    [(11, 14, False, True), (12, 15, False, False), (12, 15, True, True), (11, 14, True, False)],
)
def test_a_clipped_read_goes_on_from_another_part_only_if_it_began_there(
    guard, start, end, reverse, goes_on
):
    first, resumed = (reading(*read(start, end).ranges[0], reverse) for _ in range(2))
    resumed.goes_on = True

    assert [clipped(guard, it, 12, 14).goes_on for it in (first, resumed)] == [goes_on, True]


def test_a_part_of_an_index_passes_all_of_its_keys_and_fewer_after_a_split():
    parts = [
        new_partition(1, "Music/by-genre", 3, range_between((5, b"c"), (5, end)), ("n1",))
        for end in (b"m", b"k")
    ]
    guard, (c, m) = IndexGuard(lambda: parts[0], len), (place_key(3, 5) + it for it in (b"c", b"m"))
    guard.check_query(reading(c, m))
    guard.clip(reading(c, m), (5, b"c"), (5, b"m"))
    with pytest.raises(OutsideRange):
        guard.clip(reading(c, m), (5, b"b"), (5, b"m"))

    del parts[0]

    with pytest.raises(OutsideRange):
        guard.check_query(reading(c, m))
