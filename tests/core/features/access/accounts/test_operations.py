"""IAM's operations: what they make, what that allows, and AWS's errors."""

import json
from urllib.parse import unquote

import pytest

from stator_core.features.access.accounts import rules
from stator_core.features.access.accounts.actions import SUBJECTS
from stator_core.features.access.accounts.members import required_by
from support.accounts import ARN, NOW, NUMBER, Iam, document, iam_model, refused, trust

FULL = "arn:aws:iam::aws:policy/AmazonDynamoDBFullAccess"
TITLES = ("User", "Group", "Role")


@pytest.fixture
def iam():
    return Iam()


def make(iam, title, name="it", **more):
    """The member that names it."""
    more |= {"AssumeRolePolicyDocument": trust()} if title == "Role" else {}
    getattr(iam, f"Create{title}")(**{f"{title}Name": name}, **more)
    return {f"{title}Name": name}


def test_each_operation_requires_what_aws_requires():
    for name in SUBJECTS:
        shape = iam_model().operation_model(name).input_shape
        assert set(required_by(name)) == set(shape.required_members), name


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


@pytest.mark.parametrize("title", TITLES)
def test_one_is_made_found_in_any_case_and_another_once_made_again(iam, title):
    get, delete = getattr(iam, f"Get{title}"), getattr(iam, f"Delete{title}")
    name = make(iam, title, "Ann", Path="/shop/")
    first = get(**{f"{title}Name": "aNN"})[title]

    assert (first["Arn"], first["CreateDate"]) == (f"{ARN}{title.lower()}/shop/Ann", NOW)
    assert first[f"{title}Id"][:4] == {"User": "AIDA", "Group": "AGPA", "Role": "AROA"}[title]
    with refused("EntityAlreadyExists", f"{title} with name ANN already exists."):
        make(iam, title, "ANN")
    delete(**name)
    with refused("NoSuchEntity", f"The {title.lower()} with name Ann cannot be found."):
        get(**name)
    assert get(**make(iam, title, "Ann"))[title][f"{title}Id"] != first[f"{title}Id"]


@pytest.mark.parametrize("title", TITLES)
def test_policies_are_held_shown_and_in_the_way_of_a_deletion(iam, title):
    ask = lambda form, **more: getattr(iam, form.format(title))(**name, **more)
    name, arn, text = make(iam, title), iam.policy(), document(Sid="x").replace(" ", "\n ")
    ask("Put{}Policy", PolicyName="own", PolicyDocument=text)
    for each in (arn, arn, FULL):
        ask("Attach{}Policy", PolicyArn=each)

    shown = ask("Get{}Policy", PolicyName="own")["PolicyDocument"]
    assert shown.startswith("%7B%22Version") and unquote(shown) == text
    assert ask("List{}Policies")["PolicyNames"] == ["own"]
    listed = ask("ListAttached{}Policies")["AttachedPolicies"]
    assert [each["PolicyArn"] for each in listed] == [FULL, arn]
    assert iam.GetPolicy(PolicyArn=arn)["Policy"]["AttachmentCount"] == 1
    assert len(iam.ListEntitiesForPolicy(PolicyArn=arn)[f"Policy{title}s"]) == 1
    with refused("DeleteConflict", "attached to entities"):
        iam.DeletePolicy(PolicyArn=arn)
    for each in (arn, FULL):
        with refused("DeleteConflict", "must detach all policies first"):
            ask("Delete{}")
        ask("Detach{}Policy", PolicyArn=each)
    with refused("NoSuchEntity", "was not found"):
        ask("Detach{}Policy", PolicyArn=arn)
    with refused("DeleteConflict", "must delete policies first"):
        ask("Delete{}")
    ask("Delete{}Policy", PolicyName="own")
    ask("Delete{}")
    iam.DeletePolicy(PolicyArn=arn)
    assert iam.ListPolicies(Scope="Local")["Policies"] == []


def test_a_user_has_the_policies_of_its_groups_within_its_boundary(iam):
    key, alice = iam.user_with_key(), {"UserName": "alice"}
    group = make(iam, "Group")
    iam.AttachGroupPolicy(**group, PolicyArn=FULL)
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
        iam.UpdateUser(**make(iam, "User"), NewUserName="ANN")
    iam.RemoveUserFromGroup(GroupName="staff", UserName="ann")
    assert not iam.may(key)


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
        iam.CreatePolicyVersion(PolicyArn=FULL, PolicyDocument=document())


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


def test_trust_follows_a_principal_and_not_its_name(iam):
    trusted = lambda: json.loads(iam.book.account.roles["app"].trust)["Statement"][0]["Principal"]
    with refused("MalformedPolicyDocument", "Invalid principal in policy"):
        iam.CreateRole(RoleName="app", AssumeRolePolicyDocument=trust(f"{ARN}user/ann"))
    iam.CreateUser(UserName="ann")
    make(iam, "Role", "app")
    iam.UpdateAssumeRolePolicy(RoleName="app", PolicyDocument=trust(f"{ARN}user/ann", NUMBER))

    iam.UpdateUser(UserName="ann", NewUserName="anna")
    assert trusted() == {"AWS": [f"{ARN}user/anna", NUMBER]}
    identifier = iam.GetUser(UserName="anna")["User"]["UserId"]
    iam.DeleteUser(UserName="anna")
    assert trusted() == {"AWS": [f"{ARN}user/anna#{identifier}", NUMBER]}


