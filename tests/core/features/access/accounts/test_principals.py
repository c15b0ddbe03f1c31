"""What is missing or cannot be read may have been a Deny, so it refuses everything."""

import pytest

from stator_core.features.access.accounts.account import Account
from stator_core.features.access.accounts.entities import AccountPolicy, Group, Role, User
from stator_core.features.access.accounts.principals import principal_of, trust_of
from stator_core.model.policies.decisions import AccessRequest, decide
from support.access.accounts import NUMBER, TABLE, document


def may_read(*others, **members):
    user = User(name="ann", inline={"own": document()}, **members)
    principal = principal_of(Account.of(NUMBER, [user, *others]), user)
    return decide(principal, AccessRequest("dynamodb:GetItem", TABLE)).allowed


@pytest.mark.parametrize(
    "members",
    [
        {"groups": ("gone",)},
        {"attached": ("gone",)},
        {"boundary": "gone"},
        {"groups": ("unreadable",)},
    ],
)
def test_a_user_that_names_such_a_group_or_policy_loses_its_own_rights(members):
    group = Group(name="unreadable", inline={"p": "{"})

    assert may_read(group)
    assert not may_read(group, **members)


def test_an_account_policy_that_cannot_be_read_refuses_everybody():
    assert may_read(AccountPolicy(name="p", document=document("Deny", "dynamodb:Scan")))
    assert not may_read(AccountPolicy(name="p", document="{"))


def test_a_role_whose_trust_cannot_be_read_trusts_nobody():
    assert [each.allows for each in trust_of(Role(name="app", trust="{")).statements] == [False]
