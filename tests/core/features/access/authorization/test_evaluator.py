"""Permissions that are implied, for items not known yet, or of a table in another Region."""

import json
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.errors import AccessDeniedException, ValidationException
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.authorization.evaluator import (
    SHUTS_OUT,
    Evaluator,
    check_effective,
    check_not_public,
    check_not_shut_out,
    check_principals,
)
from stator_core.features.access.authorization.required import Permission
from stator_core.model.policies import context as keys
from stator_core.model.policies.decisions import IN_DOUBT
from stator_core.model.policies.principal import administrator
from support import sample_values
from support.access.policy_words import (
    ACCOUNT,
    GET,
    OWN_ITEMS,
    ROLE,
    ROOT,
    TABLE,
    USER,
    allow,
    deny,
    document,
    named,
    user,
)

OF_TEAM = {"StringEquals": {"aws:ResourceTag/team": "red"}}
OF_BOSS = {"ForAnyValue:StringEquals": {"dynamodb:LeadingKeys": "boss"}}
BY_TAG = TABLE.rpartition("/")[0] + "/${aws:ResourceTag/name}"
RED = {"tags": (("team", "red"),)}
ELSEWHERE = {"Condition": OWN_ITEMS | {"StringEquals": {"aws:RequestedRegion": "another"}}}
ANY_ITEM, IMPLIED, UNKNOWN = {"is_of_any_item": True}, {"is_implied": True}, {"is_known": False}
UNANSWERED = UNKNOWN | {"is_unanswered": True}
SCAN = "dynamodb:Scan"
LIMITS, DENY = "limit keys or attributes", "explicit deny"


@pytest.mark.parametrize(
    "statements, need, reason",
    [
        ([allow()], ANY_ITEM, None),
        ([allow(Condition=OWN_ITEMS)], ANY_ITEM, LIMITS),
        ([allow(Condition=OWN_ITEMS)], ANY_ITEM | IMPLIED, None),
        ([deny(Condition=OWN_ITEMS)], ANY_ITEM | IMPLIED, LIMITS),
        ([deny(**ELSEWHERE)], ANY_ITEM | IMPLIED, None),
        ([deny()], ANY_ITEM | IMPLIED, DENY),
        ([], IMPLIED, None),
        ([deny()], IMPLIED | UNKNOWN, DENY),
        ([deny(Condition=OF_BOSS)], ANY_ITEM | IMPLIED | UNANSWERED, LIMITS),
        (
            [deny(Condition=it) for it in (OF_TEAM, OF_BOSS)],
            ANY_ITEM | IMPLIED | UNANSWERED,
            LIMITS,
        ),
        ([allow(Condition=OF_TEAM)], ANY_ITEM | UNKNOWN, "only the other Region knows"),
        ([allow(), deny(Condition=OF_TEAM)], IMPLIED | RED, DENY),
        ([allow(), deny(Condition=OF_TEAM)], {}, None),
        ([allow(), deny(Condition=OF_TEAM)], UNKNOWN, "only the other Region knows"),
        ([allow(Condition=OF_TEAM)], RED, None),
        ([], {}, "no identity-based policy"),
    ],
)
def test_what_cannot_be_known_refuses_only_whom_it_could_matter_to(statements, need, reason):
    refusal = Evaluator(10).refusal(user(*statements), Permission(GET, TABLE, **need), {})

    assert refusal is None if reason is None else reason in str(refusal)


def test_an_implied_permission_is_denied_by_a_tag_that_a_known_table_lacks():
    untagged = {"StringNotEquals": {"aws:ResourceTag/team": "red"}}
    ann, need = user(allow(), deny(Condition=untagged)), Permission(GET, TABLE, **IMPLIED)

    assert DENY in str(Evaluator(10).refusal(ann, need, {}))


def test_a_refusal_says_nothing_of_another_accounts_table():
    need = Permission(GET, TABLE.replace(ACCOUNT, "9" * 12))

    assert str(Evaluator(10).refusal(user(allow()), need, {})) == "Access is denied"
    closed = replace(need, policy=text_of(deny(Principal="*")))
    assert str(Evaluator(10).refusal(administrator(ACCOUNT), closed, {})) == "Access is denied"


def test_a_table_that_is_here_is_refused_with_a_reason_whatever_account_its_arn_has():
    table = sample_values.table()

    refusal = Evaluator(10).refusal(user(), Permission(GET, table.arn, table=table), {})

    assert "is not authorized to perform" in str(refusal)


def test_a_note_ends_a_refusal_and_refuses_nobody():
    need, refusal = Permission(GET, TABLE, note=". A copy reads it"), Evaluator(10).refusal

    assert str(refusal(user(), need, {})).endswith(f"allows the {GET} action. A copy reads it")
    assert refusal(user(allow()), need, {}) is None


