"""What IAM's answers show of an entity."""

from urllib.parse import quote

from stator_core.features.access.accounts.descriptions import encoded
from support.access.accounts import create


def test_a_document_is_encoded_as_rfc_3986_says():
    text = "".join(map(chr, range(300))) + "😀"

    assert encoded(text) == quote(text, safe="")


def test_a_list_leaves_out_the_boundary_and_the_tags(iam):
    tags, arn = [{"Key": key, "Value": ""} for key in "ab"], iam.policy(Path="/team/")
    role = create(iam, "Role", Description="ours", PermissionsBoundary=arn, Tags=tags[::-1])

    [listed], whole = iam.ListRoles()["Roles"], iam.GetRole(**role)["Role"]

    assert (whole["Tags"], whole["PermissionsBoundary"]["PermissionsBoundaryArn"]) == (tags, arn)
    assert listed.keys() & {"Tags", "PermissionsBoundary", "Description"} == {"Description"}
