"""A wrong TLS setting is named, and is still the ServiceUnavailable that programs catch."""

from __future__ import annotations

import asyncio

import grpc
import pytest

from stator_core.errors import ServiceUnavailable
from stator_node.client import Client, RetryPolicy
from support.api.small_table import SmallTable, running_endpoint
from support.blackbox import free_port
from support.machine.certificates import Authority


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path, "authority")


def trusting(authority):
    return grpc.ssl_channel_credentials(authority.certificate.read_bytes())


def serving(authority, **options):
    certificate, key = authority.sign("gateway", **options)
    return grpc.ssl_server_credentials([(key.read_bytes(), certificate.read_bytes())])


async def ask(target, tls):
    async with Client(target, tls=tls, retry=RetryPolicy(attempts_max=1)) as client:
        await client.describe_limits()


def ask_server(credentials, tls, host="127.0.0.1"):
    async def run():
        async with running_endpoint(SmallTable(), credentials=credentials) as (_, address):
            await ask(address.replace("127.0.0.1", host), tls)

    asyncio.run(run())


def test_the_right_settings_connect(authority):
    ask_server(serving(authority, dns="localhost"), trusting(authority), "localhost")


def test_a_forgotten_tls_false_is_named():
    with pytest.raises(ServiceUnavailable, match=r"127.0.0.1:\d+ does not speak TLS.*tls=False"):
        ask_server(None, tls=True)


def test_plain_text_against_a_tls_port_is_named(authority):
    with pytest.raises(ServiceUnavailable, match="If it expects TLS, remove tls=False"):
        ask_server(serving(authority), tls=False)


def test_an_untrusted_authority_is_named(authority, tmp_path):
    for tls in (True, trusting(Authority(tmp_path, "another"))):
        with pytest.raises(ServiceUnavailable, match=r"not trust.*tls=grpc.ssl_channel_cred"):
            ask_server(serving(authority), tls)


def test_a_wrong_host_name_is_named(authority):
    with pytest.raises(ServiceUnavailable, match=r"localhost:\d+ is for another host.*target"):
        ask_server(serving(authority, dns="stator.example"), trusting(authority), "localhost")


def test_an_expired_certificate_is_not_blamed_on_its_authority(authority):
    with pytest.raises(ServiceUnavailable, match="is not valid at this time"):
        ask_server(serving(authority, days=-1), trusting(authority))


@pytest.mark.long
def test_the_port_of_http_is_named(start_stator):
    with pytest.raises(ServiceUnavailable, match=r"speaks HTTP/1.*8001"):
        asyncio.run(ask(start_stator().url.removeprefix("http://"), tls=False))


@pytest.mark.parametrize("tls", [True, False])
def test_a_closed_port_is_not_blamed_on_tls(tls):
    with pytest.raises(ServiceUnavailable, match=r"^failed to connect.*refused"):
        asyncio.run(ask(f"127.0.0.1:{free_port()}", tls))


@pytest.mark.parametrize("tls", [None, "ca.crt", b"-----BEGIN CERTIFICATE-----"])
def test_a_tls_of_another_type_is_refused_at_once(tls):
    with pytest.raises(TypeError, match="tls must be True, False or"):
        Client("localhost:1", tls=tls)


def test_a_url_is_refused_at_once():
    with pytest.raises(ValueError, match="host:port"):
        Client("http://localhost:8001")
