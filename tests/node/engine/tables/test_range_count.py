"""The size of a range: exact where it is small, close where it is large, and seldom walked."""

from __future__ import annotations

import random

import pytest

from stator_core.engine.partitions.state import place_key
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.tables.range_count import (
    SAMPLE_ENTRIES,
    CountedRange,
    RangeSize,
    Sample,
    Walk,
    carried_on,
    is_walk_due,
)
from stator_node.memory import MemoryItemStore

SEEN = RangeSize(1_000, 10_000)
WALK = Walk(RangeSize(5_000_000, 50_000_000), RangeSize(4_000_000, 40_000_000), ended=10_000.0)


def sample_of(hashes, each=1, start=0, payload=b"{}"):
    store, chance = MemoryItemStore(), random.Random(1)
    stored = item_format.encode(b"", payload, 10, 0)
    places = [place_key(1, chance.randrange(start, HASH_SPACE)) for _ in range(hashes)]
    keys = [place + b"%d" % number for place in places for number in range(each)]
    store.write([("items", key, stored) for key in keys], sync=True)
    return CountedRange("items", place_key(1, start), place_key(1, HASH_SPACE)).sample(store)


def grown(percent):
    return Sample(SEEN, False, RangeSize(*(each * percent // 100 for each in WALK.estimate)))


@pytest.mark.parametrize("count", [0, 1, SAMPLE_ENTRIES])
def test_a_small_range_is_exact_whatever_was_walked(count):
    assert carried_on(WALK, sample_of(count)) == (count, 10 * count)


@pytest.mark.parametrize("start", [0, HASH_SPACE // 4 * 3])
def test_a_large_range_is_estimated_from_its_beginning(start):
    sample = sample_of(8_000, start=start)

    assert sample.seen == SEEN
    assert carried_on(None, sample) == pytest.approx((8_000, 80_000), rel=0.1)


def test_a_few_large_collections_give_no_estimate_and_never_nothing():
    sample = sample_of(3, each=700)

    assert carried_on(None, sample) == SEEN
    assert carried_on(WALK, sample) == WALK.found
    assert not is_walk_due(WALK, sample, 4_999_999, WALK.ended)
    assert is_walk_due(WALK, sample, 5_000_000, WALK.ended)


def test_of_large_items_a_sample_reads_few():
    assert sample_of(500, payload=bytes(400_000)).seen.entries == 21


@pytest.mark.parametrize("percent", [90, 100, 110])
def test_what_was_walked_moves_as_the_estimate_does(percent):
    assert carried_on(WALK, grown(percent)).entries == 50_000 * percent


@pytest.mark.parametrize(
    "percent, changes, seconds, due",
    [
        (110, 10**9, 4_999, False),
        (100, 1, 5_000, True),
        (100, 1, -5_000, True),
        (100, 0, 10**6, False),
        (130, 1, 0, True),
        (70, 1, 0, True),
    ],
)
def test_a_walk_is_due_after_a_long_rest_or_a_large_change(percent, changes, seconds, due):
    assert is_walk_due(WALK, grown(percent), changes, WALK.ended + seconds) is due
