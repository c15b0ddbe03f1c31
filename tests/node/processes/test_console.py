"""`stator console` listens from its announcement until it is stopped, or says why it cannot."""

import asyncio
import socket
from urllib.parse import urlsplit

import pytest

from stator_node.features.console.settings import ConsoleSettings
from stator_node.processes.console import serve
from stator_node.roles.role import CannotStart


@pytest.fixture
def taken():
    """A port of the test's own, which also stands for the endpoint."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener.getsockname()[1]


def test_it_listens_at_the_announced_url_and_frees_the_port(taken, capfd):
    def ready(url):
        ports.append(urlsplit(url).port)
        socket.create_connection(("127.0.0.1", *ports)).close()
        stopped.set()

    stopped, ports = asyncio.Event(), []
    settings = ConsoleSettings("127.0.0.1", 0, f"http://127.0.0.1:{taken}", "r")

    assert asyncio.run(serve(settings, stopped, ready)) == 0
    assert capfd.readouterr().out == f"The console is at http://127.0.0.1:{ports[0]}\n"
    socket.create_server(("127.0.0.1", *ports)).close()


@pytest.mark.parametrize("file, said", [(None, "choose one with --port"), ("lost.pem", "lost.pem")])
def test_a_taken_port_or_a_missing_certificate_is_named(taken, tmp_path, file, said):
    given = "127.0.0.1", taken, f"https://127.0.0.1:{taken}", "r"
    settings = ConsoleSettings(*given, endpoint_certificate=file and tmp_path / file)

    with pytest.raises(CannotStart, match=said):
        asyncio.run(serve(settings, asyncio.Event()))
