"""How far a snapshot by files has come."""

from itertools import combinations, product

from stator_core.engine.partitions import received
from stator_core.engine.partitions.received import Received, Replay, overlap, replay_of
from stator_core.model.formats.entry_format import EntryKind

REST = (("items", b"b", b"f"), ("indexes", b"b", b"f"))


def test_the_newest_index_never_goes_back():
    """A later file may come from a source that is behind the first."""
    files = Received(5, 5, REST).with_file(REST[1:], 9, 100).with_file((), 7, 10)

    assert files == Received(5, 9, (), 110)
    assert [files.replayed(each).newest for each in (8, 12)] == [9, 12]


def test_only_the_kinds_that_are_listed_spare_a_new_beginning():
    assert replay_of(EntryKind.MERGE) is replay_of(99) is Replay.BEGIN_ANEW
    assert replay_of(EntryKind.SPLIT) is Replay.PASS


def test_ranges_overlap_within_a_family():
    others = [("items", b"a", b"c"), ("items", b"f", b"g"), ("changes", b"a", b"z")]

    assert overlap(REST, others) == [("items", b"b", b"c")]


def test_a_difference_keeps_the_order_and_the_families():
    ranges = [("items", b"b", b"h"), ("changes", b"b", b"h")]
    others = [("items", b"f", b"g"), ("items", b"a", b"c"), ("changes", b"h", b"z")]

    left = [("items", b"c", b"f"), ("items", b"g", b"h"), ("changes", b"b", b"h")]
    assert received.difference(ranges, others) == left


def test_behind_a_key_lie_the_rest_of_its_range_and_the_later_ranges():
    ranges = [(family, b"b", b"h") for family in ("items", "indexes", "changes")]

    assert received.behind(ranges, "indexes", b"c") == [("indexes", b"c\0", b"h"), ranges[2]]


def test_it_is_stored_in_version_1_and_another_version_counts_as_nothing():
    stored = {"version": 1, "rest": [["items", "62", "66"]], "since": 5, "newest": 9, "bytes": 3}

    assert received.to_json(Received(5, 9, REST[:1], 3)) == stored
    assert received.from_json(stored) == Received(5, 9, REST[:1], 3)
    assert received.from_json({"version": 2}) is None


def test_a_difference_has_exactly_the_keys_that_no_other_range_has_and_no_empty_range():
    ranges = [("items", bytes([low]), bytes([high])) for low, high in combinations(range(5), 2)]

    def keys(ranges):
        return [key for _, low, high in ranges for key in range(*low, *high)]

    for own, *others in product(ranges, repeat=3):
        left = received.difference([own], others)
        assert keys(left) == [key for key in keys([own]) if key not in keys(others)]
        assert all(low < high for _, low, high in left)


def test_a_range_has_its_first_key_and_not_its_end():
    assert received.behind(REST, "items", b"b") == [("items", b"b\0", b"f"), REST[1]]
    assert received.behind(REST, "items", b"a") == received.behind(REST, "items", b"f") == [*REST]
