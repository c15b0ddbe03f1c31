"""What holds for all of IAM's operations: AWS's errors, and the quotas."""

import pytest

from stator_core.features.access.accounts.actions import SUBJECTS
from stator_core.features.access.accounts.members import required_by
from support.access.accounts import (
    ARN,
    create,
    document,
    refused,
    trust,
)


def test_every_operation_is_answered_or_finds_nothing(iam):
    samples = {
        **dict.fromkeys(("PolicyDocument", "AssumeRolePolicyDocument"), trust()),
        **dict.fromkeys(("Tags", "TagKeys", "ThumbprintList"), []),  # noqa: RUF024
        "Status": "Active",
        "VersionId": "v1",
        "UserName": "nobody",
    }
    for name, kind in SUBJECTS.items():
        body = {member: samples.get(member, "x" * 20) for member in required_by(name)}
        if kind is None:
            getattr(iam, name)()
        elif not name.startswith("Create") or name in ("CreateAccessKey", "CreatePolicyVersion"):
            with refused("NoSuchEntity"):
                getattr(iam, name)(**{"UserName": "nobody"} | body)


def test_what_terraform_asks_before_a_deletion_is_empty(iam):
    user = create(iam, "User")
    for name in ("SSHPublicKeys", "MFADevices"):
        assert getattr(iam, f"List{name}")(**user)[name] == []
    assert iam.ListSigningCertificates(**user)["Certificates"] == []
    assert iam.ListServiceSpecificCredentials(**user)["ServiceSpecificCredentials"] == []
    assert iam.ListInstanceProfilesForRole(**create(iam, "Role"))["InstanceProfiles"] == []
    with refused("NoSuchEntity", "Login Profile"):
        iam.DeleteLoginProfile(**user)


def tags(*keys):
    return [{"Key": key, "Value": ""} for key in keys]


LONG = document(Sid="x" * 2_000)


@pytest.mark.parametrize(
    "operation, body, code, words",
    [
        ("CreateUser", {"UserName": "a/b"}, "ValidationException", "regular expression"),
        ("CreateUser", {"UserName": "a" * 65}, "ValidationException", "or equal to 64"),
        ("CreateUser", {"UserName": "a", "Path": "x"}, "ValidationException", "at 'path'"),
        ("CreateUser", {"UserName": {"a": "b"}}, "SerializationException", ""),
        ("CreateRole", {}, "ValidationException", "2 validation errors detected"),
        ("ListUsers", {"MaxItems": 0}, "ValidationException", "maxItems"),
        ("ListUsers", {"Marker": "?"}, "ValidationException", "Invalid Marker"),
        ("TagUser", {"Tags": [{"Key": "a"}]}, "ValidationException", "tags.1.member.value"),
        ("TagUser", {"Tags": tags("a", "A")}, "InvalidInput", "Duplicate tag keys"),
        ("TagUser", {"Tags": tags("aws:x")}, "InvalidInput", "reserved"),
        ("PutUserPolicy", {"PolicyDocument": "{"}, "MalformedPolicyDocument", "line 1, column 2"),
        ("PutUserPolicy", {"PolicyDocument": LONG}, "LimitExceeded", "2048 bytes exceeded for"),
        ("CreatePolicy", {"PolicyDocument": LONG * 3}, "LimitExceeded", "PolicySize: 6144"),
        ("CreatePolicy", {"PolicyDocument": trust()}, "MalformedPolicyDocument", "statement 1"),
        ("AttachUserPolicy", {"PolicyArn": f"{ARN}policy/no"}, "NoSuchEntity", "not attachable"),
        ("UpdateAccessKey", {"AccessKeyId": "A", "Status": "On"}, "ValidationException", "enum"),
    ],
)
def test_bad_input_is_refused_and_changes_nothing(iam, operation, body, code, words):
    named = create(iam, "User") | {"PolicyName": "p"}
    before = iam.book.account

    with refused(code, words):
        getattr(iam, operation)(**named | body)

    assert iam.book.account is before
