"""Times as text."""

from __future__ import annotations

from datetime import datetime

import pytest

from stator_core.times import time_text


@pytest.mark.parametrize(
    "seconds, precision, text",
    [
        (86_399.9996, "seconds", "1970-01-01T23:59:59Z"),
        (86_399.9996, "milliseconds", "1970-01-01T23:59:59.999Z"),
        (86_400, "microseconds", "1970-01-02T00:00:00.000000Z"),
        (86_400, "auto", "1970-01-02T00:00:00Z"),
        (0.5, "auto", "1970-01-01T00:00:00.500000Z"),
    ],
)
def test_finer_digits_are_cut_off_and_never_rounded_up(seconds, precision, text):
    assert time_text(seconds, precision) == text


def test_a_time_of_another_zone_is_written_in_utc():
    assert time_text(datetime.fromisoformat("2026-01-01T01:30:00+02:00")) == "2025-12-31T23:30:00Z"
