"""What is read as a policy, and how everything else is refused."""

from __future__ import annotations

import datetime
import json

import pytest

from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import PolicyRefused, PolicyTooLarge
from support.policy_words import ACCOUNT, OWN_ITEMS, ROOT, USER, allow, deny, document
from support.readers import READERS


def refusal(written, kind: str = "identity") -> str:
    with pytest.raises(PolicyRefused) as refused:
        parse(written, kind)
    return str(refused.value)


@pytest.mark.parametrize(
    "text, expected",
    [
        ('{\n  "Statement": [,]\n}', "line 2, column 17: this is not JSON: Expecting value"),
        ("[]", "the policy: it must be a JSON object"),
        ("{}", "the policy: it has no Statement"),
        ("[" * 10_000, "the policy: it is nested too deeply"),
        ('{"Id": "\\ud800"}', "the policy: it has half of a surrogate pair"),
        ('{"Statement": 1, "Statement": 2}', 'the policy: it has "Statement" twice'),
        ('{"Version": "2012"}', "Version: it must be 2012-10-17 or 2008-10-17"),
        ('{"Statment": 1}', 'the policy: there is no member "Statment"; did you mean Statement?'),
        ('{"Statement": [null]}', "statement 1: it must be a JSON object"),
    ],
    ids=lambda text: text[:30],
)
def test_a_text_that_is_no_policy_is_refused_with_its_place(text: str, expected: str) -> None:
    assert refusal(text) == expected


@pytest.mark.parametrize(
    "statement, expected",
    [
        (allow(Effect="allow"), ", Effect: it must be Allow or Deny"),
        (allow(Sid="a b"), ", Sid: it may have only letters and digits"),
        (allow(Sid="First"), ', Sid: an earlier statement is called "First" too'),
        (allow(NotAction="*"), ": it must have either Action or NotAction"),
        (allow(Resource=None), ": it must have either Resource or NotResource"),
        (allow(Action=[]), ", Action: the list is empty"),
        (allow(Action=[1]), ", Action: it must be a string or a list of strings"),
        (allow(Conditions={}), ': there is no member "Conditions"; did you mean Condition?'),
        (allow(Principal="*"), ": only a resource policy or trust policy has a Principal"),
        (allow(Resource="Users"), ', Resource: "Users" is neither * nor arn:'),
        (allow(Resource="arn:aws:s3:::${a"), ', Resource: in "arn:aws:s3:::${a", a variable is'),
        (deny(Action="dynamodb:DeleteItems"), "; did you mean dynamodb:DeleteItem?"),
        (deny(Action="dynamodb>ListTables"), "SERVICE:ACTION; did you mean dynamodb:ListTables?"),
        (deny(Action="dynamodb:Remove*"), ', Action: there is no action "dynamodb:Remove*"'),
        (deny(Action="dynamodb:StatorNothing"), ", Action: there is no action"),
        (deny(Action="iam:MakeCoffee"), ", Action: there is no action"),
    ],
)
def test_a_wrong_statement_is_refused_by_its_number(statement: dict, expected: str) -> None:
    said = refusal(document(allow(Sid="First"), statement))

    assert said.startswith("statement 2")
    assert expected in said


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


@pytest.mark.parametrize(
    "kind, statement, expected",
    [
        ("resource", allow(), "either Principal or NotPrincipal"),
        ("resource", allow(Principal=USER), 'it must be "*" or an object'),
        ("resource", allow(Principal={"AWS": USER + "*"}), "or the whole ARN of a user"),
        ("resource", allow(Principal={"AWS": "123"}), "or the whole ARN of a user"),
        ("resource", allow(NotPrincipal={"AWS": USER}), "it goes only with Deny"),
        ("trust", allow(Principal="*"), "a trust policy has no Resource"),
        ("trust", allow(Principal="*", Resource=None, Action="s3:*"), "only actions of sts"),
        ("trust", allow(Principal={"Federated": "*"}, Resource=None), "without wildcards"),
    ],
)
def test_principals_are_checked(kind: str, statement: dict, expected: str) -> None:
    assert expected in refusal(document(statement), kind)


def test_a_policy_tells_whom_it_names() -> None:
    written = allow(Principal={"AWS": [ACCOUNT, USER, "*"], "Service": "lambda.amazonaws.com"})

    assert parse(written, "resource").principal_arns == {ROOT, USER}


@pytest.mark.parametrize(
    "kind, most, counts_spaces",
    [
        ("identity", 10_240, False),
        ("boundary", 6_144, False),
        ("trust", 4_096, False),
        ("session", 2_048, True),
        ("resource", 20_480, True),
    ],
)
def test_each_kind_has_its_size(kind: str, most: int, counts_spaces: bool) -> None:
    principal = "*" if kind in ("trust", "resource") else None
    statement = allow(Sid="@", Principal=principal, Resource=None if kind == "trust" else "*")
    short = json.dumps(statement, separators=(",", ":"))
    full = short.replace("@", "a" * (most - len(short) + 1))

    assert parse(full if counts_spaces else full + " ", kind).size == most
    with pytest.raises(PolicyTooLarge, match=f"it has {most + 1} .*, and {most} is the most"):
        parse(full + " " if counts_spaces else full.replace("aa", "aaa", 1), kind)


def test_a_stored_policy_is_not_searched_for_mistakes_but_must_be_understood() -> None:
    parse(allow(Action="dynamodb:StatorOfALaterRelease"), "identity", stored=True, size_max=1)
    with pytest.raises(PolicyRefused):
        parse(allow(Condition={"OfALaterRelease": {"a:b": "c"}}), "identity", stored=True)


def test_policies_are_accepted_as_guides_and_yaml_give_them() -> None:
    bare = allow(Resource="arn:aws:dynamodb:us-east-1:123:table/UserData", Condition=OWN_ITEMS)
    actions = ["dax:*", "iam:PassRole", "dynamodb:DescribeReservedCapacity", "kms:Anything"]
    passing = {"StringLike": {"iam:PassedToService": "dax.amazonaws.com"}}

    assert parse(json.dumps(bare), "identity").statements[0].conditions[0].variables
    parse({"Version": datetime.date(2012, 10, 17), "Statement": bare}, "identity")
    parse(document(allow(Action=actions, Condition=passing)), "identity")


def test_a_policy_can_name_each_of_stators_own_operations() -> None:
    own = [f"dynamodb:{name}" for name in READERS if name.startswith("Stator")]

    parse(allow(Action=[*own, "dynamodb:StatorExplainAccess"]), "identity")
