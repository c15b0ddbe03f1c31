"""IAM's simulator: whose policies count, what it answers, and what it refuses."""

from __future__ import annotations

import json

import pytest

from stator_core.errors import DynamoDBError
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import Group, User
from stator_core.features.access.accounts.simulations import OF_CUSTOM, OF_PRINCIPAL, simulate
from support.access.policy_words import ACCOUNT, GET, OWN_ITEMS, TABLE, USER, allow, deny, document

PUT = "dynamodb:PutItem"
ALL = json.dumps(allow())
OWN = json.dumps(document(deny(Action=PUT), allow(Condition=OWN_ITEMS)), indent=1)
THE_ACCOUNT = Account.of(
    ACCOUNT,
    [
        User(name="ann", id="AIDA1", groups=("staff",)),
        Group(name="staff", id="AGPA1", inline={"own": OWN}),
    ],
)


def ask(**body) -> dict:
    operation = OF_PRINCIPAL if "PolicySourceArn" in body else OF_CUSTOM
    return simulate(operation, {"ActionNames": [GET], "ResourceArns": [TABLE], **body}, THE_ACCOUNT)


def verdicts(**body) -> list[str]:
    return [result["EvalDecision"] for result in ask(**body)["EvaluationResults"]]


def entry(*values: str, kind: str = "stringList") -> list[dict]:
    name = "dynamodb:LeadingKeys"
    return [{"ContextKeyName": name, "ContextKeyValues": list(values), "ContextKeyType": kind}]


def test_a_result_has_the_statements_and_the_missing_keys() -> None:
    got, put = ask(PolicySourceArn=USER, ActionNames=[GET, PUT])["EvaluationResults"]

    assert (got["EvalDecision"], got["MissingContextValues"]) == (
        "allowed",
        ["dynamodb:LeadingKeys"],
    )
    assert put["EvalDecision"] == "explicitDeny"
    assert put["MatchedStatements"] == [
        {
            "SourcePolicyId": "group_staff_own",
            "SourcePolicyType": "group",
            "StartPosition": {"Line": 4, "Column": 3},
            "EndPosition": {"Line": 8, "Column": 3},
        }
    ]


def test_variables_are_the_sources_or_the_callers() -> None:
    group = USER.replace("user/ann", "group/staff")

    assert verdicts(PolicySourceArn=USER, ContextEntries=entry("ann")) == ["allowed"]
    assert verdicts(PolicySourceArn=USER, ContextEntries=entry("ann", "b")) == ["implicitDeny"]
    assert verdicts(PolicySourceArn=group, ContextEntries=entry("")) == ["implicitDeny"]
    assert verdicts(PolicySourceArn=group, ContextEntries=entry("ann"), CallerArn=USER) == [
        "allowed"
    ]


def test_a_boundary_and_a_resource_policy_count_if_given() -> None:
    other = json.dumps(allow(Action=PUT))
    [bounded] = ask(PolicyInputList=[ALL], PermissionsBoundaryPolicyInputList=[other])[
        "EvaluationResults"
    ]
    granting = json.dumps(allow(Principal={"AWS": USER}))

    assert bounded["EvalDecision"] == "implicitDeny"
    assert bounded["PermissionsBoundaryDecisionDetail"] == {"AllowedByPermissionsBoundary": False}
    assert verdicts(PolicyInputList=[other], ResourcePolicy=granting, CallerArn=USER) == ["allowed"]


def test_pages_end_at_max_items_and_earlier_for_large_policies() -> None:
    body = {"PolicyInputList": [ALL], "ActionNames": [GET, PUT], "ResourceArns": [TABLE, "*"]}
    first = ask(**body, MaxItems=3)
    rest = ask(**body, Marker=first["Marker"])
    large = ask(**body | {"PolicyInputList": [ALL + " " * 130_000]})

    assert (
        first["EvaluationResults"] + rest["EvaluationResults"] == ask(**body)["EvaluationResults"]
    )
    assert (first["IsTruncated"], rest["IsTruncated"], large["Marker"]) == (True, False, "3")


@pytest.mark.parametrize(
    "body, name, words",
    [
        ({"PolicySourceArn": USER + "e"}, "NoSuchEntityException", "cannot be found"),
        ({"ActionNames": []}, "ValidationException", "Value null at 'actionNames'"),
        ({"ActionNames": [GET] * 129}, "InvalidInputException", "at most 128 strings"),
        ({"PolicyInputList": [ALL, "{"]}, "InvalidInputException", "List.2 is not a valid policy"),
        (
            {"ResourcePolicy": json.dumps(allow(Principal="*"))},
            "InvalidInputException",
            "CallerArn",
        ),
        ({"CallerArn": "ann"}, "InvalidInputException", "the ARN of a user"),
        ({"ContextEntries": "a"}, "InvalidInputException", "a list of structures"),
        ({"ContextEntries": entry("a", kind="word")}, "InvalidInputException", "a type of string"),
        ({"ContextEntries": entry("a", "b", kind="string")}, "InvalidInputException", "one value"),
        ({"ContextEntries": entry("a", kind="ip")}, "InvalidInputException", "is not an address"),
        ({"Marker": "-1"}, "InvalidInputException", "Invalid Marker"),
        ({"PolicyExclusionList": [{}]}, "InvalidInputException", "does not simulate"),
    ],
)
def test_bad_input_is_refused(body: dict, name: str, words: str) -> None:
    with pytest.raises(DynamoDBError, match=words) as refused:
        ask(**{"PolicyInputList": [ALL], **body})

    assert refused.value.name() == name
