"""What a session may do, by the account of the moment."""

import json

from stator_core.features.access.sessions import granting, session_principals
from stator_core.features.access.sessions.requests import RoleRequest
from stator_core.features.access.sessions.session import Terms, WebIdentity
from stator_core.model.policies.decisions import AccessRequest, decide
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
    trusting_token,
)

ACTIONS = ("dynamodb:GetItem", "dynamodb:PutItem", "dynamodb:Scan")
PROVIDERS = {ISSUER: {"audiences": [AUDIENCE]}}


def begun(known, **terms):
    request = RoleRequest(role_arn("r"), "visit", terms=Terms(**terms))
    return granting.for_principal(known, administrator(NUMBER), request, {}, 0)


def allowed(known, session):
    principal = session_principals.of_role(known, session)
    return [each[9:] for each in ACTIONS if decide(principal, AccessRequest(each, "*")).allowed]


def test_session_policies_only_take_away_and_one_that_is_gone_takes_all():
    roles = {"r": role(action="dynamodb:*Item")}
    known = account(roles=roles, policies={"p": {"document": allow(ACTIONS[1], Resource="*")}})
    inline = json.dumps(allow([ACTIONS[0], ACTIONS[2]], Resource="*"))
    both = begun(known, policy=inline, policy_arns=(f"arn:aws:iam::{NUMBER}:policy/p",))

    assert allowed(known, begun(known, policy=inline)) == ["GetItem"]
    assert allowed(known, both) == ["GetItem", "PutItem"]
    assert allowed(account(roles=roles), both) == []


def test_a_session_has_its_own_names_and_its_tags_beat_the_roles():
    known = account(roles={"r": role(tags={"team": "red", "floor": "2"})})

    principal = session_principals.of_role(known, begun(known, tags=(("Team", "blue"),)))

    assert principal.arn == f"arn:aws:sts::{NUMBER}:assumed-role/r/visit"
    assert principal.keys["aws:principalarn"] == role_arn("r")
    assert principal.keys["aws:userid"] == f"{known.roles['r'].id}:visit"
    assert principal.keys["aws:tokenissuetime"] == "1970-01-01T00:00:00Z"
    assert principal.tags == {"Team": "blue", "floor": "2"}


def test_the_session_of_a_token_lasts_while_the_role_would_trust_it_again():
    def known(subject=SUBJECT, network="10.0.0.0/8", providers=PROVIDERS):
        trust = trusting_token(subject, IpAddress={"aws:SourceIp": network})
        return account(roles={"r": role(trust)}, providers=providers)

    web, request = WebIdentity(ISSUER, SUBJECT, AUDIENCE, 0, 600), RoleRequest(role_arn("r"), "ab")
    session = granting.for_token(known(), web, request, {"aws:sourceip": "10.0.0.1"}, 0)

    assert (
        session_principals.of_role(known([SUBJECT, "more"]), session).keys[f"{ISSUER}:sub"]
        == SUBJECT
    )
    assert session_principals.of_role(known("another"), session) is None
    assert session_principals.of_role(known(network="10.9.0.0/16"), session) is None
    assert session_principals.of_role(known(providers={}), session) is None
