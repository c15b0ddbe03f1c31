"""`stator gateway`: the gateway role alone. It finds the storage pods and the supervisor by name.

`serving.py` takes the requests, and `routing/router.py` sends them to their partitions.

Invariant: it has nothing of its own on any disk, and needs only storage pods to serve items.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from stator_core.exposition import Family, one
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.table import Table
from stator_node import freed_memory, machine, periodic
from stator_node.engine.cluster_client.agreed_clock import AgreedClock
from stator_node.engine.cluster_client.catalog_copy import KnownTables
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.recent_keys import RecentKeys
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.operations.streams import StreamOperations
from stator_node.engine.routing.catalog_reader import CatalogReader
from stator_node.engine.routing.own_reads import OwnReads
from stator_node.engine.routing.remote_tables import RemoteTables
from stator_node.engine.routing.router import ClusterRouter
from stator_node.engine.routing.streams import ClusterStreams
from stator_node.engine.routing.unknown_tables import UnknownTables
from stator_node.engine.system_partition.client import SystemClient
from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.link_cuts import LinkCuts
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.seeds import SUPERSEDED, Seeds
from stator_node.engine.transport.tls_files import TlsRefused, for_connecting
from stator_node.engine.transport.tls_renewal import renewing
from stator_node.engine.usage.deltas import Sources
from stator_node.features.encryption import status
from stator_node.interfaces import Clock, Executor
from stator_node.pending import as_pending
from stator_node.processes import process
from stator_node.processes.features import Features
from stator_node.processes.serving import serving
from stator_node.processes.tracing import trace_partition_calls
from stator_node.roles.gateway import ControlLink, GatewayRole
from stator_node.roles.role import CannotStart, cannot_start
from stator_node.roles.settings import GatewaySettings

# So long a gateway waits for the cluster's time before it listens. Then it answers by its own.
TIME_SECONDS_MAX = 1.0


def run(settings: GatewaySettings) -> int:
    """Serve until told to stop. Returns the exit code."""
    freed_memory.keep_at_most(freed_memory.OF_A_GATEWAY)
    return process.run(_serve(settings), settings.telemetry.log_level)


def cluster_router(
    features: Features, calls: PartitionCalls, known: KnownTables, clock: Clock, role: GatewayRole
) -> Executor:
    """Let the features add to a cluster's gateway, and make its router."""
    view = calls.view
    if not role.settings.strict:  # `--strict` keeps stale reads, so that tests can meet them.
        calls.recent = recent = RecentKeys()
        role.idle_pages = lambda: recent.index_keys.waiting_queries
    calls.read_catalog = role.read_catalog or partial(as_pending, None)  # or it is in this process
    role.add_metrics(partial(_old_read_families, view))
    for feature in features.all:
        feature.cluster_gateway(role, calls)
    streams = StreamOperations(
        ClusterStreams(view, calls, known), clock, is_strict=role.settings.strict
    )
    return ClusterRouter(view, calls, {**role.operations, **streams.operations()}, clock)


def _old_read_families(view: ClusterView) -> Iterator[Family]:
    said = "eventual reads that may be over five seconds old: no current replica answered"
    yield Family("stator_gateway_old_reads_total", "counter", said, one(view.old_reads))


def _look_up_unknown_tables(role: GatewayRole, view: ClusterView, reader: CatalogReader) -> None:
    regions = role.settings.regions
    others = regions.others if regions else frozenset()
    role.read_catalog = reader.confirm

    def stage(inner: Executor) -> Executor:
        return UnknownTables(view, reader.confirm, others, role.turned_away, inner)

    role.add_stage("unknown tables", stage)


async def _serve(settings: GatewaySettings) -> int:
    features = Features(settings)
    with cannot_start(TlsRefused):
        tls = for_connecting(settings.tls)
    health, health_server = await process.open_health(
        settings.host, settings.health_port, settings.telemetry
    )
    clock, chance = AgreedClock(machine.clock()), machine.chance()
    names = (feature.gateway_name for feature in features.all if feature.gateway_name)
    name = process.process_name(next(names, "gateway"))
    hello = Hello(settings.cluster_id, name, "gateway", settings.zone)
    links = Links(hello, clock, chance.random, tls=tls)
    links.compression = LinkCompression() if settings.link_compression else None
    links.too_large.problems = health.problems
    view = ClusterView(links, clock, settings.zone, health.problems)

    def shown(table: Table) -> TableStatistics:
        return replace(view.statistics(table), encryption=status.of_nodes(view.nodes.values()))

    partition_calls = trace_partition_calls(
        settings.telemetry, PartitionCalls(view, clock, chance.random)
    )
    reader = CatalogReader(SystemClient(partition_calls))
    own_reads = OwnReads(view, reader.confirm, shown, clock, settings.account)
    remote = RemoteTables(links, view.poll, own_reads.answer, lambda: view.epoch)
    reader.ask_supervisor = remote.ask
    control = ControlLink(remote.operation, remote, seeks_supervisor=bool(settings.supervisor))
    operations = remote.operations(features.names())
    role = GatewayRole(settings, view, control, operations, Sources(), clock, view.problems)
    role.compress_links(links.compression)
    _look_up_unknown_tables(role, view, reader)
    router = partial(cluster_router, features, partition_calls, view, clock)
    seeds = partial(
        Seeds, hello=hello, is_linked=links.is_direct, tls=lambda: links.tls, only_serving=True
    )
    pods = seeds(settings.seeds, joined=view.met, takes_latest=True)
    supervisor = seeds(
        settings.supervisor,
        joined=remote.joined,
        one_listens=True,
        reported_host=lambda: None if remote.has_supervisor() else view.supervisor_host,
    )
    stopped = asyncio.Event()
    process.stop_on_signals(stopped)
    # These outlive the role, whose last audit records still need the cluster.
    cuts = LinkCuts(links, view.problems)
    background = [periodic.start(each.run) for each in (pods, supervisor, view, reader, cuts)]
    background += renewing(settings.tls, links)
    background.append(clock.follow(view, view.problems))
    try:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(clock.until_known(), TIME_SECONDS_MAX)
        async with serving(role, features, router) as servers:
            await pods.look()  # A pod that has not been met may know of tables that no other does.
            await view.first_reports(lambda: not (stopped.is_set() or pods.superseded.is_set()))
            await reader.first()
            for ready in role.ready:
                await ready()
            health.serves(process.nothing_to_hand_over, role.families)
            servers.say_ready(f"cluster {settings.cluster_id}")
            await process.first_of(stopped.wait(), pods.superseded.wait())
            health.ends()
    finally:
        for task in background:
            task.cancel()
        links.close()
        await health_server.stop()
    if pods.superseded.is_set():
        raise CannotStart(SUPERSEDED)
    return 0
