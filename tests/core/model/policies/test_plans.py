"""A plan leaves only what differs between requests. `test_model.py` shows that it decides alike."""

from __future__ import annotations

import pytest

from stator_core.model.policies.context import LEADING_KEYS, SOURCE_IP
from stator_core.model.policies.decisions import AccessRequest, decide
from stator_core.model.policies.plans import plan
from stator_core.services import named
from support.access.policy_words import GET, OWN_ITEMS, TABLE, allow, deny, session, user

INSIDE = {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}


def test_only_the_keys_that_can_change_the_answer_are_needed() -> None:
    principal = user(
        allow(Action=GET, Condition=OWN_ITEMS),
        allow(Action="dynamodb:Scan", Condition=INSIDE),
        allow(Condition=INSIDE | {"StringEquals": {"aws:PrincipalTag/team": "ops"}}),
    )
    planned = plan(principal, GET, TABLE)

    assert (planned.always, planned.needs) == (None, {LEADING_KEYS})
    assert planned.allows({LEADING_KEYS: ("ann",)})
    assert not planned.allows({LEADING_KEYS: ("ann", "bob")})
    assert "no identity-based policy" in planned.decision({LEADING_KEYS: ("bob",)}).reason


def test_what_is_settled_needs_no_key() -> None:
    own = allow(Condition=OWN_ITEMS)

    assert plan(user(own, allow()), GET, TABLE).always is True
    assert plan(user(own, deny()), GET, TABLE).always is False
    assert plan(session(own), GET, TABLE, None, {LEADING_KEYS: None}).always is True
    assert plan(user(allow(Condition=INSIDE)), GET, TABLE, None, {SOURCE_IP: "::1"}).always is False


def test_an_error_while_deciding_refuses() -> None:
    principal, broken = user(allow(), deny(Condition=INSIDE)), {SOURCE_IP: 5}

    assert not decide(principal, AccessRequest(GET, TABLE, broken)).allowed
    assert not plan(principal, GET, TABLE).allows(broken)
    assert plan(principal, GET, TABLE, None, broken).always is False


@pytest.mark.parametrize(
    "members",
    [
        {"Resource": TABLE.replace("Users", "${aws:ResourceTag/a}")},
        {"Condition": {"StringEquals": {"aws:ResourceTag/b": "${aws:ResourceTag/a}"}}},
    ],
)
def test_a_variable_that_only_the_request_knows_is_filled_in_for_each_request(members):
    planned = plan(user(allow(), deny(**members)), GET, TABLE)
    for value in ("Users", "Others"):
        assert planned.allows({"aws:resourcetag/a": value, "aws:resourcetag/b": "Users"}) is (
            value == "Others"
        )


def test_an_allow_of_the_boundary_alone_grants_nothing():
    assert plan(user(boundary=named(allow())), GET, TABLE).always is False
