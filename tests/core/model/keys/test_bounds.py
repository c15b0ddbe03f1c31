"""Bounds compare as their stored keys do, and survive their text."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.model.keys.bounds import (
    FIRST_BOUND,
    LAST_BOUND,
    bound_between,
    bound_from_text,
    bound_key,
    bound_of,
    bound_text,
    bounds_of,
)

TABLE, NEXT = b"\0\0\0\7", b"\0\0\0\10"
HASHES = st.sampled_from((0, 1, 256, 2**64 - 1))
BOUNDS = st.tuples(HASHES, st.lists(st.sampled_from(b"\0\1a\xff"), max_size=4).map(bytes))


@given(BOUNDS, BOUNDS)
def test_bounds_compare_as_their_keys_do(one, other):
    assert (one < other) == (bound_key(7, one) < bound_key(7, other))
    assert bound_of(bound_key(7, one)) == one == bound_from_text(bound_text(one))
    assert bound_key(7, one) < bound_key(7, LAST_BOUND) == NEXT


@given(st.sets(BOUNDS, min_size=2, max_size=2))
def test_a_bound_between_two_keys_parts_them_and_is_no_longer_than_needed(pair):
    left, right = sorted(pair)
    place, rest = bound_between(bound_key(7, left), bound_key(7, right))

    assert left < (place, rest) <= right
    assert not rest or (place, rest[:-1]) <= left


@pytest.mark.parametrize(
    "start, end, bounds",
    [
        (TABLE, NEXT, (FIRST_BOUND, LAST_BOUND)),
        (TABLE + bytes(7) + b"\1key", NEXT, ((1, b"key"), LAST_BOUND)),
        (TABLE, TABLE + bytes(7) + b"\2k", (FIRST_BOUND, (2, b"k"))),
        (TABLE, TABLE + b"\1", (FIRST_BOUND, (1 << 56, b""))),
    ],
)
def test_the_bounds_of_a_read_follow_from_its_keys(start, end, bounds):
    assert bounds_of(start, end) == bounds


def test_the_text_of_a_hash_never_changes():
    assert bound_text(LAST_BOUND) == "10000000000000000"
    assert bound_from_text("ff") == (255, b"")
