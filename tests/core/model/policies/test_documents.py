"""What is read as a policy, and how everything else is refused."""

from __future__ import annotations

import datetime
import json

import pytest

from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import PolicyTooLarge
from support.access.policy_words import OWN_ITEMS, USER, allow, deny, document, refusal

UNCLOSED = "line 1, column 10001: this is not JSON: Expecting value"


@pytest.mark.parametrize(
    "text, expected",
    [
        ('{\n  "Statement": [,]\n}', "line 2, column 17: this is not JSON: Expecting value"),
        ("[]", "the policy: it must be a JSON object"),
        ("{}", "the policy: it has no Statement"),
        ("[" * 10_000, UNCLOSED),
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


def test_policies_are_accepted_as_guides_and_yaml_give_them() -> None:
    bare = allow(Resource="arn:aws:dynamodb:us-east-1:123:table/UserData", Condition=OWN_ITEMS)
    actions = ["dax:*", "iam:PassRole", "dynamodb:DescribeReservedCapacity", "kms:Anything"]
    passing = {"StringLike": {"iam:PassedToService": "dax.amazonaws.com"}}

    assert parse(json.dumps(bare), "identity").statements[0].conditions[0].variables
    parse({"Version": datetime.date(2012, 10, 17), "Statement": bare}, "identity")
    parse(document(allow(Action=actions, Condition=passing)), "identity")
