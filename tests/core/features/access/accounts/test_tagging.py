"""Tags are set and removed by their keys in any case."""

from support.access.accounts import (
    create,
)


def test_a_role_keeps_its_settings_and_tags(iam):
    role = create(iam, "Role", Tags=[{"Key": "Team", "Value": "a"}, {"Key": "old", "Value": ""}])
    iam.UpdateRole(**role, MaxSessionDuration=7_200)
    iam.UpdateRoleDescription(**role, Description="the shop")
    iam.TagRole(**role, Tags=[{"Key": "team", "Value": "b"}])
    iam.UntagRole(**role, TagKeys=["OLD"])

    shown = iam.GetRole(**role)["Role"]
    assert (shown["MaxSessionDuration"], shown["Description"]) == (7_200, "the shop")
    assert shown["Tags"] == iam.ListRoleTags(**role)["Tags"] == [{"Key": "team", "Value": "b"}]
    assert iam.book.account.principal_of(iam.book.account.roles["it"]).tags == {"team": "b"}
