"""The API as a pod reaches it: a token and an authority in files, and nowhere to write."""

from __future__ import annotations

import asyncio
import contextlib
import select
import shutil
import socket
import socketserver
import tempfile
import threading

import pytest
from kubernetes.aio.config import incluster_config

from operators import ACCOUNT, WAIT_SECONDS, account_objects, define_resources
from resource_changes import table
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.connection import Connection
from stator_operator.kubernetes.errors import RoleLacksRule, Unavailable
from stator_operator.kubernetes.watch_freshness import WatchFreshness
from stator_operator.kubernetes.watches import Watch, itself, watch
from stator_operator.metrics import Metrics
from testbed.control_plane import ControlPlane


@pytest.fixture
def namespace(api_server, tmp_path, monkeypatch):
    """One with the operator's account, whose files are looked for in `tmp_path`."""
    if not isinstance(api_server, ControlPlane):
        pytest.skip("the certificate of a given cluster is not for addresses of loopback")
    kubectl = api_server.kubectl
    define_resources(kubectl)
    monkeypatch.setattr(incluster_config, "SERVICE_TOKEN_FILENAME", str(tmp_path / "token"))
    monkeypatch.setattr(incluster_config, "SERVICE_CERT_FILENAME", str(tmp_path / "ca.crt"))
    shutil.copy(api_server.certificates.path("authority.crt"), tmp_path / "ca.crt")
    with kubectl.namespace("account") as name:
        kubectl.apply(*account_objects(name, all_namespaces=False), namespace=name)
        yield name


@contextlib.contextmanager
def service(host, api_server):
    """A port of `host` that leads to the API server. In threads: kopf ends its loop's tasks."""

    class Server(socketserver.ThreadingTCPServer):
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        daemon_threads = True

    def relay(near, *_):
        far = socket.create_connection((api_server.address, api_server.port))
        with far, contextlib.suppress(OSError):
            while True:
                ready = select.select([near, far], [], [])[0][0]
                if not (data := ready.recv(1 << 16)):
                    return
                (far if ready is near else near).sendall(data)

    with Server((host, 0), relay) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


async def first_told(namespace):
    """The name of the first table that a watch tells of."""
    keys = asyncio.Queue()
    freshness = WatchFreshness(["Table"], lambda: 0.0, Metrics())
    watches = (Watch("Table", itself("Table")),)
    watching = asyncio.create_task(
        watch(watches, (namespace,), keys.put_nowait, freshness, asyncio.Event())
    )
    try:
        return (await keys.get()).name
    finally:
        watching.cancel()
        await asyncio.gather(watching, return_exceptions=True)


async def connections_closed():
    """TLS ends with an exchange, and a loop that ends before it leaves the socket open."""
    listened_to = asyncio.get_running_loop()._selector.get_map()
    for _ in range(200):
        await asyncio.sleep(0.05)
        if len(listened_to) == 1:  # the loop's own
            return


@pytest.mark.parametrize("host", ["127.0.0.1", "::1"])
def test_a_pod_writes_lists_and_watches_with_its_newest_token(
    host, api_server, namespace, tmp_path, monkeypatch
):
    token = api_server.kubectl("create", "token", ACCOUNT, f"--namespace={namespace}")
    names = ["one", "three", "two"]
    (tmp_path / "token").write_text("expired")
    monkeypatch.setattr("stator_operator.kubernetes.api.LIST_PAGE", 2)

    async def ask(api):
        with pytest.raises(Unavailable, match="401 Unauthorized"):
            await api.items("Table", namespace)
        (tmp_path / "token").write_text(token)
        for name in names:
            body = table(name=name)
            body["metadata"]["namespace"] = namespace
            await api.apply(body)
        assert [each["metadata"]["name"] for each in await api.items("Table", namespace)] == names
        with pytest.raises(RoleLacksRule, match=f"serviceaccount:{namespace}:{ACCOUNT}"):
            await api.items("Secret", namespace)

    async def in_a_pod():
        api = KubernetesApi(Connection())
        try:
            await ask(api)
        finally:
            await api.close()
        assert await asyncio.wait_for(first_told(namespace), WAIT_SECONDS) in names
        await connections_closed()

    with service(host, api_server) as port, monkeypatch.context() as patch:
        patch.setenv("KUBERNETES_SERVICE_HOST", host)
        patch.setenv("KUBERNETES_SERVICE_PORT", str(port))
        patch.setattr(tempfile, "tempdir", str(tmp_path / "nowhere"))
        asyncio.run(in_a_pod())
