"""`stator supervisor`: what steers the storage pods of a cluster. Wiring, and how it starts, stops.

Called by `__main__.py`. It finds the storage pods by name (`transport/seeds.py`), rebuilds its
record of what they hold where it has none (`found_cluster.py`), keeps the cluster as the tables
want it (`supervisor.py`), executes the table operations of gateways (`supervisor/requests.py`), and
answers the operator of Kubernetes (`operator_requests.py`). Prints one line when it listens:
`Stator supervisor is ready on HOST:PORT`. Invariant: what it has to remember is in its folder
before anybody hears of it; while it is away, items are read and written all the same.
"""

from __future__ import annotations

import asyncio
import logging
import random
import tempfile
from functools import partial
from pathlib import Path

from stator_core.formats.item_format import Damaged
from stator_core.formats.log_format import LogDamaged
from stator_core.permissions.lookups import LOOK_UP
from stator_core.placement.types import Configuration
from stator_node.archive.wiring import cluster_keeper
from stator_node.backups.item_sinks import ClusterSink
from stator_node.backups.service import SCRATCH, BackupService
from stator_node.buckets.store import open_store
from stator_node.clock import SystemClock
from stator_node.cluster.errand import Errands
from stator_node.cluster.view import ClusterView
from stator_node.commands import cluster_file, process
from stator_node.commands.cluster_file import ClusterFile, Place
from stator_node.commands.encryption import Encryption, key_source
from stator_node.commands.oversight import Oversight
from stator_node.commands.process import CannotStart
from stator_node.commands.regions.wiring import HEAR, Region
from stator_node.commands.settings import SupervisorSettings
from stator_node.doors import Caller, DiskStore, StorageFailed
from stator_node.health import Health
from stator_node.operations.streams import StreamOperation
from stator_node.printing import announce, host_and_port
from stator_node.replication.remote import ClusterReplication
from stator_node.routing.router import ClusterRouter
from stator_node.storage.control_store import ControlStore
from stator_node.storage.folder import DataFolder, FolderRefused
from stator_node.supervisor.found_cluster import FoundCluster
from stator_node.supervisor.operator_backups import OperatorBackups
from stator_node.supervisor.operator_door import OperatorDoor
from stator_node.supervisor.operator_requests import OperatorRequests
from stator_node.supervisor.operator_tables import OperatorTables
from stator_node.supervisor.requests import SupervisorRequests
from stator_node.supervisor.supervisor import Supervisor
from stator_node.supervisor.table_asks import TableAsks
from stator_node.supervisor.table_work import ClusterTableWork
from stator_node.supervisor.wanted_tables import WantedTables
from stator_node.tables.catalog import Catalog
from stator_node.tables.life import TableLife
from stator_node.transport.frame_format import Hello
from stator_node.transport.links import Links
from stator_node.transport.seeds import Seeds
from stator_node.transport.server import FrameServer
from stator_node.transport.tls_files import TlsRefused, for_connecting, for_listening
from stator_node.transport.tls_renewal import renewing
from stator_node.usage.carrying import TELL

logger = logging.getLogger(__name__)


def run(settings: SupervisorSettings) -> int:
    """Steer until told to stop. Returns the exit code."""
    return process.run(_serve(settings))


async def _serve(settings: SupervisorSettings) -> int:
    health, health_door = await process.open_health(settings.health_port, settings.telemetry)
    try:
        # As in a folder of `stator local --zones 3`, so that `stator cluster` finds its way.
        control = settings.folder / "control"
        folder = DataFolder(control, create=True, now=SystemClock().now())
    except FolderRefused as error:
        raise CannotStart(str(error)) from error
    try:
        encryption = Encryption(folder, key_source(settings))
        store = encryption.over(ControlStore(folder.database_path, forgetful=encryption.forgetful))
        try:
            return await _steer(settings, store, health)
        finally:
            store.close()
    except (Damaged, LogDamaged, StorageFailed, ValueError) as error:
        raise CannotStart(f"the control store cannot be read: {error}") from error
    except (FolderRefused, TlsRefused) as error:
        raise CannotStart(str(error)) from error
    finally:
        folder.close()
        await health_door.stop()


async def _steer(settings: SupervisorSettings, store: DiskStore, health: Health) -> int:
    """Find the pods, and hear them where nothing is on record; then steer."""
    clock, chance = SystemClock(), random.Random()
    hello = Hello(settings.cluster_id, process.process_name("supervisor"), "gateway", "")
    links = Links(hello, clock, chance.random, tls=for_connecting(settings.tls))
    view = ClusterView(links, clock, "")
    pods = Seeds(settings.seeds, hello, view.met, links.is_up, lambda: links.tls)
    stopped = asyncio.Event()
    process.stop_on_signals(stopped)
    looking = asyncio.create_task(pods.run())
    renewals = renewing(settings.tls, links)
    lost_seconds = Configuration().dead_node_seconds
    found = FoundCluster(store, view, clock, lost_seconds, lambda: pods.unanswered)
    # It may take long, and is no reason to start the process again.
    health.catches_up(process.nothing_to_hand_over)
    is_known = await found.take_up(lambda: not stopped.is_set())
    for task in renewals:
        task.cancel()
    code = await _steer_on(settings, store, view, health, stopped) if is_known else 0
    looking.cancel()
    links.close()
    store.flush()
    return code


