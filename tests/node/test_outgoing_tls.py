"""All clients accept the same certificates on every Python, and say what another one lacks."""

import asyncio
import http.server
import logging
import ssl
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import replace

import botocore.session
import grpc
import pytest

from stator_core.features.triggers.trigger import Target
from stator_core.tls_verification import explained
from stator_node.cli.endpoint import Endpoint
from stator_node.engine.object_store.settings import beside
from stator_node.engine.object_store.store import open_store
from stator_node.engine.transport.tls_files import TlsFiles
from stator_node.features.console.client.trust import Trust
from stator_node.features.migration.json_client import JsonClient
from stator_node.features.triggers.targets.connections import Connections
from stator_node.features.triggers.targets.credentials import AUTHORITY
from stator_node.http_client import fetch
from stator_node.telemetry import span_export
from stator_node.telemetry.settings import Collector
from stator_operator.certificates.supervisor_tls import Identity, context_of
from support.backups.store_limits import CREDENTIALS
from support.machine.openssl import skip_without_openssl

pytestmark = pytest.mark.long

GRPC_ROOTS = "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH"
NAMED = "subjectAltName=IP:127.0.0.1"
LEAF = "basicConstraints=CA:FALSE"
# By name: the issuer and the extensions. No authority has a key usage, which strict checks demand.
CERTIFICATES = {
    "root": ("", ["basicConstraints=CA:TRUE"]),
    "intermediate": ("root", ["basicConstraints=CA:TRUE"]),
    "of-root": ("root", [LEAF, NAMED]),
    "of-intermediate": ("intermediate", [LEAF, NAMED]),
    "nameless": ("root", [LEAF]),
    "for-clients": ("root", [LEAF, NAMED, "extendedKeyUsage=clientAuth"]),
    "self-signed": ("", ["basicConstraints=CA:TRUE", NAMED]),
}


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    skip_without_openssl()
    folder = tmp_path_factory.mktemp("certificates")
    for name, (issuer, extensions) in CERTIFICATES.items():
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        command += f" -config /dev/null -subj /CN={name} -keyout {name}.key -out {name}"
        command += "".join(f" -addext {each}" for each in extensions)
        command += issuer and f" -CA {issuer} -CAkey {issuer}.key"
        subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)
    for name, value in CREDENTIALS.items():
        (folder / name).write_text(value)
    return folder


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.is_reached = True
        body = b"<ListBucketResult/>" if self.command == "GET" else b"{}"
        self.send_response(200)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    do_CONNECT = do_GET = do_POST = answer  # noqa: N815


@pytest.fixture
def connect(folder, monkeypatch):
    for name in ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "SSL_CERT_DIR", GRPC_ROOTS):
        monkeypatch.delenv(name, raising=False)

    def connect(client, shown, trusted):
        for name in ("SSL_CERT_FILE", "AWS_CA_BUNDLE"):
            monkeypatch.setenv(name, str(folder / trusted))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(folder / shown, folder / f"{shown}.key")
        with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
            server.socket = context.wrap_socket(server.socket, server_side=True)
            server.is_reached = False
            threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
            try:
                client(f"https://127.0.0.1:{server.server_port}", folder / trusted)
            finally:
                server.shutdown()
        return server.is_reached

    return connect


def store_at(url, folder):
    return open_store(replace(beside(folder), archive="s3://a", endpoint=url, credentials=folder))


def archive(url, trusted):
    asyncio.run(store_at(url, trusted.parent).archive.listed(""))


def imports(url, trusted):
    asyncio.run(store_at(url, trusted.parent).bucket("imports").listed(""))


def trigger(url, _trusted, **secrets):
    async def post():
        connections = Connections()
        try:
            await connections.post(Target(url, "opensearch", headers=secrets), b"", {}, None)
        finally:
            await connections.close()

    asyncio.run(post())


def trigger_with_authority(url, trusted):
    trigger(url, trusted, **{AUTHORITY: trusted.read_text()})


def command(url, trusted):
    Endpoint(url, CREDENTIALS | {"AWS_CA_BUNDLE": str(trusted)}).call("ListTables", {})


def migration(url, _trusted):
    session = botocore.session.Session()
    session.set_credentials("id", "secret")
    with closing(session.create_client("dynamodb", "us-east-1", endpoint_url=url)) as client:
        JsonClient(session, client, 1).send("ListTables", b"{}")


