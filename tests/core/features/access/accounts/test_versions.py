"""Managed policies and their versions."""

from support.access.accounts import (
    ARN,
    FULL_ACCESS,
    document,
    refused,
)


def test_the_default_version_of_a_policy_holds(iam):
    key, policy = iam.user_with_key(), {"PolicyArn": iam.policy(Path="/p/")}
    iam.AttachUserPolicy(UserName="alice", **policy)
    iam.CreatePolicyVersion(**policy, PolicyDocument=document("Deny"))
    assert iam.may(key)
    iam.SetDefaultPolicyVersion(**policy, VersionId="v2")
    assert not iam.may(key)
    for _ in range(3):
        iam.CreatePolicyVersion(**policy, PolicyDocument=document(), SetAsDefault=True)
    assert iam.may(key)
    with refused("LimitExceeded", "up to 5 versions"):
        iam.CreatePolicyVersion(**policy, PolicyDocument=document())
    with refused("DeleteConflict", "default version"):
        iam.DeletePolicyVersion(**policy, VersionId="v5")
    iam.DeletePolicyVersion(**policy, VersionId="v4")
    iam.CreatePolicyVersion(**policy, PolicyDocument=document())

    listed = iam.ListPolicyVersions(**policy)["Versions"]
    assert [each["VersionId"] for each in listed] == ["v6", "v5", "v3", "v2", "v1"]
    assert "Deny" in iam.GetPolicyVersion(**policy, VersionId="v2")["PolicyVersion"]["Document"]
    assert [each["Arn"] for each in iam.ListPolicies(OnlyAttached=True)["Policies"]] == [
        f"{ARN}policy/p/reading"
    ]
    with refused("NoSuchEntity"):
        iam.GetPolicy(PolicyArn=f"{ARN}policy/reading")
    with refused("AccessDenied", "built in"):
        iam.CreatePolicyVersion(PolicyArn=FULL_ACCESS, PolicyDocument=document())
