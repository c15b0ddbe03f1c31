"""The bound in bytes holds, also as Python counts them, and what is unused longest goes first."""

import tracemalloc

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.cache.entries import Entries, Entry


def entry(key, size=100, group=b""):
    made = Entry(bytes(size))
    made.key, made.group, made.leases, made.table, made.expires = key, group, (), None, float(size)
    return made


def test_the_entry_that_was_unused_longest_goes_first():
    entries = Entries(3 * entry(b"a").size)
    for key in (b"a", b"b", b"c"):
        entries.put(entry(key))

    entries.touch(b"a")
    entries.put(entry(b"d"))

    assert [key for key in (b"a", b"b", b"c", b"d") if entries.get(key)] == [b"a", b"c", b"d"]
    assert entries.evicted_bytes == entry(b"b").size


def test_one_that_is_too_large_drops_what_its_key_had_and_nothing_else():
    entries = Entries(5_000)
    entries.put(entry(b"a"))
    entries.put(entry(b"b"))

    entries.put(entry(b"a", 5_000))

    assert entries.get(b"a") is None and entries.get(b"b")


def test_an_encoding_counts_while_its_entry_is_kept():
    entries, kept, replaced = Entries(5_000), entry(b"a"), entry(b"a")
    entries.put(replaced)
    entries.put(kept)
    before = entries.bytes

    entries.keep_encoded(kept, b"123")
    entries.keep_encoded(replaced, b"12345")

    assert (entries.bytes - before, kept.encoded, replaced.encoded) == (3, b"123", None)


STEP = st.tuples(st.sampled_from("ppedg"), st.binary(max_size=1), st.integers(0, 3_000))


@given(st.lists(STEP, max_size=60))
def test_the_bytes_are_those_of_the_entries_and_within_the_bound(steps):
    entries = Entries(6_000)
    for kind, key, size in steps:
        group = b"g" * (size % 3)
        if kind == "p":
            entries.put(entry(key, size, group))
        elif kind == "e" and (found := entries.get(key)) is not None:
            entries.keep_encoded(found, bytes(size))
        elif kind == "d":
            entries.drop(key)
        elif kind == "g" and group:
            entries.drop_group(group)
        kept = [it for key in {each[1] for each in steps} if (it := entries.get(key)) is not None]
        assert entries.bytes == sum(each.size for each in kept) <= 6_000
        assert not (kind == "g" and group and group in {each.group for each in kept})


@pytest.mark.long
@pytest.mark.parametrize("size, is_page", [(2, False), (2, True), (5_000, True)])
def test_python_needs_no_more_than_the_bound(size, is_page):
    entries = Entries(2**20)
    tracemalloc.start()
    try:
        for number in range(4_000):
            entries.put(entry(b"%020d" % number, size, b"%012d" % number if is_page else b""))
        taken, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()

    assert 2**19 < taken <= 2**20
