"""The search accepts what has an order, refuses what has none, and agrees with trying them all."""

from __future__ import annotations

import itertools

import pytest

from simulation.histories.example_transactions import RIGHT, WRONG, drawn
from simulation.histories.serializability import ABSENT, Transaction, after, check


@pytest.mark.parametrize("name", RIGHT | WRONG)
def test_an_example_gets_its_verdict(name: str) -> None:
    assert check((RIGHT | WRONG)[name]).answer == ("linearizable" if name in RIGHT else "violated")


def test_a_search_that_gives_up_says_so() -> None:
    assert check(RIGHT["old, then new"], moves_max=1).answer == "undecided"


def test_it_agrees_with_trying_every_order() -> None:
    histories = [drawn(seed, 5) for seed in range(150)]
    expected = [any(map(explains, itertools.permutations(each))) for each in histories]

    assert [check(each).answer == "linearizable" for each in histories] == expected
    assert 20 < sum(expected) < 130


def explains(order: tuple[Transaction, ...]) -> bool:
    items = dict.fromkeys("xyz", ABSENT)
    for number, deed in enumerate(order):
        returns = [each.returned for each in order[number:] if each.returned is not None]
        if not returns:
            break
        if min(returns) < deed.invoked or (items := after(deed.steps, items)) is None:
            return False
    return True
