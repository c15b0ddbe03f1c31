"""`stator console`: serves the console of one endpoint until it is told to stop."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import ssl

from stator_node.features.console import server
from stator_node.printing import LOG_FORMAT, announce, host_and_port
from stator_node.processes import process
from stator_node.roles.role import CannotStart, cannot_listen
from stator_node.roles.settings import ConsoleSettings


def run(settings: ConsoleSettings) -> int:
    """Returns the exit code."""
    logging.basicConfig(level=logging.INFO, format=LOG_FORMAT)
    return process.run(_serve(settings))


async def _serve(settings: ConsoleSettings) -> int:
    process.stop_on_signals(stopped := asyncio.Event())
    host, given = settings.host, (settings.endpoint, settings.region, settings.allowed_hosts)
    async with contextlib.AsyncExitStack() as stack:
        serving = server.serving(host, settings.port, *given, _trust())
        with cannot_listen(host, settings.port, "--port"):
            port = await stack.enter_async_context(serving)
        announce(f"The console is at http://{host_and_port(host, port)}")
        await stopped.wait()
    return 0


def _trust() -> ssl.SSLContext:
    authorities = os.environ.get("AWS_CA_BUNDLE") or None
    try:
        return ssl.create_default_context(cafile=authorities)
    except OSError as error:
        raise CannotStart(f"AWS_CA_BUNDLE: {authorities} cannot be read: {error}") from None
