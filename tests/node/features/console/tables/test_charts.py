"""Axes and lines."""

import pytest

from stator_node.features.console.tables.charts import Chart, Line
from stator_node.features.console.tables.series import SPANS

NOW = 1_800_000_030  # 2027-01-15 08:00:30


@pytest.mark.parametrize(
    "most, marks",
    [
        (0, "0 0.5 1"),
        (0.0167, "0 0.005 0.01 0.015 0.02"),
        (0.3, "0 0.1 0.2 0.3"),
        (40_000, "0 10k 20k 30k 40k"),
        (4_100_000, "0 2M 4M 6M"),
    ],
)
def test_the_axis_has_round_marks_up_to_the_highest_value(most, marks):
    chart = Chart("", "", range(0, 600, 60), [Line("", {0: most})])

    assert [text for _, text in chart.levels()] == marks.split()
    assert chart.levels()[-1][0] == chart.top


@pytest.mark.parametrize("span", SPANS)
def test_every_range_has_a_few_times(span):
    assert 3 <= len(Chart("", "", SPANS[span].periods(NOW), []).times()) <= 7


def test_a_gap_is_not_drawn_over():
    line = Line("p50", {0: 1, 60: 2, 180: 0.1234})
    chart = Chart("", "", range(0, 240, 60), [line])

    assert [len(each) for each in chart.strokes(line)] == [2, 1]
    assert [cells for _, _, cells in chart.rows()] == [["0.123"], ["2"], ["1"]]
