"""Short ways to write policies and principals in tests."""

from __future__ import annotations

import pytest

from stator_core.model.policies.documents import parse
from stator_core.model.policies.policy import PolicyRefused
from stator_core.model.policies.principal import Named, Principal, PrincipalType

ACCOUNT = "111122223333"
ROOT = f"arn:aws:iam::{ACCOUNT}:root"
USER = f"arn:aws:iam::{ACCOUNT}:user/ann"
ROLE = f"arn:aws:iam::{ACCOUNT}:role/app"
SESSION = f"arn:aws:sts::{ACCOUNT}:assumed-role/app/one"
PROVIDER = f"arn:aws:iam::{ACCOUNT}:oidc-provider/issuer.example"
TABLE = f"arn:aws:dynamodb:eu-west-2:{ACCOUNT}:table/Users"
GET = "dynamodb:GetItem"
OWN_ITEMS = {"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": ["${aws:username}"]}}


def allow(**members) -> dict:
    """A statement for everything, but for what is given. None leaves a member out."""
    statement = {"Effect": "Allow", "Action": "*", "Resource": "*", **members}
    return {name: value for name, value in statement.items() if value is not None}


def deny(**members) -> dict:
    return allow(Effect="Deny", **members)


def document(*statements: dict) -> dict:
    return {"Version": "2012-10-17", "Statement": list(statements)}


def named(*statements: dict, name: str = "mine") -> Named:
    return Named(name, parse(document(*statements), "identity"))


def user(*statements: dict, **members) -> Principal:
    policies = (named(*statements),) if statements else ()
    return Principal(PrincipalType.USER, USER, ACCOUNT, "AIDA1", policies=policies, **members)


def session(*statements: dict, **members) -> Principal:
    policies = (named(*statements),) if statements else ()
    return Principal(
        PrincipalType.ASSUMED_ROLE,
        SESSION,
        ACCOUNT,
        "AROA1:one",
        ROLE,
        policies=policies,
        **members,
    )


def refusal(written, kind: str = "identity") -> str:
    with pytest.raises(PolicyRefused) as refused:
        parse(written, kind)
    return str(refused.value)
