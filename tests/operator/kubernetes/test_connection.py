"""How the Kubernetes API is found, and as whom it is asked."""

from __future__ import annotations

import asyncio
import json
import ssl
import time
from pathlib import Path

import pytest
from kubernetes.aio.config import incluster_config

from fake_api import FakeApi, configured, refusal
from stator_operator.certificates.x509 import make_authority, sign
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.connection import AUTHORIZATION, Connection, NoCluster
from stator_operator.kubernetes.errors import Unavailable


@pytest.fixture(autouse=True)
def nothing_given(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.delenv("KUBECONFIG", raising=False)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(incluster_config, "SERVICE_TOKEN_FILENAME", str(tmp_path / "token"))
    monkeypatch.setattr(incluster_config, "SERVICE_CERT_FILENAME", str(tmp_path / "ca.crt"))


def client(connection: Connection):
    return asyncio.run(connection.client())


def shown(connection: Connection) -> str:
    return client(connection).configuration.api_key[AUTHORIZATION]


def kubeconfig(folder: Path, **user: str) -> str:
    path = folder / "config.json"
    path.write_text(
        json.dumps(
            {
                "current-context": "one",
                "contexts": [{"name": "one", "context": {"cluster": "one", "user": "one"}}],
                "clusters": [{"name": "one", "cluster": {"server": "https://there:6443/"}}],
                "users": [{"name": "one", "user": user}],
            }
        )
    )
    return str(path)


def test_a_kubeconfig_says_where_and_who(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("KUBECONFIG", kubeconfig(tmp_path, token="secret"))
    connection = Connection()

    assert client(connection).configuration.host == "https://there:6443"
    assert shown(connection) == "Bearer secret"


def test_of_several_kubeconfigs_the_first_chooses_the_cluster(monkeypatch, tmp_path) -> None:
    first, second = Path(kubeconfig(tmp_path, token="secret")), tmp_path / "second"
    second.write_text(first.read_text().replace("one", "two").replace("there", "elsewhere"))
    monkeypatch.setenv("KUBECONFIG", f"{first}:{second}")

    assert client(Connection()).configuration.host == "https://there:6443"


@pytest.mark.parametrize(
    "right,wrong,words",
    [('"server"', '"sever"', "names no server"), ('"user": {', '"usr": {', "Expected key user")],
)
def test_a_misspelt_key_is_said_without_the_token(right, wrong, words, monkeypatch, tmp_path):
    path = Path(kubeconfig(tmp_path, token="secret"))
    path.write_text(path.read_text().replace(right, wrong))
    monkeypatch.setenv("KUBECONFIG", str(path))

    with pytest.raises(NoCluster, match=words) as refused:
        client(Connection())
    assert "secret" not in str(refused.value)


def test_a_service_account_comes_first_and_its_host_may_be_ipv6(monkeypatch, tmp_path) -> None:
    monkeypatch.setenv("KUBECONFIG", kubeconfig(tmp_path, token="secret"))
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "::1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", "443")
    (tmp_path / "token").write_text("mounted\n")
    connection = Connection()
    with pytest.raises(NoCluster, match="the ServiceAccount cannot be used"):
        client(connection)
    Files(tmp_path).replace()

    assert client(connection).configuration.host == "https://[::1]:443"
    assert shown(connection) == "bearer mounted"


def test_without_a_cluster_what_was_looked_for_is_said() -> None:
    with pytest.raises(NoCluster, match="KUBECONFIG names no file"):
        client(Connection())


@pytest.mark.parametrize("text", ["{", '{"current-context": "other"}', "[]"])
def test_a_kubeconfig_that_cannot_be_used_is_said(
    text: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    path = tmp_path / "broken"
    path.write_text(text)
    monkeypatch.setenv("KUBECONFIG", str(path))

    with pytest.raises(NoCluster, match="cannot be used"):
        client(Connection())


def test_certificates_that_are_not_there_are_said() -> None:
    with pytest.raises(NoCluster, match="certificates cannot be used"):
        client(Connection(lambda: configured("https://a", ssl_ca_cert="/nowhere/ca.crt")))


def test_a_token_is_read_anew_every_minute_and_when_it_is_refused() -> None:
    tokens, now = iter(("first", "second", "third")), 0.0
    connection = Connection(lambda: configured("https://a", token=next(tokens)), lambda: now)

    assert client(connection).configuration.host == "https://a"
    now = 59.0
    assert shown(connection) == "Bearer first"
    now = 60.0
    assert shown(connection) == "Bearer second"
    connection.refused()
    assert shown(connection) == "Bearer third"


def test_a_token_that_is_not_there_for_a_moment_is_kept() -> None:
    is_there = True

    def find():
        if not is_there:
            raise NoCluster("it is being replaced")
        return configured("https://a", token="kept")

    connection = Connection(find)
    client(connection)
    is_there = False
    connection.refused()
    assert shown(connection) == "Bearer kept"


class Files:
    """A folder with an authority, a server's certificate of it, and a server that shows it."""

    def __init__(self, folder: Path) -> None:
        self.authority = folder / "ca.crt"
        self._folder = folder
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.made_anew()

    def made_anew(self) -> None:
        """Another authority, and the server shows another certificate from now on."""
        now = time.time()
        authority = make_authority("a cluster", now)
        shown = sign(authority, ("localhost",), now, 3_600.0)
        certificate, key = self._folder / "tls.crt", self._folder / "tls.key"
        certificate.write_bytes(shown.certificate)
        key.write_bytes(shown.key)
        self.tls.load_cert_chain(certificate, key)
        self.newest = authority.certificate

    def replace(self) -> None:
        """The authority on the disk is the newest."""
        self.authority.write_bytes(self.newest)


def test_an_authority_that_is_replaced_is_read_when_a_certificate_does_not_fit(
    tmp_path: Path,
) -> None:
    files = Files(tmp_path)
    files.replace()

    def answers(_):
        answer = refusal(404, "NotFound")
        answer.force_close()  # A connection that is open would go on.
        return answer

    async def asked() -> None:
        async with FakeApi(answers, tls=files.tls) as server:
            address = f"https://localhost:{server.port}"
            path = str(files.authority)
            api = KubernetesApi(Connection(lambda: configured(address, ssl_ca_cert=path)))
            assert await api.get("Service", "ours", "one") is None
            for _ in range(3):
                files.made_anew()
                with pytest.raises(Unavailable, match="certificate verify failed"):
                    await api.get("Service", "ours", "one")
                files.replace()
                assert await api.get("Service", "ours", "one") is None
            await api.close()

    asyncio.run(asked())


def test_an_authority_is_looked_at_every_minute_and_kept_while_it_cannot_be_read(
    tmp_path: Path,
) -> None:
    files, now = Files(tmp_path), 0.0
    files.replace()
    path = str(files.authority)
    connection = Connection(lambda: configured("https://a", ssl_ca_cert=path), lambda: now)
    first = client(connection)
    now = 60.0
    assert client(connection) is first, "nothing has changed"

    files.made_anew()
    files.replace()
    assert client(connection) is first, "it is not read for each request"
    now = 120.0
    second = client(connection)
    assert second is not first
    for text in (None, "half a certificate"):
        files.authority.unlink(missing_ok=True)
        if text is not None:
            files.authority.write_text(text)
        now += 60.0
        assert client(connection) is second
