"""A bearer token as a session; tests/examples/test_grpc_clients.py sends one to the server."""

import asyncio

import grpc
import pytest

from stator_core.errors import (
    AccessDeniedException,
    ExpiredTokenException,
    ThrottlingException,
    UnrecognizedClientException,
)
from stator_node.features.access.sessions.bearers import Bearers
from stator_node.interfaces import Caller, Origin
from support.access.session_gateway import Gateway
from support.access.web_identity import ISSUER, NUMBER, Issuer, role, role_arn, trusting_token
from support.api.small_table import SmallTable, running_endpoint

OURS = Issuer()
WEB = role(trusting_token())


class Endpoint(Gateway):
    def __init__(self, **roles):
        super().__init__(roles=roles, providers={ISSUER: OURS.provider()})
        self.bearers = Bearers(self.directory, self.clock)
        self.token = OURS.token(self.clock.now())

    def call(self, role="", token=None, address="10.0.0.1", is_secure=True):
        nobody = Caller("", NUMBER, "us-east-1", origin=Origin(address, is_secure))
        return self.bearers.caller(token or self.token, role, nobody)


def test_the_only_role_that_trusts_it_is_taken_and_the_verdict_is_kept():
    endpoint = Endpoint(web=WEB, other=role(trusting_token("another")), keys=role())

    caller = endpoint.call()

    assert caller.principal.arn == f"arn:aws:sts::{NUMBER}:assumed-role/web/shop.web"
    assert all(endpoint.call() is caller for _ in range(1_000))


def test_one_of_several_must_be_named():
    endpoint = Endpoint(one=WEB, two=WEB, other=role(trusting_token("another")))

    assert endpoint.call("one").principal.role_arn == role_arn("one")
    assert endpoint.call(role_arn("two")).principal.role_arn == role_arn("two")
    for named, said in (("", "x-stator-role"), ("other", "Not authorized"), ("no", "Not auth")):
        with pytest.raises(AccessDeniedException, match=said):
            endpoint.call(named)


def test_a_verdict_is_for_one_address():
    endpoint = Endpoint(web=role(trusting_token(IpAddress={"aws:SourceIp": "10.0.0.1/32"})))
    endpoint.call()

    with pytest.raises(AccessDeniedException, match="no role trusts"):
        endpoint.call(address="10.0.0.2")


def test_it_needs_tls_and_a_short_life():
    endpoint = Endpoint(web=WEB)

    with pytest.raises(UnrecognizedClientException, match="only over TLS"):
        endpoint.call(is_secure=False)
    with pytest.raises(UnrecognizedClientException, match="86400 s at most"):
        endpoint.call(token=OURS.token(endpoint.clock.now(), exp=endpoint.clock.now() + 86_401))


@pytest.mark.parametrize(
    "roles,issuer,error",
    [({}, OURS, AccessDeniedException), ({"web": WEB}, Issuer(), UnrecognizedClientException)],
)
def test_a_verdict_goes_when_the_account_changes(roles, issuer, error):
    endpoint = Endpoint(web=WEB)
    endpoint.call()

    endpoint.declare(roles=roles, providers={ISSUER: issuer.provider()})

    with pytest.raises(error):
        endpoint.call()


def test_it_ends_with_the_token_wherever_the_clock_goes_next():
    endpoint = Endpoint(web=WEB)
    began = endpoint.clock.now()
    endpoint.call()

    for now, address in ((began + 600, "10.0.0.1"), (began, "10.0.0.1"), (began, "10.0.0.2")):
        endpoint.clock.set_now(now)
        with pytest.raises(ExpiredTokenException):
            endpoint.call(address=address)


def test_a_flood_of_bad_tokens_is_cut_short_and_holds_up_no_good_one():
    endpoint, errors = Endpoint(web=WEB), []
    endpoint.call()

    for _ in range(300):
        with pytest.raises((UnrecognizedClientException, ThrottlingException)) as refused:
            endpoint.call(token="bad")
        errors.append(refused.type)
    endpoint.declare(roles={"web": WEB}, providers={ISSUER: OURS.provider()})

    assert errors[200:] == [ThrottlingException] * 100
    assert endpoint.call().principal.role_arn == role_arn("web")


@pytest.mark.parametrize("has_keys,has_providers", [(True, False), (False, True), (False, False)])
def test_a_server_without_tls_says_why_unless_it_is_open_to_all(has_keys, has_providers):
    endpoint = Endpoint(web=WEB)
    if not has_providers:
        endpoint.declare()
    keys = endpoint.access_keys if has_keys else None

    async def status():
        async with (
            running_endpoint(SmallTable(), keys, bearers=endpoint.bearers) as (_, address),
            grpc.aio.insecure_channel(address) as channel,
        ):
            method = channel.unary_unary("/stator.v1.DynamoDB/ListTables")
            call = method(b"", metadata=[("authorization", f"Bearer {endpoint.token}")])
            return await call.code(), await call.details()

    code, text = asyncio.run(status())

    is_refused = code is grpc.StatusCode.UNAUTHENTICATED and "only over TLS" in text
    assert is_refused == (has_keys or has_providers)
