"""`stator console`: serves the console of one endpoint until it is told to stop."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable

from stator_node import periodic
from stator_node.features.console import server
from stator_node.features.console.client.trust import Trust, TrustRefused
from stator_node.features.console.settings import ConsoleSettings
from stator_node.listening import reachable
from stator_node.printing import announce, host_and_port
from stator_node.processes import process
from stator_node.roles.role import cannot_listen, cannot_start


def run(settings: ConsoleSettings) -> int:
    """Serve the console, and return the exit code."""
    return process.run(serve(settings, asyncio.Event()))


async def serve(
    settings: ConsoleSettings, stopped: asyncio.Event, ready: Callable[[str], None] | None = None
) -> int:
    """Serve until `stopped` is set, as by signals. `ready` is given the URL. Raises CannotStart."""
    process.stop_on_signals(stopped)
    if settings.with_parent:
        process.stop_at_end_of_input(stopped)
    with cannot_start(TrustRefused):
        trust = Trust(settings.endpoint_certificate)
    host, flag = settings.host, "--console-port" if settings.with_parent else "--port"
    names = host.lower(), *settings.allowed_hosts
    given = settings.endpoint, settings.region, names, trust.context
    async with contextlib.AsyncExitStack() as stack:
        with cannot_listen(host, settings.port, flag):
            port = await stack.enter_async_context(server.serving(host, settings.port, *given))
        stack.callback(periodic.start(trust.run).cancel)
        url = f"http://{host_and_port(reachable(host), port)}"  # Browsers refuse to open 0.0.0.0.
        announce(f"The console is at {url}")
        if ready is not None:
            ready(url)
        await stopped.wait()
    return 0
