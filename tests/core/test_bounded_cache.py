"""A full cache stays within its weight, and keys that are used in turn go on hitting."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.bounded_cache import BoundedCache


@pytest.mark.parametrize("keys, least", [(1_000, 1), (1_001, 0.99), (1_250, 0.6), (2_000, 0.18)])
def test_hits_fall_gradually_when_more_keys_are_used_in_turn_than_fit(keys, least):
    cache, hits = BoundedCache(1_000), 0
    for turn in range(10):
        for key in range(keys):
            if key not in cache.entries:
                cache.put(key, turn)
            elif turn >= 5:
                hits += 1
    assert hits / (5 * keys) >= least


@given(st.lists(st.tuples(st.integers(0, 9), st.integers(1, 120)) | st.none()))
def test_it_has_each_keys_last_value_and_never_too_much(steps):
    cache, last = BoundedCache(100), {}
    for step in steps:
        if step is None:
            cache.clear()
            assert not cache.entries
            continue
        key, weight = step
        is_new, last[key] = key not in cache.entries, weight
        assert cache.put(key, weight, weight) == weight
        assert cache.entries.items() <= last.items()
        assert cache.weight == sum(cache.entries.values()) <= 100
        assert key in cache.entries or weight > 100 or not is_new
