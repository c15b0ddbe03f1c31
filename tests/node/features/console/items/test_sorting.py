"""The ranks by which a browser sorts a page."""

import pytest

from stator_node.features.console.items.sorting import ABSENT, ranks_of

LONG = "9" * 37


@pytest.mark.parametrize(
    "ascending",
    [
        [{"N": each} for each in ("-10", "-9", "0.5", "9", "10", f"{LONG}1", f"{LONG}2")],
        [{"S": each} for each in ("", "10", "9", "Z", "a", "x" * 99 + "a", "x" * 99 + "b")],
        [{"S": each} for each in ("é", "\uffff", "😀")],  # UTF-16 has the last two the other way.
        [{"B": each} for each in ("", "AA==", "fw==", "gA==", "0A==", "/w==")],
        [{"S": "z"}, {"N": "1"}, {"BOOL": False}, {"BOOL": True}, {"L": []}, {"L": [{"M": {}}]}],
    ],
)
def test_values_rank_as_sort_keys_do_and_types_stay_together(ascending):
    ranks = ranks_of([{"a": each} for each in reversed(ascending)], "a")

    assert ranks == list(reversed(range(len(ascending))))


def test_equal_values_share_a_rank_and_an_absent_one_has_none():
    items = [{"a": {"N": "2"}}, {}, {"a": {"N": "1"}}, {"a": {"N": "2"}}]

    assert ranks_of(items, "a") == [1, ABSENT, 0, 1]
