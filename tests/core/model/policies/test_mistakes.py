"""A condition that cannot work is refused, unless its policy is stored already."""

from __future__ import annotations

import pytest

from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import PolicyRefused
from support.access.policy_words import allow, refusal


@pytest.mark.parametrize(
    "operator, key, value, expected",
    [
        ("StringEqual", "a:b", "c", 'no operator "StringEqual"; did you mean StringEquals?'),
        ("NullIfExists", "a:b", True, "there is no operator"),
        ("ForSomeValues:Bool", "a:b", True, "there is no operator"),
        ("StringEquals", "a:b", [], "the list is empty"),
        ("StringEquals", "a:b", None, "it must be a string or a list of strings"),
        ("NumericEquals", "a:b", "NaN", '"NaN" is not a number'),
        ("DateLessThan", "aws:CurrentTime", "2030-02-30", "is not a time"),
        ("Bool", "a:b", "yes", "is not true or false"),
        ("BinaryEquals", "a:b", "!", "is not base64"),
        ("ArnLike", "a:b", "role/app", "is not an ARN"),
        ("IpAddress", "aws:SourceIp", "10.0.0.0/33", "is not an address"),
        ("IpAddress", "aws:SourceIp", "::/129", "is not an address"),
        ("IpAddress", "aws:SourceIp", "::ffff:10.0.0.1", "is not an address"),
        ("StringEquals", "dynamodb:LeadingKeys", "a", "write ForAllValues:StringEquals or"),
        ("ForAllValues:StringLike", "dynamodb:LeadingKey", "a", "mean dynamodb:LeadingKeys?"),
        ("StringEquals", "dynamodb:ResourceTag/a", "b", "there is no context key"),
        ("StringEquals", "a:b", "${aws:user_name}", "did you mean aws:username?"),
        ("StringEquals", "a:b", "${aws:TagKeys}", "has several values, so it cannot be a variable"),
        ("StringNotEquals", "dynamodb:Select", "count", 'this key is never "count", only ALL_'),
        ("NumericEquals", "aws:SourceIp", 10, "NumericEquals cannot read this key's values"),
    ],
)
def test_a_condition_that_cannot_work_is_refused(operator, key, value, expected) -> None:
    said = refusal(allow(Condition={operator: {key: value}}))

    assert said.startswith("statement 1, Condition")
    assert expected in said


def test_conditions_that_exclude_each_other_are_refused() -> None:
    def between(start: str, end: str) -> dict:
        time = "aws:CurrentTime"
        return allow(Condition={"DateGreaterThan": {time: start}, "DateLessThan": {time: end}})

    absent = {"Null": {"a:b": True}}
    assert "both this and DateGreaterThan" in refusal(between("2031-01-01", "2030-01-01"))
    assert "both this and Null" in refusal(allow(Condition=absent | {"Bool": {"a:b": True}}))
    parse(between("2030-01-01", "2031-01"), "identity")
    parse(allow(Condition=absent | {"BoolIfExists": {"a:b": True}}), "identity")


def test_a_stored_policy_is_not_searched_for_mistakes_but_must_be_understood() -> None:
    parse(allow(Action="dynamodb:StatorOfALaterRelease"), "identity", stored=True, size_max=1)
    with pytest.raises(PolicyRefused):
        parse(allow(Condition={"OfALaterRelease": {"a:b": "c"}}), "identity", stored=True)
