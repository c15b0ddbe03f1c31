"""Whom trust policies and tables' policies let in after a name has changed hands."""

import json

from stator_core.features.access.accounts.entities import FormerName, Role, User
from stator_core.features.access.accounts.revocations import with_revocations
from stator_core.features.access.sessions.session_principals import trusts
from stator_core.model.policies.bindings import bound_text, stored_policy
from stator_core.model.policies.decisions import AccessRequest, decide
from support.access.accounts import ARN, NUMBER, TABLE, Iam, document, trust

ANN = f"{ARN}user/ann"


def is_trusted(iam, role="shop"):
    account = iam.book.account
    who, shop = account.principal_of(account.find(User, "ann")), account.find(Role, role)
    return trusts(shop, who, AccessRequest("sts:AssumeRole", shop.arn(NUMBER)))


def with_policy(store=None):
    """An account beside a table whose policy allows ann, and whether she may read that."""
    text = bound_text(document(Principal={"AWS": ANN}), "1")
    policies = [("Music", text)]
    iam = Iam(store, resource_policies=lambda: policies)

    def reads():
        who = iam.book.account.principal_of(iam.book.account.find(User, "ann"))
        return decide(who, AccessRequest("dynamodb:GetItem", TABLE), stored_policy(text)).allowed

    return iam, reads, policies


def declare(iam, uid=None, text=None):
    users = {"ann": {"uid": uid}} if uid else {}
    iam.book.declare({"users": users, "roles": {"shop": {"trust": text or trust(ANN)}}}, keep=True)


def test_objects_come_in_any_order_and_only_the_same_one_gets_its_rights_back():
    iam, reads, _ = with_policy()
    declare(iam)
    declare(iam, "first")
    assert reads() and is_trusted(iam)

    declare(iam, "second")
    iam, reads, _ = with_policy(iam.store)
    assert not reads() and not is_trusted(iam)

    declare(iam)
    declare(iam, "first")
    assert reads() and is_trusted(iam)


def test_a_changed_trust_policy_is_about_the_present_user():
    iam = Iam()
    declare(iam, "first")
    iam.CreateRole(RoleName="made", AssumeRolePolicyDocument=trust(ANN))
    declare(iam, "second")
    assert not is_trusted(iam) and not is_trusted(iam, "made")

    declare(iam, "second", trust(ANN, f"{ARN}role/made"))
    iam.UpdateAssumeRolePolicy(RoleName="made", PolicyDocument=trust(ANN))

    assert is_trusted(iam) and is_trusted(iam, "made")


def test_a_trust_policy_goes_on_denying_a_deleted_users_name():
    iam = Iam()
    iam.CreateUser(UserName="ann")
    statements = [
        {"Effect": effect, "Action": "sts:AssumeRole", "Principal": {"AWS": whom}}
        for effect, whom in (("Allow", "*"), ("Deny", ANN))
    ]
    iam.CreateRole(RoleName="shop", AssumeRolePolicyDocument=json.dumps({"Statement": statements}))

    iam.DeleteUser(UserName="ann")
    iam.CreateUser(UserName="ann")

    assert not is_trusted(iam)


def test_a_user_who_is_made_again_gets_nothing_and_records_stay_few():
    iam, reads, policies = with_policy()
    for _ in range(5):
        iam.CreateUser(UserName="ann")
        assert not reads()
        iam.DeleteUser(UserName="ann")
    assert len(iam.book.account.former_names) == 1

    policies.clear()
    iam.CreateUser(UserName="bob")
    iam.DeleteUser(UserName="bob")

    assert len(iam.book.account.former_names) == 0


def test_a_restore_keeps_the_names_that_were_given_up_before_and_after_its_instant():
    def record(name, *bindings):
        return FormerName(name=name, id=name, held=ANN, bindings=bindings)

    restored = with_revocations([record("a", "1")], [record("a", "2"), record("b", "3")])

    assert sorted(restored, key=lambda it: it.name) == [record("a", "1", "2"), record("b", "3")]
