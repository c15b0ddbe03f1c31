"""What a caller must be allowed for each of IAM's operations."""

import pytest

from stator_core.features.access.accounts.actions import OPERATIONS, access_requests_of
from support.access.accounts import ARN, Iam, trust

BOUND = f"{ARN}policy/reading"


@pytest.fixture(scope="module")
def asks():
    iam = Iam()
    tags = [{"Key": "Team", "Value": "shop"}]
    iam.CreateUser(UserName="Ann", Path="/a/", Tags=tags, PermissionsBoundary=iam.policy())
    iam.CreateRole(RoleName="app", AssumeRolePolicyDocument=trust())
    key = iam.CreateAccessKey(UserName="Ann")["AccessKey"]["AccessKeyId"]
    return lambda name, body: access_requests_of(f"iam:{name}", body, iam.book.account, key)


@pytest.mark.parametrize(
    "operation, body, resources",
    [
        ("DeleteUser", {"UserName": "aNN", "Path": "/b/"}, ["user/a/Ann"]),
        ("DeleteUser", {"UserName": "bob", "Path": "/b/"}, ["user/bob"]),
        ("CreateUser", {"UserName": "bob", "Path": "/b/"}, ["user/b/bob"]),
        ("CreateAccessKey", {}, ["user/a/Ann"]),
        ("UpdateUser", {"UserName": "ann", "NewPath": "/b/"}, ["user/a/Ann", "user/b/Ann"]),
        ("AddUserToGroup", {"UserName": "ann", "GroupName": "g"}, ["group/g"]),
        ("AttachRolePolicy", {"RoleName": "APP", "PolicyArn": BOUND}, ["role/app"]),
        ("CreatePolicy", {"PolicyName": "p", "PolicyArn": BOUND}, ["policy/p"]),
        ("CreatePolicyVersion", {"PolicyName": "p", "PolicyArn": BOUND}, ["policy/reading"]),
        ("CreateOpenIDConnectProvider", {"Url": "https://a/b"}, ["oidc-provider/a/b"]),
        ("ListUsers", {"UserName": "ann"}, ["*"]),
    ],
)
def test_the_resource_is_the_entity_that_would_be_touched(asks, operation, body, resources):
    found = asks(operation, body)

    assert [each.resource.removeprefix(ARN) for each in found] == resources
    assert {each.action for each in found} == {f"iam:{operation}"}


def test_making_with_tags_is_tagging_too(asks):
    made, tagged = asks("CreateRole", {"RoleName": "r", "Tags": [{"Key": "K", "Value": "v"}]})

    assert (made.action, tagged.action) == ("iam:CreateRole", "iam:TagRole")
    assert made.context == {"aws:requesttag/k": "v", "aws:tagkeys": ("K",)}


def test_a_member_that_the_operation_ignores_satisfies_no_condition(asks):
    body = {"UserName": "ann", "PolicyArn": "P", "PermissionsBoundary": "B", "Tags": [{"Key": "K"}]}
    own = {"aws:resourcetag/team": "shop", "iam:resourcetag/team": "shop"}

    assert asks("PutUserPolicy", body)[0].context == own | {"iam:permissionsboundary": BOUND}
    assert asks("AttachUserPolicy", body)[0].context["iam:policyarn"] == "P"
    assert asks("PutUserPermissionsBoundary", body)[0].context["iam:permissionsboundary"] == "B"


@pytest.mark.parametrize("odd", [None, {"a": "b"}, [["a"], {"Key": {}}], 1])
def test_any_body_asks_for_something(asks, odd):
    names = "UserName GroupName RoleName PolicyArn Tags TagKeys Url Path AccessKeyId NewPath"

    for operation in OPERATIONS:
        assert asks(operation[4:], dict.fromkeys(names.split(), odd))
