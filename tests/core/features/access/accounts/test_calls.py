"""The pages of IAM's lists."""


def test_a_page_goes_on_after_its_marker_whatever_has_gone(iam):
    for name in "dcba":
        iam.CreateUser(UserName=name, Path="/" if name == "d" else "/x/")
    first = iam.ListUsers(MaxItems=2, PathPrefix="/x")
    iam.DeleteUser(UserName="b")
    second = iam.ListUsers(Marker=first["Marker"], PathPrefix="/x")

    assert [each["UserName"] for each in first["Users"] + second["Users"]] == ["a", "b", "c"]
    assert (first["IsTruncated"], second["IsTruncated"]) == (True, False)
