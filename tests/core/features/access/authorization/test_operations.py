"""The permissions of IAM's operations, whose resources are the account's entities."""

from stator_core.features.access.authorization.operations import permissions_in_account
from support.access.accounts import ARN, FULL_ACCESS, Iam


def test_a_permission_has_the_stored_users_arn_and_only_the_keys_that_have_values():
    iam, body = Iam(), {"UserName": "ANN", "PolicyArn": FULL_ACCESS}
    iam.CreateUser(UserName="ann", Path="/team/")

    [need] = permissions_in_account("iam:AttachUserPolicy", body, iam.book.account, "")

    assert (need.resource, need.keys["iam:policyarn"]) == (f"{ARN}user/team/ann", FULL_ACCESS)
    assert "iam:permissionsboundary" not in need.keys
