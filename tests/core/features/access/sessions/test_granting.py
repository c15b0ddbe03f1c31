"""Who gets a session of a role."""

import json
import random

import pytest

from stator_core.errors import AccessDeniedException, DynamoDBError
from stator_core.features.access.sessions import granting, session_principals
from stator_core.features.access.sessions.requests import RoleRequest
from stator_core.features.access.sessions.session import Terms, WebIdentity
from stator_core.model.policies.principal import administrator
from support.access.web_identity import (
    AUDIENCE,
    ISSUER,
    NUMBER,
    SUBJECT,
    account,
    allow,
    role,
    role_arn,
    trusting,
    trusting_token,
)

ANN = f"arn:aws:iam::{NUMBER}:user/ann"
ACCOUNT = account(
    users={"ann": {}, "bob": {"inline": {"own": allow("sts:AssumeRole", Resource="*")}}},
    roles={
        "any": role(action="sts:*", max_session_seconds=7_200),
        "anns": role(trusting(ANN, "sts:AssumeRole")),
        "guarded": role(trusting(Condition={"StringEquals": {"sts:ExternalId": "word"}})),
        "web": role(trusting_token()),
        "all": role(trusting("*")),
    },
    providers={ISSUER: {"audiences": [AUDIENCE]}},
)
ROOT = administrator(NUMBER)
WHO = {name: ACCOUNT.principal_of(user) for name, user in ACCOUNT.users.items()} | {"root": ROOT}


def assume(caller, name, **members):
    request = RoleRequest(role_arn(name), "visit", **members)
    return granting.for_principal(ACCOUNT, caller, request, {}, 1_000)


@pytest.mark.parametrize(
    "who,name,members",
    [
        ("ann", "anns", {}),
        ("bob", "any", {}),
        ("root", "any", {}),
        ("root", "guarded", {"external_id": "word"}),
    ],
)
def test_a_role_trusts_by_name_or_leaves_it_to_the_account(who, name, members):
    session = assume(WHO[who], name, **members)

    assert (session.role, session.issued, session.ends) == (name, 1_000, 4_600)


@pytest.mark.parametrize(
    "who,name,members,action",
    [
        ("ann", "any", {}, "AssumeRole"),
        ("bob", "anns", {}, "AssumeRole"),
        ("root", "missing", {}, "AssumeRole"),
        ("root", "web", {}, "AssumeRole"),
        ("root", "guarded", {"external_id": "other"}, "AssumeRole"),
        ("bob", "anns", {"seconds": 43_200, "terms": Terms("no JSON")}, "AssumeRole"),
        ("ann", "anns", {"terms": Terms(tags=(("a", "b"),))}, "TagSession"),
        ("ann", "anns", {"source_identity": "ann"}, "SetSourceIdentity"),
    ],
)
def test_all_refusals_look_alike(who, name, members, action):
    with pytest.raises(AccessDeniedException) as refused:
        assume(WHO[who], name, **members)

    assert refused.value.message == (
        f"User: {WHO[who].arn} is not authorized to perform: sts:{action} "
        f"on resource: {role_arn(name)}"
    )


NOISE = tuple((str(n), random.Random(n).randbytes(128).hex()) for n in range(50))


@pytest.mark.parametrize(
    "members,name,said",
    [
        ({"seconds": 7_201}, "ValidationException", "MaxSessionDuration"),
        ({"terms": Terms("{")}, "MalformedPolicyDocumentException", "line 1, column 2"),
        (
            {"terms": Terms(json.dumps(allow("dynamodb:GetItme", Resource="*")))},
            "MalformedPolicyDocumentException",
            "GetItme",
        ),
        ({"terms": Terms(policy_arns=("x",))}, "MalformedPolicyDocumentException", "not exist"),
        ({"terms": Terms(tags=NOISE)}, "PackedPolicyTooLargeException", "% of allotted space"),
    ],
)
def test_a_session_has_limits(members, name, said):
    with pytest.raises(DynamoDBError, match=said) as refused:
        assume(ROOT, "any", **members)

    assert refused.value.name() == name


def test_a_chain_keeps_transitive_tags_and_the_source_and_lasts_an_hour():
    terms = Terms(tags=(("Team", "red"), ("Own", "x")), transitive=("team",))
    first = session_principals.of_role(
        ACCOUNT, assume(ROOT, "any", terms=terms, source_identity="ann")
    )

    second = assume(first, "any")

    assert (second.terms.tags, second.terms.transitive) == ((("Team", "red"),), ("Team",))
    assert second.source_identity == "ann"
    for members, said in (
        ({"seconds": 3_601}, "role chaining"),
        ({"source_identity": "bob"}, "already set"),
        ({"terms": Terms(tags=(("TEAM", "blue"),))}, "conflicts"),
    ):
        with pytest.raises(DynamoDBError, match=said):
            assume(first, "any", **members)


@pytest.mark.parametrize(
    "name,subject", [("web", f"{SUBJECT}2"), ("any", SUBJECT), ("all", SUBJECT), ("no", SUBJECT)]
)
def test_a_token_needs_a_role_that_names_its_provider_and_subject(name, subject):
    def ask(name, subject):
        web = WebIdentity(ISSUER, subject, AUDIENCE, 0, 600)
        return granting.for_token(ACCOUNT, web, RoleRequest(role_arn(name), "visit"), {}, 0)

    assert ask("web", SUBJECT).web.subject == SUBJECT
    with pytest.raises(AccessDeniedException, match=r"^Not authorized to perform sts:Assume"):
        ask(name, subject)
