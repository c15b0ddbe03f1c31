"""Sessions at the verifier, in both its paths: changes of the account, and clocks that jump."""

from dataclasses import replace

import pytest

from stator_core.errors import (
    ExpiredTokenException,
    InvalidSignatureException,
    ServiceUnavailable,
    UnrecognizedClientException,
)
from stator_node.api.access_keys import AccessKeys
from stator_node.engine.cluster_client.agreed_clock import AgreedClock
from stator_node.features.access.sessions.keys import SESSION_BYTES
from stator_node.memory import ManualClock
from support.access.session_gateway import ADMINISTRATOR, Gateway
from support.access.web_identity import role

ROLES = {"r": role(action="dynamodb:GetItem", uid="first")}


def used_session(gateway):
    key = gateway.assume("r")
    assert gateway.caller(key) is gateway.caller(key)  # It is in the fast path.
    return key


def test_any_gateway_of_the_account_knows_it_and_no_other():
    key = Gateway(roles=ROLES).assume("r")

    assert Gateway(roles=ROLES).may(key, "dynamodb:GetItem")
    with pytest.raises(UnrecognizedClientException):
        Gateway(roles=ROLES, secret=b"another").caller(key)


def test_it_takes_its_own_token_and_secret():
    gateway = Gateway(roles=ROLES)
    key, other = used_session(gateway), gateway.assume("r")

    for token in (None, other.session_token):
        with pytest.raises(UnrecognizedClientException):
            gateway.caller(replace(key, session_token=token))
    with pytest.raises(InvalidSignatureException):
        gateway.caller(replace(key, secret_access_key=other.secret_access_key))


def test_a_changed_role_holds_with_the_next_request():
    gateway = Gateway(roles=ROLES)
    key = used_session(gateway)

    gateway.declare(roles={"r": role(action="dynamodb:Scan", uid="first")})

    assert (gateway.may(key, "dynamodb:GetItem"), gateway.may(key, "dynamodb:Scan")) == (
        False,
        True,
    )


@pytest.mark.parametrize("roles", [{}, {"r": role(uid="second")}], ids=["deleted", "made again"])
@pytest.mark.parametrize("is_open", [False, True])
def test_it_goes_with_its_role(roles, is_open):
    gateway = Gateway(AccessKeys.any_key() if is_open else None, roles=ROLES)
    key = used_session(gateway)

    gateway.declare(roles=roles)

    with pytest.raises(UnrecognizedClientException):
        gateway.caller(key)


def test_it_ends_on_time_and_a_clock_that_goes_back_does_not_revive_it():
    gateway = Gateway(roles=ROLES)
    key = gateway.assume("r")
    gateway.clock.set_now(key.expiration - 2)
    assert gateway.caller(key) is gateway.caller(key)

    for now in (key.expiration, key.expiration - 2):
        gateway.clock.set_now(now)
        with pytest.raises(ExpiredTokenException):
            gateway.caller(key)


@pytest.mark.parametrize("step", [86_400, -86_400])
def test_in_a_cluster_a_step_of_the_gateways_clock_neither_ends_nor_prolongs_it(step):
    machine = ManualClock()
    gateway = Gateway(clock=AgreedClock(machine), roles=ROLES)
    key = gateway.assume("r", DurationSeconds=900)

    machine.set_now(machine.now() + step)
    machine.advance(3)
    assert gateway.may(key, "dynamodb:GetItem")
    machine.advance(901)
    with pytest.raises(ExpiredTokenException):
        gateway.caller(key)


def test_a_gateway_whose_clock_is_ahead_issues_nothing_that_others_take():
    ahead = Gateway(roles=ROLES)
    ahead.clock.set_now(ahead.clock.now() + 86_400)

    with pytest.raises(UnrecognizedClientException):
        Gateway(roles=ROLES).caller(ahead.assume("r"))


def test_an_account_that_is_too_old_serves_administrators_alone():
    gateway = Gateway(roles=ROLES)
    key = used_session(gateway)
    gateway.directory.take(gateway.directory.newest, as_of=-200_000)
    gateway.clock.advance(1)

    with pytest.raises(ServiceUnavailable):
        gateway.caller(key)
    assert gateway.ask("GetCallerIdentity", ADMINISTRATOR)["Arn"].endswith(":root")


def test_without_a_secret_nothing_is_issued():
    with pytest.raises(ServiceUnavailable):
        Gateway(secret=b"").ask("GetSessionToken")


@pytest.mark.long
def test_what_is_kept_is_bounded():
    gateway = Gateway(roles=ROLES)
    account, sessions = gateway.directory.account(), gateway.sessions
    session = sessions.of_key(account, ADMINISTRATOR.access_key_id, 900)

    def found(key):
        return sessions.find(account, key.access_key_id, key.session_token)

    first = found(sessions.issue(account, session))
    assert found(first) is first
    sessions._known.weight_max = 10 * SESSION_BYTES
    for _ in range(100):
        found(sessions.issue(account, session))
    assert found(first) is not first
