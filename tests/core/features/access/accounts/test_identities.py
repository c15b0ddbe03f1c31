"""Users, groups and roles are made, renamed and deleted, and their rights follow."""

import json
from contextlib import nullcontext

import pytest

from support.access.accounts import (
    ARN,
    FULL_ACCESS,
    NOW,
    NUMBER,
    TITLES,
    create,
    refused,
    trust,
)


@pytest.mark.parametrize("title", TITLES)
def test_one_is_made_found_in_any_case_and_another_once_made_again(iam, title):
    get, delete = getattr(iam, f"Get{title}"), getattr(iam, f"Delete{title}")
    name = create(iam, title, "Ann", Path="/shop/")
    first = get(**{f"{title}Name": "aNN"})[title]

    assert (first["Arn"], first["CreateDate"]) == (f"{ARN}{title.lower()}/shop/Ann", NOW)
    assert first[f"{title}Id"][:4] == {"User": "AIDA", "Group": "AGPA", "Role": "AROA"}[title]
    with refused("EntityAlreadyExists", f"{title} with name ANN already exists."):
        create(iam, title, "ANN")
    delete(**name)
    with refused("NoSuchEntity", f"The {title.lower()} with name Ann cannot be found."):
        get(**name)
    assert get(**create(iam, title, "Ann"))[title][f"{title}Id"] != first[f"{title}Id"]


def test_a_user_has_the_policies_of_its_groups_within_its_boundary(iam):
    key, alice = iam.user_with_key(), {"UserName": "alice"}
    group = create(iam, "Group")
    iam.AttachGroupPolicy(**group, PolicyArn=FULL_ACCESS)
    assert not iam.may(key)
    iam.AddUserToGroup(**group, **alice)
    assert iam.may(key, "dynamodb:PutItem")
    iam.PutUserPermissionsBoundary(**alice, PermissionsBoundary=(arn := iam.policy()))
    assert (iam.may(key), iam.may(key, "dynamodb:PutItem")) == (True, False)
    assert iam.GetUser(**alice)["User"]["PermissionsBoundary"]["PermissionsBoundaryArn"] == arn
    with refused("DeleteConflict"):
        iam.DeletePolicy(PolicyArn=arn)
    iam.DeleteUserPermissionsBoundary(**alice)

    iam.UpdateGroup(**group, NewGroupName="staff")
    iam.UpdateUser(**alice, NewUserName="ann", NewPath="/a/")
    assert iam.may(key, "dynamodb:PutItem")
    assert [each["Arn"] for each in iam.GetGroup(GroupName="staff")["Users"]] == [
        f"{ARN}user/a/ann"
    ]
    assert iam.ListGroupsForUser(UserName="ann")["Groups"][0]["GroupName"] == "staff"
    with refused("DeleteConflict", "must remove users from group first"):
        iam.DeleteGroup(GroupName="staff")
    with refused("EntityAlreadyExists"):
        iam.UpdateUser(**create(iam, "User"), NewUserName="ANN")
    iam.RemoveUserFromGroup(GroupName="staff", UserName="ann")
    assert not iam.may(key)


@pytest.mark.parametrize("effect", ["Allow", "Deny"])
def test_a_user_whom_a_declared_role_denies_keeps_her_arn(iam, effect):
    iam.CreateUser(UserName="ann")
    policy = trust(f"{ARN}user/ann").replace("Allow", effect)
    iam.book.declare({"roles": {"app": {"trust": policy}}})

    iam.UpdateUser(UserName="ann", NewUserName="ann")
    with refused("UnmodifiableEntity", "role app denies") if effect == "Deny" else nullcontext():
        iam.UpdateUser(UserName="ann", NewPath="/a/")


def test_trust_follows_a_principal_and_not_its_name(iam):
    trusted = lambda: json.loads(iam.book.account.roles["app"].trust)["Statement"][0]["Principal"]
    with refused("MalformedPolicyDocument", "Invalid principal in policy"):
        iam.CreateRole(RoleName="app", AssumeRolePolicyDocument=trust(f"{ARN}user/ann"))
    iam.CreateUser(UserName="ann")
    create(iam, "Role", "app")
    iam.UpdateAssumeRolePolicy(RoleName="app", PolicyDocument=trust(f"{ARN}user/ann", NUMBER))

    iam.UpdateUser(UserName="ann", NewUserName="anna")
    assert trusted() == {"AWS": [f"{ARN}user/anna", NUMBER]}
    identifier = iam.GetUser(UserName="anna")["User"]["UserId"]
    iam.DeleteUser(UserName="anna")
    assert trusted() == {"AWS": [f"{ARN}user/anna#{identifier}", NUMBER]}
