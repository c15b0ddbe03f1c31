"""The statistics of a period, and percentiles."""

from bisect import bisect_left
from functools import reduce
from math import ceil

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.monitoring.cloudwatch import members
from stator_core.features.monitoring.cloudwatch.statistics import statistic
from stator_core.model.samples import LATENCY_MILLISECONDS, Point, of_table, value
from support.monitoring.metric_requests import statistics
from support.monitoring.past_minutes import BEGIN, minutes


def latency(milliseconds):
    place = bisect_left(LATENCY_MILLISECONDS, milliseconds)
    return value(milliseconds)._replace(buckets=(0,) * place + (1,))


def test_periods_begin_in_the_minute_of_the_start_and_the_end_does_not_count():
    span = {"StartTime": BEGIN + 119.5, "EndTime": BEGIN + 300}

    assert statistics(Period=120, Statistics=list(members.STATISTICS), **span) == [
        {"Timestamp": BEGIN + 60, "Unit": "Count", "SampleCount": 1}
        | {"Average": 2, "Sum": 2, "Minimum": 2, "Maximum": 2},
        {"Timestamp": BEGIN + 180, "Unit": "Count", "SampleCount": 4}
        | {"Average": 8.5, "Sum": 34, "Minimum": 4, "Maximum": 20},
    ]


@given(st.lists(st.floats(0.01, 30_000), min_size=1), st.integers(0, 100))
def test_a_percentile_lies_in_the_bucket_of_the_true_one(values, percent):
    true = sorted(values)[max(0, ceil(percent / 100 * len(values)) - 1)]
    bounds, place = (0, *LATENCY_MILLISECONDS, 30_000), bisect_left(LATENCY_MILLISECONDS, true)

    told = statistic(f"p{percent}", reduce(Point.plus, map(latency, values)))

    low, high = max(bounds[place], min(values)), min(bounds[place + 1], max(values))
    assert low - 1e-9 <= told <= high + 1e-9


def test_percentiles_are_given_where_a_distribution_is_kept_or_all_values_are_equal():
    name = "SuccessfulRequestLatency"
    point = reduce(Point.plus, map(latency, (11, 12, 13, 21)))
    asked = {"Statistics": None, "ExtendedStatistics": ["p50", "p99.9"]}

    [found] = statistics({of_table(name, "a"): minutes(point)}, MetricName=name, **asked)

    assert found["Unit"] == "Milliseconds"
    assert found["ExtendedStatistics"] == {"p50": 16, "p99.9": pytest.approx(20.99)}
    assert [each["ExtendedStatistics"]["p50"] for each in statistics(**asked)] == [1, 2, 4, 6]
