"""Empty ranges grow by reads, shrink by puts, and are bounded in number."""

from stator_node.engine.storage.empty_ranges import RANGES_MAX, EmptyRanges


def test_overlapping_ranges_become_one_and_a_put_ends_it():
    ranges = EmptyRanges()
    ranges.extend(b"d", b"h")
    ranges.extend(b"b", b"e")
    assert [ranges.end_from(each) for each in (b"a", b"b", b"h", b"i")] == [None, b"h", b"h", None]

    ranges.note_put(b"c")

    assert [ranges.end_from(each) for each in (b"b", b"d")] == [b"c", None]


def test_only_so_many_are_kept():
    ranges = EmptyRanges()
    for number in range(2 * RANGES_MAX):
        ranges.extend(b"%05d" % number, b"%05dz" % number)

    assert len(ranges.starts) == RANGES_MAX
    assert all(ranges.end_from(each) == each + b"z" for each in ranges.starts)
