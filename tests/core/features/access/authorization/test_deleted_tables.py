"""Who may list, undelete and purge a kept table."""

import pytest

from stator_core.features.access.authorization.deleted_tables import READERS, resources_of
from stator_core.features.access.authorization.evaluator import Evaluator
from stator_core.features.access.authorization.lookups import completed
from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import Kind
from stator_core.model.policies.principal import Named, Principal, PrincipalType, administrator
from stator_core.model.tables.table import ResourcePolicy
from support.access.access_policies import allow, deny, document
from support.access.kept_tables import STREAMED, kept
from support.access.required import lookup_of
from support.table_bodies import ACCOUNT

LIST, UNDELETE, PURGE = READERS
MUSIC, BACK = STREAMED.arn, STREAMED.arn.replace("Music", "Back")
CLOSED = (ResourcePolicy(document(deny(resource=MUSIC, Principal="*")), "1"),)
TABLES = [
    kept(table_id="red", tags=(("team", "red"),)),
    kept(table_id="blue", tags=(("team", "blue"),)),
    kept(table_id="closed", policies=CLOSED),
    STREAMED.changed(tags=(("team", "red"),), policies=CLOSED),
]
IF_RED = {"Condition": {"StringEquals": {"aws:ResourceTag/team": "red"}}}


def policies(*statements):
    return (Named("own", parse(document(*statements), Kind.IDENTITY)),)


def user(*statements, **more):
    arn = f"arn:aws:iam::{ACCOUNT}:user/ann"
    return Principal(PrincipalType.USER, arn, ACCOUNT, "id", policies=policies(*statements), **more)


def may(who, operation, tables=TABLES, **members):
    needs = READERS[operation]({"TableName": "Music", **members}, lookup_of(TABLES[-1]))
    found = {it.lookup: [*resources_of(tables, it.lookup.name)] for it in needs if it.lookup}
    return not any(Evaluator(9).refusal(who, it, {}) for it in completed(needs, found, ACCOUNT))


@pytest.mark.parametrize("operation", [UNDELETE, PURGE])
def test_the_kept_tables_own_tags_and_policy_count(operation):
    def reached(who):
        return [it for it in ("red", "blue", "closed", None) if may(who, operation, TableId=it)]

    assert reached(user(allow(f"dynamodb:{operation}", **IF_RED))) == ["red"]
    assert reached(user(allow())) == ["red", "blue"]


def test_the_list_of_all_needs_every_kept_table():
    assert may(user(allow()), LIST, TABLES[:2] + TABLES[3:], TableName=None)
    assert not may(user(allow()), LIST, TableName=None)
    assert not may(user(allow(resource=MUSIC)), LIST, TABLES[:2], TableName=None)


def test_a_deny_keeps_an_administrator_only_from_purging():
    allowed = [it for it in READERS if may(administrator(ACCOUNT), it, TableId="closed")]
    assert allowed == [LIST, UNDELETE]


@pytest.mark.parametrize(
    "who, purges",
    [
        (user(allow("dynamodb:*")), True),
        (user(allow("dynamodb:DeleteTable")), False),
        (user(allow("dynamodb:Stator*")), False),
        (
            user(allow("dynamodb:Stator*"), session_policies=policies(allow(f"dynamodb:{PURGE}"))),
            False,
        ),
        (user({"Effect": "Allow", "NotAction": "dynamodb:Delete*", "Resource": "*"}), False),
        (user(allow("dynamodb:*"), deny("dynamodb:DeleteTable")), False),
        (user(allow(f"dynamodb:{PURGE}"), deny("dynamodb:DeleteTable")), False),
    ],
)
def test_a_policy_that_could_not_delete_a_table_does_not_purge_by_a_wildcard(who, purges):
    assert may(who, PURGE, TableId="red") == purges


@pytest.mark.parametrize(
    "who, renames",
    [
        (user(allow(f"dynamodb:{UNDELETE}", **IF_RED)), True),
        (user(allow(), deny("dynamodb:GetItem", [MUSIC, BACK])), True),
        (user(allow(resource=MUSIC)), False),
        (user(allow(), deny("dynamodb:UntagResource", MUSIC)), False),
        (user(allow(), session_policies=policies(allow(), deny("dynamodb:Scan", MUSIC))), False),
        (user(allow(), deny("dynamodb:CreateTable", BACK)), False),
        (user(allow(), deny("dynamodb:PutItem", BACK)), False),
    ],
)
def test_another_name_is_no_way_around_a_policy(who, renames):
    assert may(who, UNDELETE, TableId="red")
    assert may(who, UNDELETE, TableId="red", TargetTableName="Back") == renames