async def _steer_on(
    settings: SupervisorSettings,
    store: DiskStore,
    view: ClusterView,
    health: Health,
    stopped: asyncio.Event,
) -> int:
    """Put the parts together, steer, take them apart. Returns the exit code."""
    clock, hello = SystemClock(), view.links.hello
    catalog = Catalog(store)
    supervisor = Supervisor(store, catalog, view, clock, Configuration())
    supervisor.on_outdated = stopped.set
    objects, describe = open_store(settings.store), supervisor.descriptions.describe
    archive = objects.archive if objects else None
    keeper = cluster_keeper(store, catalog, view, describe, archive, clock)
    tables = _table_life(settings, catalog, view, supervisor)
    errands, scratch = Errands(view, clock, random.random), _scratch(settings)
    sink, scan = ClusterSink(errands), partial(ClusterRouter(view, errands, {}).execute, "Scan")
    backups = BackupService(store, catalog, tables, sink, keeper, objects, clock, scan, scratch)
    operations: dict[str, StreamOperation] = {**tables.operations(), **backups.operations()}
    region = _region(settings, catalog, tables, errands)
    caller = Caller("operator", settings.account, settings.region)
    archived = OperatorBackups(backups.operations(), keeper if objects else None, caller)
    kept: OperatorTables | None = None
    if settings.tables_by_operator:
        asks = TableAsks(tables, store)
        wanted = WantedTables(store, catalog, tables, clock, caller, asks, archived.operations)
        kept = OperatorTables(catalog, view, supervisor, tables.shown, wanted, asks, clock)
        operations |= asks.operations()
        operations["UpdateContinuousBackups"] = wanted.update_continuous_backups
        if region.tables is not None:
            region.tables.change_by(asks.operations())
    operations |= {**region.operations(), HEAR: region.heard_by_gateway}
    oversight = Oversight(store, catalog, tables, view, clock, caller, settings.prices)
    region.connect(oversight.resources, backups)
    operations |= {**oversight.operations(), TELL: oversight.told}
    operations[LOOK_UP] = oversight.resources.look_up
    book, want = oversight.accounts, region.tables.want if region.tables else None
    tell = book.tell
    requests = SupervisorRequests(settings.cluster_id, view, supervisor, clock, operations, tell)
    server = FrameServer(hello, requests, tls=for_listening(settings.tls))
    asked = OperatorRequests(
        settings.cluster_id, view, supervisor, clock, kept, server.senders, archived, want, book
    )
    asked.more_facts = oversight.key_facts
    door = OperatorDoor(asked.answer, tls=for_listening(settings.tls))
    await _listen(settings, server, door)
    listeners = (server,) if settings.operator_port is None else (server, door)
    background = [asyncio.create_task(run()) for run in (supervisor.run, keeper.run, backups.run)]
    background += renewing(settings.tls, view.links, *listeners) + oversight.begin(operations)
    tables.resume()
    region.begin()
    oversight.sources.add_samples(region.samples)
    if kept is not None:
        wanted.scale_by(oversight.object_scaling)
        background.append(asyncio.create_task(wanted.run()))
    health.tells(lambda: (*keeper.families(), *region.families(), *oversight.families()))
    health.has_caught_up()
    announce(f"Stator supervisor is ready on {host_and_port(settings.host, server.port)}")
    await stopped.wait()
    health.ends()
    for task in background:
        task.cancel()
    await door.stop()
    await server.stop()
    await region.close()
    await supervisor.stop()
    await tables.stop()
    oversight.close()
    return 1 if supervisor.check.outdated else 0


def _table_life(
    settings: SupervisorSettings, catalog: Catalog, view: ClusterView, supervisor: Supervisor
) -> TableLife:
    work = ClusterTableWork(catalog, view, supervisor, other_gateways=True)
    delay = settings.table_delay_seconds
    return TableLife(catalog, work, SystemClock(), delay_seconds=delay, account=settings.account)


def _region(
    settings: SupervisorSettings, catalog: Catalog, tables: TableLife, errands: Errands
) -> Region:
    """Under a wrong name it steers all the same: the pool needs its repairs."""
    region = Region(settings.regions)
    try:
        region.check_name(catalog, "--own-region")
    except CannotStart as error:
        logger.error("global tables are not kept: %s", error)
    else:
        region.control(catalog, tables, ClusterReplication(errands), SystemClock())
    return region


def _scratch(settings: SupervisorSettings) -> Path:
    """A pod's volume is small, and a large restore must not fill the disk of the record."""
    if settings.tables_by_operator:
        return Path(tempfile.gettempdir()) / f"{SCRATCH}-{settings.cluster_id}"
    return settings.folder / SCRATCH


async def _listen(settings: SupervisorSettings, server: FrameServer, door: OperatorDoor) -> None:
    """Open both ports, or only the one for gateways. Raises CannotStart."""
    port = settings.port
    try:
        await server.start(settings.host, port)
        if settings.operator_port is not None:
            port = settings.operator_port
            await door.start(settings.host, port)
    except OSError as error:
        where = host_and_port(settings.host, port)
        raise CannotStart(f"cannot listen on {where}: {error}") from error
    _say_where(settings, server.hello, server.port)


def _say_where(settings: SupervisorSettings, hello: Hello, port: int) -> None:
    """For `stator cluster`, run beside it on its folder."""
    place = Place(hello.sender_id, settings.host, port)
    content = ClusterFile(settings.cluster_id, place, {}, settings.tls)
    try:
        cluster_file.write(settings.folder / "control", content)
    except OSError as error:
        logger.warning("%s could not be written: %s", cluster_file.FILE_NAME, error)
