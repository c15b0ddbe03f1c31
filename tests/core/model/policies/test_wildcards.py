"""Wildcards match as a regular expression would, without its backtracking."""

from __future__ import annotations

import itertools

import pytest

from stator_core.model.policies.context import SETS
from stator_core.model.policies.wildcards import (
    Variable,
    any_matcher,
    arn_matcher,
    filled,
    matcher,
    template,
)
from support.access import policy_model as model
from support.access.policy_words import TABLE


def pattern(text: str, **context: str):
    [found] = filled([template(text, variables=True)], context)
    return found


def words(letters: str, longest: int) -> list[str]:
    return ["".join(w) for n in range(longest + 1) for w in itertools.product(letters, repeat=n)]


def test_every_short_pattern_matches_what_the_model_matches() -> None:
    texts = words("ab", 4)
    for text in [*words("ab*?", 4), *(f"*{one}*b" for one in words("ab?*", 3))]:
        matches, slow = matcher(pattern(text)), model.characters(text, {}, False)
        assert [t for t in texts if matches(t)] == [t for t in texts if model.like(slow, t)], text


@pytest.mark.parametrize(
    "text", ["*a" * 1000 + "*b*", "*a?" * 600 + "*b*", "*" + "a?" * 999 + "b*"]
)
def test_patterns_that_would_backtrack_for_ever_end(text: str) -> None:
    assert not matcher(pattern(text))("a" * 65_536)


@pytest.mark.parametrize(
    "text, arn, expected",
    [
        (f"{TABLE}*", f"{TABLE}/stream/2030-01-01T00:00:00.000", True),
        (TABLE, f"{TABLE}/index/i", False),
        (TABLE, TABLE.lower(), False),
        ("arn:aws:dynamodb:*", TABLE, True),
        ("arn:aws:dynamodb:*", "*", False),
        ("*", "*", True),
        ("arn:aws:*:*:*:00", f"{TABLE}/stream/T00:00", False),
    ],
)
def test_an_arn_matches_field_by_field(text: str, arn: str, expected: bool) -> None:
    assert arn_matcher(pattern(text))(arn) is expected


def test_what_comes_out_of_a_variable_or_an_escape_is_no_wildcard() -> None:
    matches = matcher(pattern("${Name}${?}${$}${other, 'it''s'}", name="*"))

    assert matches("*?$it's")
    assert not matches("a?$it's")
    assert not matches("*a$it's")


def test_where_variables_are_not_read_they_are_plain_text() -> None:
    [found] = filled([template("${name}")], {"name": "ann"})

    assert matcher(found)("${name}")


def test_an_empty_set_takes_the_default_and_a_key_of_sets_is_no_variable():
    assert filled([(Variable("a", "default"),)], {"a": ()}) == [("default",)]
    assert filled([(Variable(min(SETS), "default"),)], {}) == []


def test_only_a_last_star_stands_for_the_missing_fields_of_an_arn():
    assert arn_matcher(pattern("arn:*:dynamodb:*"))(TABLE)
    assert not arn_matcher(pattern("arn:aws:dynamodb"))(TABLE)
    assert not arn_matcher(pattern("arn:*"))("arn:aws")


def test_any_of_several_patterns_may_match():
    assert list(filter(any_matcher([matcher(("a",)), matcher(("b",))]), "abc")) == ["a", "b"]
