"""The operator accepts the cluster authorities that kubectl accepts, and still verifies them."""

import asyncio
import json
import ssl
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from kubernetes.aio.config import incluster_config

from fake_api import FakeApi
from stator_operator.kubernetes import watches
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.connection import Connection
from stator_operator.kubernetes.errors import Unavailable
from stator_operator.kubernetes.watch_freshness import WatchFreshness
from stator_operator.metrics import Metrics

PEM = serialization.Encoding.PEM


@pytest.fixture(autouse=True)
def strict_by_default(monkeypatch):
    """Every Python then makes its default contexts as 3.13 does."""
    create = ssl.create_default_context

    def strict(*arguments, **named):
        context = create(*arguments, **named)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", strict)


def certificate(name, extension, key, issuer, issuer_key):
    """It has neither key identifiers nor a key usage, like those of older clusters."""
    subject, signer = (x509.Name.from_rfc4514_string(f"CN={each}") for each in (name, issuer))
    now, day = datetime.now(UTC), timedelta(days=1)
    builder = x509.CertificateBuilder(signer, subject, key.public_key(), 1, now - day, now + day)
    return builder.add_extension(extension, critical=True).sign(issuer_key, hashes.SHA256())


def serve_with_older_authority(folder):
    """Write the authority to ca.crt, and return the context of a server named localhost."""
    signer, key = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))
    authority = certificate("cluster", x509.BasicConstraints(True, None), signer, "cluster", signer)
    names = x509.SubjectAlternativeName([x509.DNSName("localhost")])
    shown = certificate("api", names, key, "cluster", signer)
    private = key.private_bytes(
        PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    (folder / "ca.crt").write_bytes(authority.public_bytes(PEM))
    (folder / "server.pem").write_bytes(shown.public_bytes(PEM) + private)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "server.pem")
    return context


@pytest.fixture(params=["ServiceAccount", "kubeconfig"])
def lead_to(request, monkeypatch, tmp_path):
    """A function that makes the operator's configuration name this host and port."""
    monkeypatch.setattr(incluster_config, "SERVICE_TOKEN_FILENAME", str(tmp_path / "token"))
    monkeypatch.setattr(incluster_config, "SERVICE_CERT_FILENAME", str(tmp_path / "ca.crt"))
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "config"))

    def by_account(host, port):
        (tmp_path / "token").write_text("mounted")
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", host)
        monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(port))

    def by_kubeconfig(host, port):
        cluster = {"server": f"https://{host}:{port}", "certificate-authority": "ca.crt"}
        config = {
            "current-context": "one",
            "contexts": [{"name": "one", "context": {"cluster": "one", "user": "one"}}],
            "clusters": [{"name": "one", "cluster": cluster}],
            "users": [{"name": "one", "user": {"token": "secret"}}],
        }
        (tmp_path / "config").write_text(json.dumps(config))

    return by_account if request.param == "ServiceAccount" else by_kubeconfig


async def request():
    api = KubernetesApi(Connection())
    try:
        await api.get("Service", "ours", "one")
    finally:
        await api.close()


async def first_event_of_a_watch():
    woken, kinds = asyncio.Queue(), (watches.Watch("Service", watches.itself("Service")),)
    freshness = WatchFreshness(["Service"], lambda: 0.0, Metrics())
    watching = asyncio.create_task(
        watches.watch(kinds, None, woken.put_nowait, freshness, asyncio.Event())
    )
    try:
        return await asyncio.wait_for(woken.get(), 20)
    finally:
        watching.cancel()
        await asyncio.gather(watching, return_exceptions=True)


@pytest.mark.parametrize("connect", [request, first_event_of_a_watch])
def test_an_authority_without_key_identifiers_is_accepted(connect, lead_to, tmp_path):
    async def main():
        async with FakeApi(tls=serve_with_older_authority(tmp_path)) as server:
            metadata = {"name": "one", "namespace": "ours"}
            server.put({"apiVersion": "v1", "kind": "Service", "metadata": metadata})
            lead_to("localhost", server.port)
            await connect()
            assert "services" in {each.plural for each in server.asked}

    asyncio.run(main())


@pytest.mark.parametrize("host, is_signed", [("127.0.0.1", True), ("localhost", False)])
def test_a_wrong_name_and_another_authority_are_refused(host, is_signed, lead_to, tmp_path):
    async def main():
        async with FakeApi(tls=serve_with_older_authority(tmp_path)) as server:
            if not is_signed:
                serve_with_older_authority(tmp_path)
            lead_to(host, server.port)
            with pytest.raises(Unavailable, match="certificate verify failed"):
                await request()
            of_watches = (await watches._log_in()).as_ssl_context()
            with pytest.raises(ssl.SSLCertVerificationError):
                await asyncio.open_connection(host, server.port, ssl=of_watches)

    asyncio.run(main())
