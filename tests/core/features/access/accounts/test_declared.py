"""What is declared, beside what the API makes: who owns a name, and what a mistake does."""

import json

import pytest

from stator_core.features.access.accounts.account import BYTES_MAX
from stator_core.features.access.accounts.declared import DeclarationRefused
from support.access.accounts import ARN, Iam, document, refused, trust

FULL = "AmazonDynamoDBFullAccess"
KEYS = {"KEY": {"user": "ann", "secret": "the-secret"}}


def ann(**members):
    return {"users": {"ann": members}, "keys": KEYS}


def reasons(problems):
    return [each[:3] for each in problems]


def test_all_kinds_are_declared_and_hold():
    iam = Iam()
    declaration = ann(groups=["staff"], boundary="reading", tags={"team": "shop"}) | {
        "groups": {"staff": {"attached": [FULL]}},
        "policies": {"reading": {"document": json.loads(document())}},
        "roles": {"app": {"trust": trust(), "inline": {"own": document()}}},
        "providers": {"id.example/x": {"audiences": ["a"]}},
    }

    assert iam.book.declare(declaration) == []
    assert (iam.may("KEY"), iam.may("KEY", "dynamodb:PutItem")) == (True, False)
    assert iam.ListRolePolicies(RoleName="app")["PolicyNames"] == ["own"]
    before = iam.book.account
    iam.book.declare(json.loads(json.dumps(declaration)))
    assert iam.book.account is before


def test_an_id_is_the_same_in_every_process_until_the_object_is_another():
    def identifier(seed, **members):
        iam = Iam(seed=seed)
        iam.book.declare(ann(**members))
        return iam.GetUser(UserName="ann")["User"]["UserId"]

    assert identifier(1) == identifier(2, attached=[FULL]) == "AIDACVKFSUSSIUVIU6IO3"
    assert identifier(1, uid="a") != identifier(1, uid="b")


@pytest.mark.parametrize(
    "operation, body",
    [
        ("DeleteUser", {}),
        ("UpdateUser", {"NewUserName": "bob"}),
        ("PutUserPolicy", {"PolicyName": "p", "PolicyDocument": document()}),
        ("AttachUserPolicy", {"PolicyArn": f"arn:aws:iam::aws:policy/{FULL}"}),
        ("AddUserToGroup", {"GroupName": "made"}),
        ("TagUser", {"Tags": []}),
        ("CreateAccessKey", {}),
        ("UpdateAccessKey", {"AccessKeyId": "KEY", "Status": "Inactive"}),
        ("DeleteAccessKey", {"AccessKeyId": "KEY"}),
    ],
)
def test_the_api_cannot_change_it(operation, body):
    iam = Iam()
    iam.book.declare(ann())
    iam.CreateGroup(GroupName="made")

    with refused("UnmodifiableEntity", "is declared in a file or by an object"):
        getattr(iam, operation)(UserName="ann", **body)


def test_a_name_stays_with_who_had_it_first_and_the_other_is_told():
    iam = Iam()
    iam.CreateUser(UserName="Ann")

    problems = iam.book.declare(ann())
    assert reasons(problems) == [("users", "ann", "NameTaken"), ("keys", "KEY", "Missing")]
    assert iam.directory.knows("KEY", "") and iam.directory.find("KEY", "") is None
    iam.DeleteUser(UserName="Ann")
    assert iam.book.problems() == [] and iam.directory.find("KEY", "") is not None
    with refused("EntityAlreadyExists", "It is declared"):
        iam.CreateUser(UserName="Ann")


@pytest.mark.parametrize(
    "members", [{"attached": [FULL, "it"]}, {"groups": ["it"]}, {"boundary": "it"}]
)
def test_who_names_what_is_not_declared_is_refused_whatever_the_api_makes(members):
    iam = Iam()
    iam.policy("it")
    iam.CreateGroup(GroupName="it")

    problems = iam.book.declare(ann(**{"attached": [FULL]} | members))

    assert reasons(problems) == [("users", "ann", "Missing")]
    assert not iam.may("KEY")


def test_a_deny_that_is_no_longer_declared_opens_nothing_until_it_is_detached():
    iam = Iam()
    key, alice = iam.user_with_key(), {"UserName": "alice"}
    iam.book.declare({"policies": {"no": {"document": document("Deny")}}, "groups": {"g": {}}})
    iam.PutUserPolicy(**alice, PolicyName="yes", PolicyDocument=document())
    iam.AttachUserPolicy(**alice, PolicyArn=f"{ARN}policy/no")
    iam.AddUserToGroup(**alice, GroupName="g")

    iam.book.declare({})

    [listed] = iam.ListAttachedUserPolicies(**alice)["AttachedPolicies"]
    assert not iam.may(key)
    iam.DetachUserPolicy(**alice, PolicyArn=listed["PolicyArn"])
    assert not iam.may(key)
    iam.RemoveUserFromGroup(**alice, GroupName="g")
    assert iam.may(key)


@pytest.mark.parametrize(
    "kind, name, members, words",
    [
        ("users", "a b", {}, "its name must"),
        ("users", "a", [], "must be an object"),
        ("users", "a", {"boundry": "x"}, "there is no member 'boundry'"),
        ("users", "a", {"attached": "x"}, "attached: it must be a list"),
        ("users", "a", {"inline": {"p": "{"}}, "inline: p: line 1, column 2"),
        ("users", "a", {"inline": {"p": document(Sid="x" * 2_000)}}, "2048 is the most"),
        ("roles", "a", {}, "it needs trust"),
        ("policies", "a", {"document": document(action="dynamodb:Gte")}, "there is no action"),
        ("keys", "A", {"user": "ann", "secret": "hidden" * 200}, "secret: it must be a text"),
        ("keys", "A", {"user": "ann", "secret": "hidden", "is_active": "no"}, "true or false"),
    ],
)
def test_a_mistake_is_told_and_the_rest_holds(kind, name, members, words):
    iam, declaration = Iam(), ann(attached=[FULL])
    declaration[kind] = declaration.get(kind, {}) | {name: members}

    [problem] = iam.book.declare(declaration)

    assert problem[:3] == (kind, name, "Invalid")
    assert words in problem.message and "hidden" not in problem.message
    assert iam.may("KEY")


@pytest.mark.parametrize(
    "wrong",
    [[], {"people": {}}, {"users": []}, {"users": {"a": {"uid": "x" * BYTES_MAX}}}],
    ids=type,
)
def test_a_declaration_without_the_form_leaves_the_one_before(wrong):
    iam = Iam()
    iam.book.declare(ann(attached=[FULL]))

    with pytest.raises(DeclarationRefused):
        iam.book.declare(wrong)

    assert iam.may("KEY")