def traces(url, _trusted, *, is_grpc=False):
    exporter = span_export._exporter_to(Collector(url, is_grpc))
    exporter.export([])
    exporter.shutdown()


def console(url, _trusted):
    fetch("GET", url, 5, tls=Trust(None).context)


def pod(url, trusted):
    files = TlsFiles(trusted.with_name("of-root"), trusted.with_name("of-root.key"), trusted)
    fetch("GET", url, 5, tls=files.context(ssl.Purpose.SERVER_AUTH))


def operator(url, trusted):
    files = trusted.with_name("of-root"), trusted.with_name("of-root.key"), trusted
    fetch("GET", url, 5, tls=context_of(Identity(*(each.read_bytes() for each in files))))


RAISING = [archive, imports, trigger, trigger_with_authority, command, migration]


@pytest.mark.parametrize("client", [*RAISING, traces, console, pod, operator])
@pytest.mark.parametrize("authority", ["root", "intermediate"])
def test_any_trusted_authority_will_do(connect, client, authority):
    assert connect(client, f"of-{authority}", authority)


@pytest.mark.parametrize("client", RAISING)
@pytest.mark.parametrize(
    "shown, lack",
    [
        ("of-intermediate", "trusted authority"),
        ("nameless", "subjectAltName"),
        ("for-clients", "serverAuth"),
    ],
)
def test_a_refusal_says_what_the_certificate_lacks(connect, client, shown, lack):
    with pytest.raises(Exception, match=lack):
        connect(client, shown, "root")


@pytest.mark.parametrize("shown", ["of-intermediate", "nameless"])
def test_a_collector_is_verified_too(connect, monkeypatch, shown):
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "0.5")
    assert not connect(traces, shown, "root")


def test_only_the_archives_library_refuses_an_authority_as_a_servers_own_certificate(connect):
    assert connect(trigger, "self-signed", "self-signed")
    with pytest.raises(Exception, match="CA:FALSE"):
        connect(archive, "self-signed", "self-signed")


def test_a_collectors_own_authority_replaces_the_systems(connect, folder, monkeypatch):
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_CERTIFICATE", str(folder / "self-signed"))
    assert connect(traces, "self-signed", "root")
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "0.5")
    assert not connect(traces, "of-root", "root")


@pytest.mark.parametrize(
    "shown, variables, lack",
    [
        ("of-root", {}, None),
        ("of-root", {"OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE": "self-signed"}, "trusted authority"),
        ("of-intermediate", {"SSL_CERT_FILE": "intermediate"}, None),
        ("nameless", {}, "subjectAltName"),
        ("for-clients", {}, "serverAuth"),
    ],
)
def test_a_collector_with_grpc_is_verified_alike(
    folder, monkeypatch, caplog, shown, variables, lack
):
    monkeypatch.delenv(GRPC_ROOTS, raising=False)
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "2" if lack else "10")
    for name, file in ({"SSL_CERT_FILE": "root"} | variables).items():
        monkeypatch.setenv(name, str(folder / file))
    monkeypatch.setattr(logging.getLogger("opentelemetry.exporter.otlp"), "propagate", True)
    of_exporter = logging.getLogger("opentelemetry.exporter.otlp.proto.grpc.exporter")
    monkeypatch.setattr(of_exporter, "filters", [])  # It drops a message that it has just logged.
    server = grpc.server(ThreadPoolExecutor(1))
    pair = (folder / f"{shown}.key").read_bytes(), (folder / shown).read_bytes()
    port = server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([pair]))
    server.start()
    try:
        traces(f"https://127.0.0.1:{port}", None, is_grpc=True)
    finally:
        server.stop(None)

    # The server has no methods, which it can say only after the handshake.
    assert (lack or "UNIMPLEMENTED") in explained(caplog.text), caplog.text


@pytest.mark.parametrize("client", [imports, migration, traces])
def test_a_proxy_is_verified_by_the_same_rule(connect, monkeypatch, client):
    def through_proxy(url, trusted):
        monkeypatch.setenv("https_proxy", url)
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_CERTIFICATE", str(trusted))
        with suppress(Exception):  # The proxy forwards nothing.
            client(url, trusted)

    monkeypatch.setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "0.7")
    for name in ("no_proxy", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
    assert connect(through_proxy, "of-intermediate", "intermediate")
    assert not connect(through_proxy, "nameless", "root")
