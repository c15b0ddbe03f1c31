"""The sketch against exact counts: its bound holds however streams are split and merged."""

from __future__ import annotations

import random
from collections import Counter

from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.monitoring.insights.sketch import SIZE, Sketch

# Units are whole or half, so that floats add them exactly.
EVENTS = st.lists(st.tuples(st.integers(0, 25), st.integers(1, 800).map(lambda n: n / 2)))
PARTS = st.lists(st.tuples(EVENTS, st.sampled_from([1.0, 3.0]), st.integers(0, 9)), max_size=8)


def check(sketch, exact, size):
    assert sketch.total == exact.total()
    assert sketch.error <= sketch.total / (size + 1)
    assert sketch.counts.keys() <= exact.keys()
    for key, weight in exact.items():
        assert 0 <= weight - sketch.counts.get(key, 0) <= sketch.error


@given(st.integers(1, 6), PARTS)
def test_the_bound_holds_for_any_tree_of_merges(size, parts):
    made = []
    for events, factor, partner in parts:
        sketch, exact = Sketch(size), Counter()
        for key, weight in events:
            sketch.add(key, weight)
            exact[key] += weight
            assert len(sketch.counts) <= 2 * size
        check(sketch, exact, size)
        if made:
            other, others = made.pop(partner % len(made))
            sketch.merge(other, factor)
            exact.update({key: weight * factor for key, weight in others.items()})
            check(sketch, exact, size)
            sketch.trim()
            assert len(sketch.counts) <= size
            check(sketch, exact, size)
        made += [(sketch, exact)] * (1 + partner % 2)


def test_as_many_keys_as_its_size_are_counted_exactly():
    sketch = Sketch()
    for key in [*range(SIZE), 7, 7, 3]:
        sketch.add(key, 1)
    sketch.trim()

    assert (sketch.error, len(sketch.counts), sketch.top(2)) == (0, SIZE, [(7, 3), (3, 2)])


def test_a_key_with_two_percent_is_found_among_twenty_thousand_others():
    keys = [*range(19_600), *["hot"] * 400]
    random.Random(1).shuffle(keys)
    whole = Sketch()
    for start in range(0, len(keys), 1_000):
        part = Sketch()
        for key in keys[start : start + 1_000]:
            part.add(key, 1)
        part.trim()
        whole.merge(part)
        whole.trim()

    assert whole.top(1)[0][0] == "hot"
    check(whole, Counter(keys), SIZE)
