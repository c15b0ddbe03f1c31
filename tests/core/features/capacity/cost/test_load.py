"""From units by minute to rates."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.capacity.cost.load import Load, Measured, load_of, measured, spans_of


def test_spans_are_counted_once_within_the_window_and_by_the_hour():
    told = [(0, 60), (60, 59.5), (240, 190), (3_540, 20), (3_600, 60), (3_960, 7)]

    spans = spans_of(told, 10, 3_970)

    assert spans == [(10, 300), (3_580, 3_660), (3_963, 3_970)]
    assert measured(spans, 100) == ({0: 220, 3_600: 67}, {3_540, 3_960})


def test_auto_scaling_holds_each_hours_peak_at_seventy_percent():
    minutes = [(0, 60 * 70), (60, 60 * 2), (3_600, 60 * 7)]

    load = load_of(minutes, measured([(0, 10_800)], 0))

    assert load == pytest.approx(Load(60 * 79 / 10_800, 70, (100 + 10 + 1) / 3))


def test_what_piled_up_while_nobody_measured_is_no_peak():
    minutes = [(0, 600), (600, 6_000), (660, 600)]

    assert load_of(minutes, measured([(0, 60), (600, 1_740)], 0))[:2] == (6, 10)


def test_a_second_counts_as_a_minute_and_nothing_as_one_unit():
    assert load_of([(0, 30)], Measured({0: 1})).mean == 0.5
    assert load_of([], Measured({})) == Load(0, 0, 1)


@given(
    st.dictionaries(st.integers(0, 200).map(lambda n: n * 60), st.integers(1, 10**6)),
    st.integers(0, 12_000),
)
def test_the_mean_is_the_least_of_the_three(minutes, start):
    load = load_of(minutes.items(), measured([(0, 12_060)], start))

    assert load.mean <= min(load.peak, load.scaled)
