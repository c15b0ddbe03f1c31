"""Metrics are taken at one moment, and only so many of them."""

from __future__ import annotations

import itertools

import pytest

from stator_core.exposition import SERIES_MAX, Buckets, Family, Histogram, by, one, taken


def test_what_was_taken_does_not_move_with_what_is_counted_later():
    histogram = Histogram((0.1, 1.0))
    for value in (0.05, 0.1, 0.5, 9.0):
        histogram.add(value)

    (family,) = taken([Family("t", "histogram", "h", iter(histogram.samples({"of": "x"})))])
    histogram.add(0.5)

    assert family.samples == [({"of": "x"}, Buckets((0.1, 1.0), (2, 1, 1), 9.65))]


def test_families_of_one_name_become_one():
    (family,) = taken(Family("f", "gauge", "h", by("zone", {zone: 1})) for zone in "ab")

    assert family.samples == by("zone", {"a": 1, "b": 1})


def test_an_endless_family_is_cut_and_named():
    endless = (({"table": str(number)}, 1) for number in itertools.count())
    full = Family("full", "gauge", "h", one(1) * SERIES_MAX)

    cut, whole, said = taken([Family("endless", "gauge", "h", endless), full])

    assert (len(cut.samples), whole) == (SERIES_MAX, full)
    assert (said.name, said.samples) == ("stator_metrics_truncated", by("family", {"endless": 1}))


@pytest.mark.parametrize("bounds", [(1.0, 0.5), (1.0, 1.0)])
def test_bounds_rise(bounds: tuple[float, ...]) -> None:
    with pytest.raises(AssertionError):
        Histogram(bounds)