def test_a_role_keeps_its_settings_and_tags(iam):
    role = make(iam, "Role", Tags=[{"Key": "Team", "Value": "a"}, {"Key": "old", "Value": ""}])
    iam.UpdateRole(**role, MaxSessionDuration=7_200)
    iam.UpdateRoleDescription(**role, Description="the shop")
    iam.TagRole(**role, Tags=[{"Key": "team", "Value": "b"}])
    iam.UntagRole(**role, TagKeys=["OLD"])

    shown = iam.GetRole(**role)["Role"]
    assert (shown["MaxSessionDuration"], shown["Description"]) == (7_200, "the shop")
    assert shown["Tags"] == iam.ListRoleTags(**role)["Tags"] == [{"Key": "team", "Value": "b"}]
    assert iam.book.account.principal_of(iam.book.account.roles["it"]).tags == {"team": "b"}


def test_what_terraform_asks_before_a_deletion_is_empty(iam):
    user = make(iam, "User")
    for name in ("SSHPublicKeys", "MFADevices"):
        assert getattr(iam, f"List{name}")(**user)[name] == []
    assert iam.ListSigningCertificates(**user)["Certificates"] == []
    assert iam.ListServiceSpecificCredentials(**user)["ServiceSpecificCredentials"] == []
    assert iam.ListInstanceProfilesForRole(**make(iam, "Role"))["InstanceProfiles"] == []
    with refused("NoSuchEntity", "Login Profile"):
        iam.DeleteLoginProfile(**user)


def test_a_provider_keeps_its_audiences(iam):
    made = iam.CreateOpenIDConnectProvider(Url="https://id.example/x", ClientIDList=["a"])
    it = {"OpenIDConnectProviderArn": made["OpenIDConnectProviderArn"]}
    iam.AddClientIDToOpenIDConnectProvider(**it, ClientID="b")
    iam.RemoveClientIDFromOpenIDConnectProvider(**it, ClientID="a")
    iam.UpdateOpenIDConnectProviderThumbprint(**it, ThumbprintList=["f" * 40])

    shown = iam.GetOpenIDConnectProvider(**it)
    assert (shown["Url"], shown["ClientIDList"]) == ("id.example/x", ["b"])
    listed = iam.ListOpenIDConnectProviders()["OpenIDConnectProviderList"]
    assert listed == [{"Arn": f"{ARN}oidc-provider/id.example/x"}]
    for url in ("http://id.example", "https://me@id.example", "https://id.example?x"):
        with refused("InvalidInput"):
            iam.CreateOpenIDConnectProvider(Url=url)
    iam.DeleteOpenIDConnectProvider(**it)
    assert iam.book.account.providers == {}


def test_a_page_goes_on_after_its_marker_whatever_has_gone(iam):
    for name in "dcba":
        iam.CreateUser(UserName=name, Path="/" if name == "d" else "/x/")
    first = iam.ListUsers(MaxItems=2, PathPrefix="/x")
    iam.DeleteUser(UserName="b")
    second = iam.ListUsers(Marker=first["Marker"], PathPrefix="/x")

    assert [each["UserName"] for each in first["Users"] + second["Users"]] == ["a", "b", "c"]
    assert (first["IsTruncated"], second["IsTruncated"]) == (True, False)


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
    named = make(iam, "User") | {"PolicyName": "p"}
    before = iam.book.account

    with refused(code, words):
        getattr(iam, operation)(**named | body)

    assert iam.book.account is before


def test_counts_are_bounded(iam):
    user = make(iam, "User")
    for number in range(rules.ATTACHED_MAX):
        iam.AttachUserPolicy(**user, PolicyArn=iam.policy(f"p{number}"))
    with refused("LimitExceeded", "PoliciesPerUser"):
        iam.AttachUserPolicy(**user, PolicyArn=FULL)
    for number in range(rules.GROUPS_OF_USER_MAX):
        iam.AddUserToGroup(**user, **make(iam, "Group", f"g{number}"))
    with refused("LimitExceeded", "GroupsPerUser"):
        iam.AddUserToGroup(**user, **make(iam, "Group"))
    iam.TagUser(**user, Tags=tags(*map(str, range(rules.TAGS_MAX))))
    with refused("LimitExceeded"):
        iam.TagUser(**user, Tags=tags("more"))
    for number in range(rules.COUNT_MAX["providers"]):
        iam.CreateOpenIDConnectProvider(Url=f"https://{number}.example")
    with refused("LimitExceeded", "ProvidersPerAccount"):
        iam.CreateOpenIDConnectProvider(Url="https://more.example")
