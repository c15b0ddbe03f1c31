"""Which endpoints the console believes."""

import asyncio
import ssl

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from stator_node.api.access_key_forms import AccessKey
from stator_node.features.console.client.api import Api, Away
from stator_node.features.console.client.trust import Trust, TrustRefused
from support.machine.certificates import Authority


def ask(trust, shown, host="localhost"):
    """The tests' certificates do not name localhost."""

    async def answer(_):
        return web.json_response({})

    async def run():
        context, server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), RawTestServer(answer)
        context.load_cert_chain(*shown)
        await server.start_server(ssl=context)
        connector = aiohttp.TCPConnector(ssl=trust.context)
        async with server, aiohttp.ClientSession(connector=connector) as http:
            return await Api(http, f"https://{host}:{server.port}", "r", AccessKey("a", "b"))(
                "Scan"
            )

    return asyncio.run(run())


def test_a_named_certificate_alone_is_trusted_and_then_its_successor(tmp_path):
    authority, file = Authority(tmp_path, "ca"), tmp_path / "tls.crt"
    own, other = authority.sign("own"), authority.sign("other")
    file.write_bytes(own[0].read_bytes() + authority.certificate.read_bytes())
    trust = Trust(file)

    assert ask(trust, own) == {}
    with pytest.raises(Away, match="is not trusted"):
        ask(trust, other)

    renewed = authority.sign("own")
    file.write_bytes(renewed[0].read_bytes())
    trust.look()
    assert ask(trust, renewed) == {}


def test_authorities_verify_the_name_too(tmp_path, monkeypatch):
    authority = Authority(tmp_path, "ca")
    monkeypatch.setenv("AWS_CA_BUNDLE", str(authority.certificate))
    shown = authority.sign("own")

    assert ask(Trust(None), shown, "127.0.0.1") == {}
    with pytest.raises(Away, match=r"mismatch.*AWS_CA_BUNDLE or --endpoint-certificate"):
        ask(Trust(None), shown)


def test_a_bad_file_is_named(tmp_path, monkeypatch):
    (file := tmp_path / "tls.crt").write_text("none")
    monkeypatch.setenv("AWS_CA_BUNDLE", str(file))

    for given in (file, tmp_path / "missing" / "tls.crt", None):
        with pytest.raises(TrustRefused, match=r"tls\.crt"):
            Trust(given)
