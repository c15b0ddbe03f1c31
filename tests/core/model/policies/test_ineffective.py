"""A statement that can never keep anybody out is found, and one that can is left alone."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from stator_core.model.policies import arn_forms, wildcards
from stator_core.model.policies.documents import parse
from stator_core.model.policies.ineffective import mistakes
from stator_core.model.policies.managed import managed_policies
from support.access.access_policies import WATCHFUL, allow, deny, document

ACCOUNT = "111122223333"
ANY = "arn:aws:dynamodb:*:*:"
TABLE = f"arn:aws:dynamodb:eu-west-1:{ACCOUNT}:table/Secrets"


def found(statement, kind="identity", attached_to=None):
    return [str(each) for each in mistakes(parse(document(statement), kind), ACCOUNT, attached_to)]


def when(operator, key, value="x"):
    return {"Condition": {operator: {key: value}}}


@pytest.mark.parametrize(
    "resource, words",
    [
        (f"{ANY}table/Secrets ", "its resource is not as in"),
        (f"{ANY}table/Secrets\u200b", "its resource"),
        (f"{ANY}table/Secrets,Orders", "its resource"),
        (f"{ANY}tables/Secrets", "its resource"),
        (f"{ANY}Table/Secrets", "its resource"),
        (f"{ANY}table:Secrets", "its resource"),
        (f"{ANY}Secrets", "its resource"),
        (f"{ANY}table/Secrets/", "its resource"),
        (f"{ANY}table/Secrets/indexes/*", "its resource"),
        (f"{ANY}table/<name>", "its resource"),
        ("arn:aws:dynamodb:::table/Secrets", "its Region"),
        ("arn:aws:dynamodb:*::table/Secrets", "its account"),
        ("arn:aws:dynamodb:*:1111-2222-3333:table/Secrets", "its account"),
        ("arn:aws:dynamodb:eu-west-1:*:global-table/Secrets", "its Region"),
        ("arn:AWS:dynamodb:*:*:table/Secrets", "its partition"),
        ("arn:aws:DynamoDB:*:*:table/Secrets", "did you mean dynamodb?"),
        ("arn:aws:dynamo:*:*:table/Secrets", "did you mean dynamodb?"),
        ("arn:aws:iam:eu-west-1:*:user/ann", "its Region"),
        ("arn:aws:iam::*:users/ann", "its resource"),
        ("arn:aws:cloudwatch:*:*:alarm/high", "its resource"),
        ("arn:aws:application-autoscaling:*:*:table/Secrets", "its resource"),
        ("arn:aws:s3:::bucket /*", "matches nothing"),
    ],
)
def test_a_resource_that_no_arn_matches_is_found_where_it_would_let_somebody_in(resource, words):
    spared = {"Effect": "Allow", "Action": "*", "NotResource": resource}

    for statement in (deny(resource=[TABLE, resource]), spared):
        [reason] = found(statement)
        assert words in reason
    assert found(allow(resource=resource)) == []


@pytest.mark.parametrize(
    "statement, words",
    [
        (deny("dynamodb:GetRecords", TABLE), "table/NAME/stream/ID"),
        (deny("dynamodb:GetItem", f"{TABLE}/*"), "never applies"),
        (deny("dynamodb:DeleteBackup", TABLE), "table/NAME/backup/ID"),
        (deny("dynamodb:ListTables", TABLE), "table/*"),
        (deny("dynamodb:DescribeLimits", TABLE), "on nothing else"),
        (deny("dynamodb:*", TABLE.replace(ACCOUNT, "9" * 12)), ACCOUNT),
        (deny("dynamodb:*", "arn:aws:s3:::Secrets"), "never applies"),
        (deny("s3:GetObject", "arn:aws:s3:::bucket"), "never applies"),
        (deny("dynamodb:TransactWriteItems"), "dynamodb:PutItem"),
        (deny(["dynamodb:ExecuteStatement", "dynamodb:Scan"]), "dynamodb:PartiQLSelect"),
        (deny("dynamodb:Scan", **when("ForAnyValue:StringEquals", "dynamodb:LeadingKeys")), "key"),
        (deny("dynamodb:Scan", **when("Bool", "dynamodb:FullTableScan", "true")), "this key"),
        (deny("dynamodb:GetRecords", **when("StringEquals", "aws:ResourceTag/a")), "this key"),
        (deny(**when("StringEquals", "dynamodb:FirstPartitionKeyValues")), "LeadingKeys"),
        (
            allow(**when("ForAllValues:StringLike", "dynamodb:SecondPartitionKeyValues")),
            "no request",
        ),
        (deny(**when("StringEquals", "application-autoscaling:scalable-dimensions")), "you mean"),
        (
            deny(
                **when("StringEquals", "application-autoscaling:scalable-dimension", "dynamodb:x")
            ),
            "dynamodb:table:ReadCapacityUnits",
        ),
    ],
)
def test_a_statement_whose_parts_do_not_fit_each_other_is_found(statement, words):
    [reason] = found(statement)

    assert reason.startswith("statement 1, ")
    assert words in reason


@pytest.mark.parametrize(
    "statement",
    [
        *(
            deny("dynamodb:*", each)
            for each in (
                *("*", "arn:*", "arn:aws:dynamodb:*", f"{ANY}*", f"{ANY}table/*", f"{ANY}*/Sec*"),
                *(TABLE, f"{TABLE}*", f"{TABLE}/*", f"{TABLE}/index/by-?", f"{ANY}table/???"),
                *(f"{ANY}table/${{aws:username}}", f"{ANY}global-table/Secrets"),
                *(f"{TABLE}/stream/2026-01-01T00:00:00.000", "arn:aws-cn:dynamodb:cn-*:*:*"),
            )
        ),
        deny(["dynamodb:GetItem", "dynamodb:ListTables", "dynamodb:GetRecords"], TABLE),
        deny(["dynamodb:PutItem", "dynamodb:TransactWriteItems"]),
        deny("dynamodb:Scan", [TABLE, TABLE.replace(ACCOUNT, "9" * 12)]),
        deny(["sqs:*", "dynamodb:*"], "arn:aws:sqs:*:*:queue"),
        deny("*", ["arn:aws:autoscaling:*:*:x", "arn:aws:dax:*:*:cache/a", "arn:aws:iam::*:root"]),
        deny("s3:*", ["arn:aws:s3:::bucket", "arn:aws:s3:::bucket/a b/*"]),
        deny("cloudwatch:*", "arn:aws:cloudwatch:*:*:alarm:Too high: reads"),
        deny("dynamodb:Scan", **when("Null", "dynamodb:LeadingKeys", "true")),
        deny("dynamodb:*", **when("ForAnyValue:StringEquals", "dynamodb:LeadingKeys")),
        deny(**when("StringEquals", "application-autoscaling:scalable-dimension", "ecs:x")),
        {"Effect": "Deny", "NotAction": "dynamodb:GetItem", "NotResource": TABLE},
    ],
)
def test_a_statement_that_can_apply_is_left_alone(statement):
    assert found(statement) == []


@pytest.mark.parametrize(
    "action, resource, attached_to, applies",
    [
        ("*", TABLE, TABLE, True),
        ("dynamodb:Query", f"{TABLE}/index/*", TABLE, True),
        ("dynamodb:GetRecords", f"{TABLE}/*", f"{TABLE}/stream/1", True),
        ("*", f"{ANY}table/Orders", TABLE, False),
        ("*", TABLE.replace("eu-west-1", "us-east-1"), TABLE, False),
        ("dynamodb:GetRecords", f"{TABLE}/*", TABLE, False),
        ("*", TABLE, f"{TABLE}/stream/1", False),
    ],
)
def test_a_resource_policy_denies_only_what_it_is_attached_to(
    action, resource, attached_to, applies
):
    assert (found(deny(action, resource, Principal="*"), "resource", attached_to) == []) == applies


def test_the_built_in_policies_and_that_of_the_tests_work():
    policies = [*managed_policies().values(), parse(WATCHFUL, "identity")]

    assert [str(each) for policy in policies for each in mistakes(policy, ACCOUNT)] == []


@given(st.data(), st.sampled_from([TABLE, f"{TABLE}/index/by-a", f"{TABLE}/stream/2026-01"]))
def test_a_pattern_that_matches_a_real_arn_is_never_taken_for_a_mistake(data, arn):
    text = arn
    for _ in range(data.draw(st.integers(0, 4))):
        at = data.draw(st.integers(4, len(text) - 1))
        width, wild = data.draw(st.sampled_from([(1, "?"), (0, "*"), (1, "*"), (5, "*")]))
        text = text[:at] + wild + text[at + width :]
    pattern = wildcards.widened(wildcards.template(text))

    if wildcards.arn_matcher(pattern)(arn):
        assert any(arn_forms.can_match(pattern, it) for it in arn_forms.BY_SERVICE["dynamodb"])
