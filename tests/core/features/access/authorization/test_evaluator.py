"""Permissions that are implied, for items not known yet, or of a table in another Region."""

import json

import pytest

from stator_core.errors import ValidationException
from stator_core.features.access.accounts.account import Account
from stator_core.features.access.authorization.evaluator import Evaluator, check_principals
from stator_core.features.access.authorization.required import Permission
from support.policy_words import (
    ACCOUNT,
    GET,
    OWN_ITEMS,
    ROOT,
    TABLE,
    USER,
    allow,
    deny,
    document,
    user,
)

OF_TEAM = {"StringEquals": {"aws:ResourceTag/team": "red"}}
RED = {"tags": (("team", "red"),)}
ELSEWHERE = {"Condition": OWN_ITEMS | {"StringEquals": {"aws:RequestedRegion": "another"}}}
ANY_ITEM, IMPLIED, UNKNOWN = {"is_of_any_item": True}, {"is_implied": True}, {"is_known": False}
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


def test_a_plan_does_not_outlive_the_tags_or_the_policy_that_it_was_made_of():
    evaluator, ann = Evaluator(10), user(allow(Condition=OF_TEAM))
    closed = json.dumps(document(deny(Principal="*")))

    needs = [Permission(GET, TABLE, **each) for each in (RED, {}, RED | {"policy": closed})]

    assert [evaluator.refusal(ann, need, {}) is None for need in needs] == [True, False, False]


def test_a_resource_policy_may_name_an_account_but_no_user_that_is_missing():
    def check(arn):
        check_principals(json.dumps(document(allow(Principal={"AWS": arn}))), Account(ACCOUNT))

    check(ROOT)
    with pytest.raises(ValidationException, match="Invalid principal"):
        check(USER)
