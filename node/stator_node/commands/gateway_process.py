"""`stator gateway`: the front doors alone. Wiring, and how it starts and stops.

Called by `__main__.py`. It finds the storage pods by name (`transport/seeds.py`), learns tables,
partitions and leaders from them (`cluster/view.py`) and sends errands; tables are changed by the
supervisor (`remote_tables.py`). Prints the line of `front_doors.py` when it serves. Invariant: it
has nothing of its own on any disk, and needs nobody but storage pods to serve items.
"""

from __future__ import annotations

import asyncio
import logging
import os
import random
from collections.abc import Callable
from functools import partial

from stator_core.permissions.lookups import LOOK_UP
from stator_node.accounts.directory import Directory
from stator_node.accounts.fetching import Fetching
from stator_node.clock import SystemClock
from stator_node.cluster.errand import Errands
from stator_node.cluster.view import ClusterView
from stator_node.commands import process
from stator_node.commands.auditing import Auditing
from stator_node.commands.front_doors import FrontDoors
from stator_node.commands.guarding import behind_doors
from stator_node.commands.process import CannotStart
from stator_node.commands.regions.wiring import Region
from stator_node.commands.settings import GatewaySettings, Seed
from stator_node.commands.tracing import follow_errands
from stator_node.doors import Caller, Executor
from stator_node.gateway.access_keys import AccessKeys, AccessKeysRefused
from stator_node.operations.own_region import OwnRegion
from stator_node.operations.request_figures import CountedExecutor
from stator_node.operations.streams import StreamOperations
from stator_node.replication.remote import ClusterReplication
from stator_node.routing.remote_tables import RemoteTables
from stator_node.routing.router import ClusterRouter
from stator_node.routing.streams import ClusterStreams
from stator_node.tables.reading import TableReading
from stator_node.throttling.fairness import in_turns
from stator_node.transport.frame_format import Hello
from stator_node.transport.links import Address, Links
from stator_node.transport.seeds import Seeds
from stator_node.transport.tls_files import TlsRefused, for_connecting
from stator_node.transport.tls_renewal import renewing
from stator_node.usage import carrying
from stator_node.usage.news import Sources

logger = logging.getLogger(__name__)


def run(settings: GatewaySettings) -> int:
    """Serve until told to stop. Returns the exit code."""
    return process.run(_serve(settings))


async def _serve(settings: GatewaySettings) -> int:
    try:
        access_keys = AccessKeys.load(settings.access_keys, os.environ)
        tls = for_connecting(settings.tls)
    except (AccessKeysRefused, TlsRefused) as error:
        raise CannotStart(str(error)) from error
    health, health_door = await process.open_health(settings.health_port, settings.telemetry)
    clock, chance = SystemClock(), random.Random()
    hello = Hello(settings.cluster_id, process.process_name("gateway"), "gateway", settings.zone)
    links = Links(hello, clock, chance.random, tls=tls)
    view = ClusterView(links, clock, settings.zone)
    reading = TableReading(view.all_tables, view.statistics, clock, settings.account)
    tables = RemoteTables(links, view.poll, reading)
    errands = follow_errands(settings.telemetry, Errands(view, clock, chance.random))
    streams = StreamOperations(ClusterStreams(view, errands, view), clock)
    directory = Directory(clock, settings.account_patience_seconds)
    access_keys.join(directory)
    fetching = Fetching(directory, tables.ask, clock, settings.account)
    operations = fetching.following(tables.operations()) | streams.operations()
    router: Executor = ClusterRouter(view, errands, operations)
    if settings.regions:
        router = OwnRegion(router, lambda: view.tables, settings.account)

    def seeds(of: tuple[Seed, ...], joined: Callable[[Hello, Address], None]) -> Seeds:
        return Seeds(of, hello, joined, links.is_up, lambda: links.tls)

    pods, supervisor = seeds(settings.seeds, view.met), seeds(settings.supervisor, tables.joined)
    stopped = asyncio.Event()
    process.stop_on_signals(stopped)
    background = [asyncio.create_task(each.run()) for each in (pods, supervisor, view)]
    background += renewing(settings.tls, links) + fetching.begin(bool(settings.supervisor))
    fair, turns = in_turns(router, clock, is_on=settings.enforce_capacity)
    sources, counted = Sources(), CountedExecutor(fair, clock, lambda: view.tables)
    sources.add_samples(counted.samples)
    tell = partial(tables.answer, carrying.TELL, caller=Caller("", settings.account, ""))
    background.append(asyncio.create_task(carrying.bring(sources, tables.has_supervisor, tell)))
    region, take = Region(settings.regions), ClusterReplication(errands).arrivals.take
    audit, away = Auditing(settings), counted.turned_away
    try:
        front = await region.listen(counted, settings.account, take, tables)
        parts = view, clock, access_keys, directory, settings, audit, away
        front = behind_doors(front, *parts, tables.operation(LOOK_UP))
        doors = await FrontDoors.open(settings, front, access_keys, clock, None, directory, away)
        await pods.look()  # Who has not been met may know of tables that nobody else does.
        await view.first_news(lambda: not stopped.is_set())
        await fetching.first()
        families = lambda: (*counted.families(), *turns(), *directory.families(), *audit.families())
        health.serves(process.nothing_to_hand_over, families)
        doors.say_ready(f"cluster {settings.cluster_id}")
        await stopped.wait()
        health.ends()
        logger.info("stopping: no new requests are taken")
        await doors.close()
        await audit.close()
    finally:
        await region.close()
        for task in background:
            task.cancel()
        links.close()
        await health_door.stop()
    return 0
