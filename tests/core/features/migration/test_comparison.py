"""When two items are equal, and which keys may be on one side only."""

from __future__ import annotations

import pytest

from stator_core.features.migration.comparison import Finding, KeySums, Tally, finding

DIGITS = "1234567890123456789012345678901234567"


@pytest.mark.parametrize(
    "one, other, found",
    [
        ({"SS": ["a", "b"]}, {"SS": ["b", "a"]}, None),
        ({"L": [{"NS": ["1.0", "2"]}]}, {"L": [{"NS": ["2", "1"]}]}, None),
        ({"BS": ["AA==", "/w=="]}, {"BS": ["/w==", "AA=="]}, None),
        ({"N": "1E+2"}, {"N": "100"}, None),
        ({"N": DIGITS + "8"}, {"N": DIGITS + "9"}, Finding.DIFFERENT),
        ({"N": "1"}, {"S": "1"}, Finding.DIFFERENT),
        ({"L": [{"N": "1"}, {"N": "2"}]}, {"L": [{"N": "2"}, {"N": "1"}]}, Finding.DIFFERENT),
    ],
)
def test_values_are_compared_by_meaning(one, other, found):
    key = {"id": {"S": "1"}}

    assert finding(key | {"v": one}, {"v": other} | key, None, 0) == found


def test_an_expired_item_may_be_on_either_side_alone():
    item = {"until": {"N": "100"}}

    assert finding(item, None, "until", 101) is finding(None, item, "until", 101) is None
    assert finding(item, None, "until", 99) is Finding.MISSING
    assert finding(None, item, None, 101) is Finding.EXTRA


@pytest.mark.parametrize("never", ["0", "-1", "86400"])
def test_an_item_whose_time_is_over_five_years_ago_never_expires(never):
    assert finding({"until": {"N": never}}, None, "until", 1.8e9) is Finding.MISSING


def test_keys_of_both_sides_cancel_out_and_few_others_are_marked():
    keys = [(("id", "N", f"{each}"),) for each in range(1001)]
    sums = KeySums(256)
    sums.add(keys[:-1])
    sums.add(reversed(keys[:-1]))
    assert sums.are_equal()

    sums.add(keys[-1:])

    marked = list(filter(sums.may_be_on_one_side, keys))
    assert keys[-1] in marked and len(marked) < 15 and not sums.are_equal()


@pytest.mark.parametrize(
    "doubt", [{"is_complete": False}, {"changed": 1}, {"repaired": 1}, {"differences": 1}]
)
def test_only_a_comparison_that_saw_every_item_equal_is_a_proof(doubt):
    assert Tally(9, is_complete=True).is_proof
    assert not Tally(9, **{"is_complete": True} | doubt).is_proof


def test_a_tally_counts_all_and_keeps_ten():
    tally = Tally(items=2000, is_complete=True)
    for each in range(1500):
        tally.add((("id", "N", f"{each}"),), Finding.MISSING)

    assert (str(tally), len(tally.examples)) == ("2,000 items compared: 1,500 differ", 10)
    assert not tally.is_equal
