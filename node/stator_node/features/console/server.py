"""All pages on one port."""

from __future__ import annotations

import asyncio
import contextlib
import pkgutil
import ssl
from collections.abc import AsyncIterator, Collection
from functools import partial
from importlib import import_module
from typing import Final

import aiohttp
from aiohttp import web

from stator_node.features.console import views
from stator_node.features.console.web.console import Console
from stator_node.features.console.web.visit import Routes
from stator_node.listening import Listener

VIEWS: Final = [
    import_module(f"{views.__name__}.{each.name}") for each in pkgutil.iter_modules(views.__path__)
]
STOP_SECONDS: Final = 2.0
URL_BYTES_MAX: Final = 256 << 10  # Keys of items are in URLs.


@contextlib.asynccontextmanager
async def serving(
    host: str, port: int, endpoint: str, region: str, names: Collection[str], trust: ssl.SSLContext
) -> AsyncIterator[int]:
    """Serve the console, and yield its port. `trust` verifies the endpoint. Raises OSError."""
    connector, no_cookies = aiohttp.TCPConnector(ssl=trust), aiohttp.DummyCookieJar()
    async with aiohttp.ClientSession(connector=connector, cookie_jar=no_cookies) as http:
        routes = Routes(route for module in VIEWS for route in module.routes)
        application = Console(http, endpoint, region, names).application(routes)
        # An access log would have keys of items, and a view ends with its browser's connection.
        runner = web.AppRunner(
            application,
            access_log=None,
            handler_cancellation=True,
            shutdown_timeout=STOP_SECONDS,
            max_line_size=URL_BYTES_MAX,
        )
        await runner.setup()
        try:
            serve = partial(asyncio.get_running_loop().create_server, runner.server)
            with contextlib.closing(await Listener.open(serve, host, port)) as listener:
                yield listener.port
        finally:
            await runner.cleanup()
