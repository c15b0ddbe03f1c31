"""The account's keys at both servers: whose they are, and when they stop, on the fast path too."""

import pytest
from botocore.credentials import Credentials

from stator_core.features.access.accounts.account import Account
from stator_node.api.access_keys import AccessKey, AccessKeys
from stator_node.api.grpc import signature
from stator_node.api.sigv4 import SignatureVerifier
from stator_node.features.access.accounts.account_cache import AccountCache
from support.access.accounts import ARN, NOW, NUMBER, Iam, refused
from support.api.http_wire import received, sign

ADMINISTRATORS = {"ADMIN": AccessKey("ADMIN", "secret")}
UNKNOWN = "UnrecognizedClientException"


def ann(**key):
    return {"users": {"ann": {}}, "keys": {"ANN": {"user": "ann", "secret": "secret", **key}}}


def http(keys, clock):
    verifier = SignatureVerifier(keys, clock)

    def principal(key, secret="secret"):
        request = received(sign(credentials=Credentials(key, secret)).wire())
        first = verifier.verify(*request)
        assert verifier.verify(*request) is first
        return first.principal

    return principal


def grpc(keys, clock):
    def principal(key, secret="secret"):
        metadata = dict(signature.sign(AccessKey(key, secret), "/method", b"", NOW))
        if signature.is_taken_unverified(metadata, keys):
            return None
        return signature.verify("/method", b"", metadata, keys, clock.now()).principal

    return principal


@pytest.fixture(params=[http, grpc])
def endpoint(request):
    def make(directory, clock, administrators=ADMINISTRATORS):
        keys = AccessKeys(administrators)
        keys.join(directory)
        return request.param(keys, clock)

    return make


@pytest.mark.parametrize(
    "change, error",
    [
        ({"is_active": False}, UNKNOWN),
        ({"user": "nobody"}, UNKNOWN),
        ({"secret": "another"}, "InvalidSignatureException"),
        ({"ends": NOW}, "ExpiredTokenException"),
    ],
)
@pytest.mark.parametrize("administrators", [ADMINISTRATORS, None], ids=["closed", "open"])
def test_a_change_holds_for_the_next_request(endpoint, administrators, change, error):
    iam = Iam()
    iam.book.declare(ann())
    principal = endpoint(iam.directory, iam.clock, administrators)
    assert principal("ANN").arn == f"{ARN}user/ann"

    iam.book.declare(ann(**change))

    with refused(error):
        principal("ANN")
    assert principal("ADMIN") is None


def test_a_key_ends_while_it_is_used(endpoint):
    iam = Iam()
    iam.book.declare(ann(ends=NOW + 60))
    principal = endpoint(iam.directory, iam.clock)
    assert principal("ANN") is principal("ANN")

    iam.clock.advance(60)

    with refused("ExpiredTokenException"):
        principal("ANN")


def test_an_open_server_takes_any_key_until_it_is_the_accounts(endpoint):
    iam = Iam()
    principal = endpoint(iam.directory, iam.clock, None)
    assert principal("ANN", "wrong") is None

    iam.book.declare(ann())

    with refused("InvalidSignatureException"):
        principal("ANN", "wrong")


def test_an_administrators_key_cannot_be_declared_away(endpoint):
    iam = Iam()
    iam.book.declare({"users": {"a": {}}, "keys": {"ADMIN": {"user": "a", "secret": "mine"}}})
    principal = endpoint(iam.directory, iam.clock)

    assert principal("ADMIN") is None
    with refused("InvalidSignatureException"):
        principal("ADMIN", "mine")


def test_without_recent_word_only_administrators_are_served(endpoint):
    iam = Iam()
    iam.book.declare(ann())
    directory = AccountCache(iam.clock, patience_seconds=60)
    principal = endpoint(directory, iam.clock)
    with refused("ServiceUnavailable", "not yet heard"):
        principal("ANN")
    assert principal("ADMIN") is None

    directory.take(iam.book.account)
    iam.clock.advance(60)
    assert principal("ANN")
    iam.clock.advance(1)
    with refused("ServiceUnavailable", "administrators only"):
        principal("ANN")
    assert principal("ADMIN") is None
    assert [family.samples[0][1] for family in directory.families()] == [61, 1]

    directory.take(iam.book.account)
    assert principal("ANN")
    directory.take(Account(NUMBER))
    with refused(UNKNOWN):
        principal("ANN")
