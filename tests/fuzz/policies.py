"""The fuzz target for access policies, and its seeds."""

from __future__ import annotations

import json

from stator_core.model.policies.decisions import IN_DOUBT, AccessRequest
from stator_core.model.policies.documents import parse
from stator_core.model.policies.explanations import explain, spans
from stator_core.model.policies.plans import plan
from stator_core.model.policies.policy import Kind, PolicyRefused
from stator_core.model.policies.principal import Named, Principal, PrincipalType
from support.access.policy_words import (
    ACCOUNT,
    GET,
    OWN_ITEMS,
    ROLE,
    TABLE,
    USER,
    allow,
    deny,
    document,
)

KINDS = (Kind.IDENTITY, Kind.RESOURCE, Kind.TRUST)
ASK = AccessRequest(
    GET, TABLE, {"dynamodb:leadingkeys": ("ann",), "aws:sourceip": "10.0.0.1", "a:b": "1"}
)
CONDITIONS = {
    "NotIpAddress": {"aws:SourceIp": ["10.0.0.0/8", "fd00::/8"]},
    "DateLessThan": {"aws:CurrentTime": "2030-01-01T00:00:00Z"},
    "NumericGreaterThan": {"a:b": 0.5},
    "ArnLike": {"aws:PrincipalArn": "arn:aws:iam::*:user/${a:b, 'it''s'}"},
    "StringLikeIfExists": {"dynamodb:Select": "ALL_*T?E*"},
    "BinaryEquals": {"a:c": "YQ=="},
    "Null": {"a:d": True},
}
SEEDS = [
    bytes([number]) + json.dumps(written).encode()
    for number, written in (
        (0, allow(Action=[GET, "iam:Get*"], Resource=f"{TABLE}*", Condition=OWN_ITEMS)),
        (0, document(allow(Sid="A", Condition=CONDITIONS), deny(Action=None, NotAction=GET))),
        (1, document(allow(Principal="*"), deny(NotPrincipal={"AWS": [ACCOUNT, USER]}))),
        (2, document(allow(Principal={"AWS": ROLE, "Federated": "a"}, Resource=None))),
    )
]


def check_refusal(refused: PolicyRefused) -> None:
    assert refused.place and refused.reason and str(refused).encode()


def policy(data: bytes) -> None:
    """A kind and a document: refused with place and reason, or decided alike in both ways."""
    kind = KINDS[data[0] % len(KINDS)] if data else Kind.IDENTITY
    try:
        read = parse(data[1:].decode("utf-8", "surrogateescape"), kind)
    except PolicyRefused as refused:
        check_refusal(refused)
        return
    assert parse(read.text, kind, stored=True) == read
    assert len(spans(read)) == len(read.statements)
    own, other = ((Named("p", read),), None) if kind is Kind.IDENTITY else ((), read)
    principal = Principal(PrincipalType.USER, USER, ACCOUNT, "id", policies=own)
    decision = explain(principal, ASK, other).decision
    assert decision is not IN_DOUBT
    assert plan(principal, GET, TABLE, other).allows(ASK.context) is decision.allowed
