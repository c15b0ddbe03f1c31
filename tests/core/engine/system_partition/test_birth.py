"""Incarnations sort by the time of their birth, and the first nodes lie in different zones."""

import pytest

from stator_core.engine.system_partition.birth import (
    Birth,
    are_siblings,
    first_nodes,
    incarnation_of_migrated,
    new_incarnation,
    own_part,
    predecessor_of,
    successor_of,
)

NAME = "20270115T080000.250Z-0123456789abcdef"


def test_an_incarnation_keeps_its_form():
    assert new_incarnation(1_800_000_000.25, "f" * 16 + "0123456789abcdef") == NAME
    assert incarnation_of_migrated("cluster") == "00000000T000000.000Z-6d0af2392954722a"


def test_a_later_birth_has_the_greater_incarnation_and_a_migrated_pool_the_least():
    names = [new_incarnation(now, digit * 16) for now, digit in ((9.5, "f"), (10.0, "0"))]
    assert incarnation_of_migrated("cluster") < names[0] < names[1]


def test_a_birth_is_later_than_its_predecessor_under_any_clock():
    assert new_incarnation(9.5, "0" * 16, NAME) == "20270115T080000.251Z-0000000000000000"
    for other in (incarnation_of_migrated("cluster"), "a typo", new_incarnation(9.0, "f" * 16)):
        assert new_incarnation(9.5, "0" * 16, other) == new_incarnation(9.5, "0" * 16)


@pytest.mark.parametrize(
    "name, nodes", [("", "abc"), (NAME + "0", "abc"), (NAME, ""), (NAME, "aab")]
)
def test_a_birth_needs_an_incarnation_and_distinct_nodes(name, nodes):
    with pytest.raises(ValueError, match=r"incarnation|each of them once"):
        Birth(name, tuple(nodes))


def test_the_first_nodes_lie_in_different_zones():
    assert first_nodes({"e": "z4", "d": "z3", "a": "z1", "b": "z1", "c": "z2"}) == ("a", "c", "d")


def test_a_successor_is_later_than_its_predecessor_and_names_no_earlier_one():
    second = successor_of(NAME, 9.5, "1" * 16)
    third = successor_of(second, 9.5, "0" * 16)

    assert second == f"20270115T080000.251Z-{'1' * 16}+{NAME}"
    assert Birth(third, ("a",)).incarnation > second
    assert [predecessor_of(each) for each in (NAME, second, third)] == ["", NAME, own_part(second)]


def test_only_two_successors_of_one_predecessor_are_siblings():
    other = new_incarnation(9.5, "0" * 16)
    one, two = (successor_of(NAME, 9.5, digit * 16) for digit in "12")

    assert are_siblings(one, two)
    assert not any(are_siblings(one, it) for it in (one, NAME, successor_of(other, 9.5, "3" * 16)))
    assert not are_siblings(NAME, other)
