"""The condition of a write, and ConditionalOperator beside the conditions that it joins."""

from __future__ import annotations

from typing import Any

import pytest

from stator_core.errors import ValidationException
from stator_core.requests.items.delete_item import SHAPE
from stator_core.requests.members.layers import Reading

ENVELOPE = "1 validation error detected: "
ABSENT: dict[str, Any] = {"Exists": False}


def reading(**members: Any) -> Reading:
    return Reading("DeleteItem", {"TableName": "Music", "Key": {}, **members}, SHAPE)


@pytest.mark.parametrize(
    "members, text",
    [
        ({}, "ConditionalOperator cannot be used without Filter or Expected"),
        ({"Expected": {}}, "ConditionalOperator cannot be used without Filter or Expected"),
        (
            {"Expected": {"a": ABSENT}},
            "ConditionalOperator can only be used when Filter or Expected has two or more elements",
        ),
        (
            {"Expected": {"a": ABSENT, "b": ABSENT}},
            "Failed to satisfy constraint: Member must satisfy enum value set: [ALL, OR]",
        ),
    ],
)
def test_an_operator_is_counted_against_its_conditions_before_it_is_read(
    members: dict[str, Any], text: str
) -> None:
    with pytest.raises(ValidationException) as caught:
        reading(ConditionalOperator="XOR", **members).check_conditional_operator()

    assert caught.value.message == ENVELOPE + text


def test_the_operator_joins_two_conditions() -> None:
    expected = {"a": {"Exists": False}, "b": {"Value": {"N": "1.0"}}}
    both = reading(Expected=expected)
    either = reading(
        Expected={"a": {"Exists": False}, "b": {"Value": {"N": "1.0"}}}, ConditionalOperator="OR"
    )
    both.check_conditional_operator()
    either.check_conditional_operator()

    all_of, one_of = both.legacy_condition(), either.legacy_condition()

    assert all_of is not None
    assert one_of is not None
    assert not all_of.matches({"a": {"S": "x"}, "b": {"N": "1"}})
    assert one_of.matches({"a": {"S": "x"}, "b": {"N": "1"}})


def test_without_members_there_is_no_condition() -> None:
    read = reading()

    assert read.legacy_condition() is None
    assert reading(Expected={}).legacy_condition() is None
    assert read.condition(read.substitutions()) is None


def test_a_malformed_condition_is_enveloped() -> None:
    broken = reading(ConditionExpression="a >")
    with pytest.raises(ValidationException) as caught:
        broken.condition(broken.substitutions())
    assert caught.value.message is not None
    assert caught.value.message.startswith(ENVELOPE + "Invalid ConditionExpression: Syntax error;")

    with pytest.raises(ValidationException) as caught:
        reading(Expected={"a": {}}).legacy_condition()
    assert caught.value.message == (
        ENVELOPE + "One or more parameter values were invalid: "
        "Value must be provided when Exists is null for Attribute: a"
    )
