"""Both servers, one pair for each test worker. Stator is asked as a user with a policy."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from differential.compare import Pair
from support import blackbox
from support.access.access_policies import watched_key


@pytest.fixture(scope="session")
def pair(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Pair]:
    """Stator (or what --url points to) and Dynoxide. `make differential` builds Dynoxide."""
    if not blackbox.DYNOXIDE.exists():
        pytest.fail(f"{blackbox.DYNOXIDE} is not there: `make differential` builds it")
    servers: list[blackbox.Server] = [blackbox.Dynoxide(tmp_path_factory.mktemp("dynoxide"))]
    url = request.config.getoption("--url")
    if url is None:
        folder = tmp_path_factory.mktemp("stator")
        servers.append(blackbox.Stator(folder, "--table-delay-seconds", "0"))
    for server in servers:
        server.start()
    stator = blackbox.Connection(
        url or servers[-1].url, None if url else watched_key(servers[-1].url)
    )
    connections = stator, blackbox.Connection(servers[0].url)
    yield Pair(*connections)
    for connection in connections:
        connection.close()
    for server in servers:
        server.stop()
