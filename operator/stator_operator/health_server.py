"""The operator's health and metrics server: plain HTTP on a port of its own.

    GET /alive      200 as long as its loop turns and its watches are not dead
    GET /ready      200 while it works, or waits for the Lease that another holds
    GET /metrics    its metrics, as Prometheus reads them

Opened by `operator_process.py` before anything else.
"""

from __future__ import annotations

import asyncio
import socket

from aiohttp import web

from stator_operator.kubernetes.watch_freshness import WatchFreshness
from stator_operator.metrics import Metrics, page

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"  # Prometheus' text format


class HealthServer:
    """Serves the operator's health and metrics."""

    def __init__(self, freshness: WatchFreshness, metrics: Metrics) -> None:
        self._freshness = freshness
        self._metrics = metrics
        self.is_ready = False
        application = web.Application()
        application.router.add_get("/alive", self._alive)
        application.router.add_get("/ready", self._ready)
        application.router.add_get("/metrics", self._metrics_page)
        self._runner = web.AppRunner(application, access_log=None)
        self.port = 0

    async def start(self, port: int) -> None:
        """Listen on every address; on any free port where it is 0. Raises OSError."""
        await self._runner.setup()
        listening = _listening(port)
        await web.SockSite(self._runner, listening).start()
        self.port = listening.getsockname()[1]

    async def stop(self) -> None:
        await self._runner.cleanup()

    async def _alive(self, _: web.Request) -> web.Response:
        dead = self._freshness.dead()
        if dead:
            text = f"the watch has missed changes that lists show: {', '.join(dead)}\n"
            return web.Response(status=503, text=text)
        return web.Response(text="alive\n")

    async def _ready(self, _: web.Request) -> web.Response:
        if not self.is_ready:
            return web.Response(status=503, text="starting\n")
        return web.Response(text="ready\n")

    async def _metrics_page(self, _: web.Request) -> web.Response:
        self._freshness.measure()
        text = await asyncio.to_thread(page, self._metrics.taken())
        return web.Response(body=text.encode(), headers={"Content-Type": CONTENT_TYPE})


def _listening(port: int) -> socket.socket:
    """Open one socket for IPv4, and for IPv6 if the machine has that. Raises OSError."""
    if socket.has_dualstack_ipv6():
        return socket.create_server(("", port), family=socket.AF_INET6, dualstack_ipv6=True)
    return socket.create_server(("", port))
