"""`stator gateway` by itself. With its cluster: tests/cluster/engine/test_separate_processes.py."""

import asyncio
import socket
from dataclasses import replace

import pytest

from stator_node.cli.commands import parse
from stator_node.engine.transport.tls_files import TlsFiles
from stator_node.processes import gateway
from stator_node.roles.role import CannotStart


@pytest.fixture
def settings():
    """Its only seed says nothing, and has taken the port for clients."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        port = silent.getsockname()[1]
        ports = f"--seeds=127.0.0.1:{port}", "--host=127.0.0.1", f"--port={port}", "--grpc-port=0"
        yield parse(["gateway", "--cluster-id=c", *ports])


def test_without_its_certificate_it_does_not_fall_back_to_plain_links(settings, tmp_path):
    settings = replace(settings, tls=TlsFiles(*[tmp_path / "lost.pem"] * 3))

    with pytest.raises(CannotStart, match=r"lost\.pem"):
        asyncio.run(gateway._serve(settings))


def test_a_taken_port_is_named_though_no_pod_tells_the_time(settings, monkeypatch):
    monkeypatch.setattr(gateway, "TIME_SECONDS_MAX", 0.05)

    with pytest.raises(CannotStart, match="choose one with --port"):
        asyncio.run(asyncio.wait_for(gateway._serve(settings), 20))
