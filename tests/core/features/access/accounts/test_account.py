"""An account as gateways get it, and whom its names and ARNs stand for."""

import orjson
import pytest

from stator_core.features.access.accounts.account import Account, principal_of, trust_of
from stator_core.features.access.accounts.entities import AccountPolicy, Group, Key, Role, User
from stator_core.model.policies.decisions import AccessRequest, decide
from support.access.accounts import ARN, NUMBER, TABLE, document

ANN = User(name="ann", id="1", path="/shop/", groups=("staff",))


@pytest.mark.parametrize("more", [[], [AccountPolicy(name="p", document=document())]])
def test_a_snapshot_is_sent_whole(more):
    sent = orjson.loads(orjson.dumps(Account.of(NUMBER, [ANN], more, "v", b"secret").members()))

    read = Account.from_members(sent)

    assert (list(read.entities()), read.secret) == ([ANN, *more], b"secret")


@pytest.mark.parametrize(
    "user_id, is_declared, user", [("1", False, ANN), ("0", False, None), ("1", True, None)]
)
def test_a_key_does_not_pass_to_another_user_of_the_same_name(user_id, is_declared, user):
    key = Key(name="AKIA", user="ann", user_id=user_id, secret="s", is_declared=is_declared)

    assert Account.of(NUMBER, [ANN]).user_of(key) == user


def test_an_arn_must_have_the_right_path_and_account():
    arns = f"{ARN}user/shop/ann", f"{ARN}user/ann", "arn:aws:iam::999999999999:user/shop/ann"

    assert [Account.of(NUMBER, [ANN]).at(User, each) for each in arns] == [ANN, None, None]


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
