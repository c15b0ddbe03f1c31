"""A user's access keys."""

from support.access.accounts import (
    ARN,
    refused,
)


def test_keys_are_made_disabled_and_deleted_and_a_user_need_not_name_itself(iam):
    other, first = iam.user_with_key("bob"), iam.user_with_key()
    assert iam.GetUser()["User"]["Arn"] == f"{ARN}root"
    with refused("ValidationException", "Must specify userName"):
        iam.CreateAccessKey()
    iam.access_key = first
    made = iam.CreateAccessKey()["AccessKey"]
    second = made["AccessKeyId"]

    assert (second[:4], len(second), len(made["SecretAccessKey"])) == ("AKIA", 20, 40)
    assert iam.directory.find(second, "").secret_access_key == made["SecretAccessKey"]
    with refused("LimitExceeded", "AccessKeysPerUser: 2"):
        iam.CreateAccessKey()
    with refused("NoSuchEntity", f"The Access Key with id {other} cannot be found."):
        iam.DeleteAccessKey(AccessKeyId=other)
    iam.UpdateAccessKey(AccessKeyId=second, Status="Inactive")
    assert iam.directory.find(second, "") is None
    listed = iam.ListAccessKeys()["AccessKeyMetadata"]
    assert {it["AccessKeyId"]: it["Status"] for it in listed} == {
        first: "Active",
        second: "Inactive",
    }
    with refused("DeleteConflict", "must delete access keys first"):
        iam.DeleteUser(UserName="alice")
    iam.DeleteAccessKey(AccessKeyId=first)
    assert iam.directory.find(first, "") is None