@pytest.mark.parametrize(
    "condition, has_guard, is_told",
    [
        (OWN_ITEMS, False, True),
        ({"ForAllValues:StringEquals": {"dynamodb:Attributes": "a"}}, False, True),
        (OWN_ITEMS, True, False),
        ({"Null": {"aws:SourceIp": "true"}}, False, False),
    ],
)
def test_a_table_needs_a_guard_once_a_policy_limits_its_items(condition, has_guard, is_told):
    ann, table = user(allow(Condition=condition)), sample_values.table()
    need, told = Permission(GET, TABLE, table=replace(table, has_guard=has_guard)), []
    evaluator = Evaluator(10, told.append)

    evaluator.plan_of(ann, Permission(GET, TABLE))
    assert evaluator.plan_of(ann, need) is evaluator.plan_of(ann, need)
    assert Evaluator(10).refusal(ann, need, {}) is None

    assert told == [table] * 2 * is_told


@pytest.mark.parametrize(
    "caller, is_allowed",
    [
        (user(allow(Action=SCAN)), True),
        (user(allow(Action="dynamodb:Sca*")), False),
        (user(allow(Action="dynamodb:Sca*"), boundary=named(allow(Action=SCAN))), False),
        (user(allow(Action=SCAN), deny(Action=SCAN)), False),
        (user(allow(Action=SCAN), boundary=named(allow(Action=GET))), False),
        (user(allow(Action=SCAN), deny(Action=GET)), False),
    ],
)
def test_only_an_action_that_is_allowed_by_its_exact_name_implies_another(caller, is_allowed):
    need = Permission(GET, TABLE, implied_by=SCAN)

    assert (Evaluator(10).refusal(caller, need, {}) is None) is is_allowed


def test_a_plan_does_not_outlive_the_tables_owner():
    evaluator, ann = Evaluator(10), user(allow(Condition={"StringEquals": {keys.OWNER: "red"}}))

    needs = [Permission(GET, TABLE, found_owner=each) for each in ("red", "blue")]

    assert [evaluator.refusal(ann, need, {}) is None for need in needs] == [True, False]


def test_a_plan_does_not_outlive_the_tags_or_the_policy_that_it_was_made_of():
    evaluator, ann = Evaluator(10), user(allow(Condition=OF_TEAM))
    closed = json.dumps(document(deny(Principal="*")))

    needs = [Permission(GET, TABLE, **each) for each in (RED, {}, RED | {"policy": closed})]

    assert [evaluator.refusal(ann, need, {}) is None for need in needs] == [True, False, False]
    assert len(evaluator.plans.entries) == len(needs)


def test_a_resource_policy_may_name_an_account_but_no_user_that_is_missing():
    def check(arn):
        check_principals(json.dumps(document(allow(Principal={"AWS": arn}))), Account(ACCOUNT))

    check(ROOT)
    with pytest.raises(ValidationException, match="Invalid principal"):
        check(USER)


def text_of(*statements):
    return json.dumps(document(*statements))


@pytest.mark.parametrize(
    "statements, need, is_refused",
    [
        ([deny(Action="dynamodb:Query", Condition=OWN_ITEMS)], ANY_ITEM | IMPLIED, False),
        (
            [],
            ANY_ITEM
            | IMPLIED
            | {"policy": text_of(deny(Principal={"AWS": ROLE}, Condition=OWN_ITEMS))},
            False,
        ),
        (
            [allow(), deny(Condition={"ForAnyValue:StringEquals": {"dynamodb:LeadingKeys": "a"}})],
            ANY_ITEM | IMPLIED,
            True,
        ),
        (
            [allow(), deny(Condition={"Null": {"aws:ResourceTag/team": "true"}})],
            IMPLIED | UNANSWERED,
            False,
        ),
        ([allow(), deny(Condition=OF_TEAM)], IMPLIED | UNKNOWN, True),
        ([allow(), deny(Action="dynamodb:Scan", Condition=OF_TEAM)], IMPLIED | UNKNOWN, False),
        (
            [allow(Condition=OF_TEAM), deny(Condition={"Null": {"aws:SourceIp": "true"}})],
            IMPLIED | UNANSWERED,
            True,
        ),
        ([deny(Condition=OF_TEAM | OF_BOSS)], ANY_ITEM | IMPLIED | UNKNOWN, True),
        ([deny(Condition=OF_TEAM | OF_BOSS)], ANY_ITEM | IMPLIED, False),
        ([deny(Resource=BY_TAG)], IMPLIED | UNKNOWN, True),
        ([deny(Resource=BY_TAG)], IMPLIED, False),
        ([deny(Resource=f"{TABLE}2", Condition=OF_TEAM)], IMPLIED | UNKNOWN, False),
        ([allow(Condition=OWN_ITEMS)], UNKNOWN, False),
        (
            [allow(Condition={"Null": {"aws:SourceIp": "true"}})],
            UNKNOWN | {"keys": {keys.ATTRIBUTES: ("a",)}},
            False,
        ),
    ],
)
def test_only_statements_about_this_caller_action_and_what_is_known_count(
    statements, need, is_refused
):
    assert (
        bool(Evaluator(10).refusal(user(*statements), Permission(GET, TABLE, **need), {}))
        is is_refused
    )


