"""A connection works only while its signature would be accepted."""

from __future__ import annotations

import pytest

from stator_core.features.cache.dax.stream import Method
from stator_node.api.access_keys import AccessKey, AccessKeys
from stator_node.memory import ManualClock
from support.cache.dax_gateway import KEY
from support.dax_wire import authorization, request

NOW = ManualClock().now()
GET = Method.GetItem, b"Simple", b"key", None
SIGN_AGAIN = [4, 23, 31, 33]


def refusal_after(gateway, sent):
    connection = gateway.connect(key=None)
    assert connection.send(sent) == b""
    return connection.refusal(*GET)


@pytest.mark.parametrize("host", ["dax.amazonaws.com", "https://dax.amazonaws.com"])
def test_both_hosts_that_clients_sign_are_taken(gateway, host):
    assert refusal_after(gateway, authorization(KEY, NOW, host=host)) is None


@pytest.mark.parametrize(
    "sent, name",
    [
        (b"", "MissingAuthenticationTokenException"),
        (authorization((KEY[0], "wrong"), NOW), "InvalidSignatureException"),
        (authorization(("unknown", KEY[1]), NOW), "UnrecognizedClientException"),
        (authorization((*KEY, "token"), NOW), "UnrecognizedClientException"),
        (authorization(KEY, NOW - 901), "InvalidSignatureException"),
        (authorization(KEY, NOW, service="dynamodb"), "InvalidSignatureException"),
        (authorization(KEY, NOW, host="dax.us-east-1.amazonaws.com"), "InvalidSignatureException"),
        (request(Method.AUTHORIZE_CONNECTION, *[None] * 5), "IncompleteSignatureException"),
    ],
    ids=["none", "secret", "key", "token", "old", "service", "another request", "form"],
)
def test_a_bad_one_is_told_at_the_next_request(gateway, sent, name):
    assert refusal_after(gateway, sent).name == name


def test_daxs_own_methods_need_one_too(gateway):
    connection = gateway.connect(key=None)

    assert connection.refusal(Method.ENDPOINTS).codes == SIGN_AGAIN
    assert connection.refusal(Method.DEFINE_KEY_SCHEMA, b"Simple").codes == SIGN_AGAIN


def test_a_bad_one_takes_the_place_of_a_good_one(gateway):
    connection = gateway.connect()
    connection.send(authorization((KEY[0], "wrong"), NOW))

    assert connection.refusal(*GET).name == "InvalidSignatureException"


def test_it_must_be_renewed_within_a_quarter_of_an_hour(gateway):
    connection = gateway.connect()
    gateway.pass_time(901)

    assert connection.refusal(*GET).codes == SIGN_AGAIN
    connection.send(authorization(KEY, gateway.clock.now()))
    assert connection.refusal(*GET) is None


def test_a_key_that_leaves_its_file_stops_working_on_an_open_connection(gateway_with, tmp_path):
    (file := tmp_path / "keys").write_text(" ".join(KEY))
    gateway = gateway_with(AccessKeys.from_file(file))
    connection = gateway.connect()
    assert [connection.refusal(*GET) for _ in range(3)] == [None] * 3  # hits

    file.write_text("AKIAANOTHER key")
    gateway.pass_time(1)

    assert connection.refusal(*GET).codes == SIGN_AGAIN
    connection.send(authorization(KEY, gateway.clock.now()))
    assert connection.refusal(*GET).name == "UnrecognizedClientException"


def test_so_does_a_session_that_ends(gateway_with):
    gateway = gateway_with(AccessKeys({KEY[0]: AccessKey(*KEY, "token", NOW + 10)}))
    connection = gateway.connect((*KEY, "token"))
    assert connection.refusal(*GET) is None

    gateway.pass_time(10)

    assert "expired" in connection.refusal(*GET).message
