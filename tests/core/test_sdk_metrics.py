"""The SDK's exporter shows families under their own names and labels, and adds none."""

from __future__ import annotations

import pytest

from stator_core.exposition import Buckets, Family, Histogram, by, one, text_of
from support.monitoring.metrics_page import MetricsPage
from support.monitoring.sdk_page import page


@pytest.mark.parametrize("is_disabled", ["false", "true"])
def test_a_page_has_a_head_and_a_line_for_each_set_of_labels(monkeypatch, is_disabled):
    """OTEL_SDK_DISABLED took nothing from the page of the last release."""
    monkeypatch.setenv("OTEL_SDK_DISABLED", is_disabled)
    families = [
        Family("up_total", "counter", "how often", by("zone", {"b": 2, "a": 1.5})),
        Family("none_yet", "gauge", "nothing", []),
    ]

    assert page(families) == (
        "# HELP up_total how often\n"
        "# TYPE up_total counter\n"
        'up_total{zone="a"} 1.5\n'
        'up_total{zone="b"} 2.0\n'
        "# HELP none_yet nothing\n"
        "# TYPE none_yet gauge\n"
    )


def test_a_size_keeps_its_last_byte():
    assert MetricsPage([Family("f", "gauge", "h", one(12_345_678_901))]).of("f") == 12_345_678_901


def test_what_a_label_says_cannot_end_it():
    told = MetricsPage([Family("f", "gauge", "h", by("name", {'a"b\\c\nd': 1}))])

    assert told.values_of("name") == {'a"b\\c\nd'}


def test_a_histogram_counts_up_to_each_bound_and_all():
    histogram = Histogram((0.1, 1.0))
    for value in (0.05, 0.1, 0.5, 9.0):
        histogram.add(value)

    lines = page([Family("t", "histogram", "h", histogram.samples({"of": "x"}))]).splitlines()

    assert lines[2:] == [
        't_bucket{le="0.1",of="x"} 2.0',
        't_bucket{le="1.0",of="x"} 3.0',
        't_bucket{le="+Inf",of="x"} 4.0',
        't_count{of="x"} 4.0',
        't_sum{of="x"} 9.65',
    ]


@pytest.mark.parametrize(
    "family",
    [
        Family("f", "gauge", 'a "b" \\ c\nd', by("name", {'a"b\\c\nü': 1, "": float("inf")})),
        Family("f_total", "counter", "h", one(0.25)),
        Family("f", "gauge", "h", []),
        Family("t", "histogram", "h", [({}, Buckets((0.5,), (1, 2), 4.5))]),
        Family("t", "histogram", "h", [({"z": "1", "a": ""}, Buckets((1, 2.0), (1, 0, 2), 4))]),
    ],
)
def test_a_server_writes_the_same_text_as_the_sdk(family):
    assert "".join(text_of(family)) == page([family])