@pytest.mark.parametrize(
    "resource, account", [(TABLE.replace(ACCOUNT, "9" * 12), "9" * 12), ("*", ACCOUNT)]
)
def test_a_resource_denies_an_implied_action_to_the_account_by_its_regions_number(
    resource, account
):
    need = Permission(GET, resource, policy=text_of(deny(Principal={"AWS": account})), **IMPLIED)
    assert DENY in str(Evaluator(10).refusal(user(), need, {}))


def test_a_deny_of_some_items_binds_an_administrator_whose_table_has_another_account():
    policy = text_of(deny(Principal="*", Condition=OF_BOSS))
    need = Permission(GET, TABLE, policy=policy, **ANY_ITEM)
    assert LIMITS in str(Evaluator(10).refusal(administrator("9" * 12), need, {}))


def test_only_a_tables_policy_binds_an_administrator_who_may_still_delete_it():
    root = replace(administrator(ACCOUNT), account_policies=(named(deny()),))
    closed = Permission(GET, TABLE, policy=text_of(deny(Principal="*")))
    refusal = Evaluator(10).refusal

    assert refusal(root, Permission(GET, TABLE), {}) is None
    assert DENY in str(refusal(administrator(ACCOUNT), closed, {}))
    assert refusal(root, closed.of_action("dynamodb:DeleteResourcePolicy"), {}) is None


@pytest.mark.parametrize("new_name, is_refused", [("Users2", False), ("Others", True)])
def test_a_table_gets_no_name_under_which_a_deny_of_its_caller_would_end(new_name, is_refused):
    ann = user(allow(), deny(Action=SCAN, Resource=f"{TABLE}*"))

    refusal = Evaluator(10).refusal(ann, Permission(GET, TABLE, new_name=new_name), {})

    assert "would end under the name Others" in str(refusal) if is_refused else refusal is None


def test_an_administrators_session_is_bound_by_its_policies():
    limited = replace(administrator(ACCOUNT), session_policies=())
    assert "session policy" in str(Evaluator(10).refusal(limited, Permission(GET, TABLE), {}))


@pytest.mark.parametrize("is_implied", [True, False])
def test_a_policy_that_cannot_be_evaluated_refuses_even_an_administrator(is_implied):
    policy = text_of(deny(Principal="*", Condition={"StringLike": {"aws:UserAgent": "a*"}}))
    need = Permission(GET, TABLE, policy=policy, is_implied=is_implied)
    assert IN_DOUBT.reason in str(
        Evaluator(10).refusal(administrator(ACCOUNT), need, {"aws:useragent": 7})
    )


def test_a_stored_policy_may_name_the_actions_of_a_later_release():
    need = Permission(
        GET, TABLE, policy=text_of(allow(Principal="*", Action=[GET, "dynamodb:Later"]))
    )
    assert Evaluator(10).refusal(user(), need, {}) is None


def test_a_policy_that_takes_away_its_authors_only_allow_shuts_out_all_but_an_administrator():
    given = (
        Permission("dynamodb:PutResourcePolicy", TABLE),
        text_of(allow(Principal={"AWS": ROLE})),
        {},
    )
    check_not_shut_out(administrator("9" * 12), *given)
    with pytest.raises(AccessDeniedException, match=SHUTS_OUT):
        check_not_shut_out(user(), *given)


def test_a_new_policy_must_name_users_that_exist_and_deny_what_can_be_asked():
    account = SimpleNamespace(number=ACCOUNT, at=lambda _kind, arn: arn if arn == USER else None)
    check_principals(text_of(allow(Principal={"AWS": USER})), account)
    with pytest.raises(ValidationException, match="Invalid policy document"):
        check_effective(
            text_of(deny(Principal="*", Resource=TABLE.replace("table/", "tables/"))),
            TABLE,
            ACCOUNT,
        )


def test_a_policy_is_public_unless_something_narrows_its_allow_of_everybody() -> None:
    everybody = allow(Principal="*", Action=GET)
    all_but_scans = allow(Principal="*", Action=None, NotAction=SCAN)
    ours = {"aws:PrincipalAccount": "111122223333"}
    strangers = deny(Principal="*", Condition={"StringNotEquals": ours})

    check_not_public(text_of(everybody | {"Condition": {"StringEquals": ours}}), None)
    check_not_public(text_of(everybody, strangers), None)
    check_not_public(text_of(everybody, strangers | {"Action": GET}), None)
    check_not_public(text_of(all_but_scans, strangers), None)
    check_not_public(text_of(everybody, deny(NotPrincipal={"AWS": [ROOT, USER]})), None)
    check_not_public(text_of(allow(Principal={"AWS": USER})), None)
    check_not_public(text_of(everybody), text_of(everybody | {"Action": [GET]}))
    for public in (
        [everybody, strangers | {"Action": SCAN}],
        [everybody | {"Action": [GET, SCAN]}, strangers | {"Action": SCAN}],
        [all_but_scans, strangers | {"Action": GET}],
        [everybody, deny(Principal={"AWS": USER})],
    ):
        with pytest.raises(ValidationException, match="unbounded access"):
            check_not_public(text_of(*public), None)
