"""Runs the gateway role behind the HTTP and gRPC servers, until the process is told to stop.

A request goes from a server (`client_servers.py`) through the stages of `roles/gateway.py` to the
router that the process has passed in.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING

from stator_node import machine
from stator_node.api.http.clock_endpoint import extra_endpoints
from stator_node.api.http.connection_server import Sockets
from stator_node.api.http.health_server import HealthServer
from stator_node.api.http.request import ExtraEndpoint
from stator_node.engine.operations.request_tables import named_by
from stator_node.features.log_level.failed_requests import logging_refusals
from stator_node.health import Health
from stator_node.interfaces import ApiOperation, Clock, Executor, ItemStore
from stator_node.movable_clock import MovableClock
from stator_node.printing import host_and_port
from stator_node.processes import process
from stator_node.processes.client_servers import DRAIN_SECONDS, ClientServers
from stator_node.processes.features import Features
from stator_node.processes.jar_readiness import JarReadiness
from stator_node.roles.control import ControlRole
from stator_node.roles.gateway import ControlLink, GatewayRole
from stator_node.roles.reopening import Lasting, until_encrypted
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import LocalSettings
from stator_node.roles.steps import OwnClient, run_steps
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.view import ClusterView

logger = logging.getLogger(__name__)

Operations = Mapping[str, ApiOperation]
MakeRouter = Callable[[GatewayRole], Executor]  # It first lets the features add to the role.


@asynccontextmanager
async def serving(
    role: GatewayRole,
    features: Features,
    router: MakeRouter,
    more: Mapping[bytes, ExtraEndpoint] | None = None,
    earlier: Sockets | None = None,
    table_clock: Clock | None = None,
) -> AsyncIterator[ClientServers]:
    """Serve clients in this context. `more` are further HTTP paths. Raises CannotStart."""
    async with AsyncExitStack() as stack:
        stack.push_async_callback(role.stop)
        role.assemble(router(role))
        SLOW_REQUESTS.configure(
            role.settings.telemetry.slow_request_seconds,
            lambda operation, body: named_by(operation, body, role.known.tables),
        )
        await role.start()
        keys, directory = features.access.keys, features.access.directory
        paths = {**role.endpoints, **(more or {})}
        refused = logging_refusals(role.turned_away, role.front.operations)
        servers = await ClientServers.open(
            role.settings,
            role.front,
            keys,
            role.clock,
            paths,
            directory,
            refused,
            earlier,
            table_clock,
        )
        stack.push_async_callback(servers.close)
        settings = role.settings
        if not isinstance(settings, LocalSettings) or settings.zones > 1 or settings.preload:
            servers.grpc.load_services()
        role.queues.append(servers.http.admission)
        servers.http.admission.load.idle_pages = role.idle_pages
        for ports in role.ports:
            stack.push_async_callback(ports.close, DRAIN_SECONDS)
            tls = None if servers.certificate is None else servers.certificate.context
            await ports.open(keys, servers.make_http, tls)
            servers.further_lines.append(ports.where())
        yield servers
        logger.info("stopping: no new requests are taken")


def gateway_beside(
    settings: LocalSettings,
    control: ControlRole,
    operations: Operations,
    internal: Operations,
    clock: Clock,
) -> GatewayRole:
    """Make the gateway of `stator local`, which calls these operations of its own control role."""
    link, catalog = ControlLink(internal.__getitem__), control.catalog
    gateway = GatewayRole(
        settings, catalog, link, operations, control.sources, clock, control.problems
    )
    gateway.compress_links(control.link_compression)
    return gateway


async def serve_locally(
    settings: LocalSettings,
    features: Features,
    control: ControlRole,
    gateway: GatewayRole,
    router: MakeRouter,
    stopped: asyncio.Event,
    lasting: Lasting,
    unsynced: ItemStore | None = None,
    view: ClusterView | None = None,
) -> LocalSettings:
    """Run both roles of `stator local`. Raises CannotStart.

    Returns the settings that would go on where it has stopped, on the same ports.
    It also returns for a new key, and has then set `lasting.next` (`reopening.py`).
    `unsynced` is the store, if writes do not wait for it. `view` has the nodes of `--zones 3`.
    """
    health = process.new_health(settings.telemetry, control.problems)
    if view is not None:
        from stator_node.engine.cluster_client import metrics

        health.metrics.of_others = partial(metrics.fetch, view)
    async with AsyncExitStack() as stack:
        stack.push_async_callback(control.stop)
        if isinstance(control.clock, MovableClock):
            control.clock.follow(lasting.clock_ahead_seconds)
        await control.start()
        sockets, lasting.sockets = lasting.sockets, None
        if sockets is not None:
            await until_encrypted(control.life.keys)
        scraped = await _metrics_server(settings, health)
        stack.push_async_callback(scraped.stop)
        health.serves(None, lambda: chain(gateway.families(), control.families()))
        stack.callback(health.ends)
        jar = JarReadiness(settings)
        paths = extra_endpoints(control.clock) | jar.endpoints()
        gateway.operations |= jar.operations()
        async with serving(gateway, features, router, paths, sockets, control.clock) as servers:
            again = replace(
                settings,
                port=servers.http.port,
                grpc_port=servers.grpc_port,
                metrics_port=None if settings.metrics_port is None else scraped.port,
            )
            if view is None:  # With storage processes, the caller has had to do this earlier.
                process.stop_on_signals(stopped)
            for ready in gateway.ready:
                await process.first_of(ready(), stopped.wait())
            if settings.steps and not stopped.is_set():
                client = OwnClient(gateway.front, control.caller, unsynced)
                await process.unless(stopped, run_steps(settings.steps, client))
            if stopped.is_set():
                return again  # It has never been ready.
            again = replace(again, steps=())
            has_made_key = features.encryption.has_made_key
            if not has_made_key.is_set():
                if (functions := features.triggers.local) is not None:
                    loading = functions.load(servers.own_url, takes_any_key=servers.accepts_any)
                    await process.unless(stopped, loading)
                machine.part(process.settle)()
                jar.say_ready(servers.http.port, servers.http.cors.origins)
                _say_ready(settings, servers, lasting)
                await process.first_of(stopped.wait(), has_made_key.wait())
            if has_made_key.is_set():
                lasting.sockets = await servers.http.hand_over(DRAIN_SECONDS)
                lasting.next = again
    if isinstance(control.clock, MovableClock):
        lasting.clock_ahead_seconds = control.clock.ahead_seconds
    return again


def _say_ready(settings: LocalSettings, servers: ClientServers, lasting: Lasting) -> None:
    """Print the ready line, and start the console, which prints its own."""
    servers.say_ready(f"data in {settings.folder}{' (temporary)' * settings.in_memory}")
    if settings.console_port is not None and lasting.console is None:
        from stator_node.processes import console_child

        keeping = console_child.keep(settings, servers.own_url, lasting.stopped)
        lasting.console = asyncio.create_task(keeping)


async def _metrics_server(settings: LocalSettings, health: Health) -> HealthServer:
    """Return the metrics' server, which listens only with `--metrics-port`. Raises CannotStart."""
    server, host, port = HealthServer(health), settings.host, settings.metrics_port
    if port is not None:
        try:
            await server.start(host, port)
        except OSError as error:
            where = host_and_port(host, port)
            raise CannotStart(f"cannot listen on {where} (--metrics-port): {error}") from error
        logger.info("metrics are at http://%s/metrics", host_and_port(host, server.port))
    return server
