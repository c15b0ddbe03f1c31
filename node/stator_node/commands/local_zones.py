"""`stator local --zones 3`: three storage processes, and a gateway with the supervisor in this one.

    FOLDER/control/     the control store: tables, identifiers, the supervisor's record; and
                        cluster.json, by which `stator cluster` finds the supervisor
    FOLDER/node-1/ …    one data folder for each zone's process

Called by `__main__.py`; the way in and the way out are those of `local.py`. Prints the same line
when it serves.
"""

from __future__ import annotations

import asyncio
import logging
import os
import random
from collections.abc import Callable
from pathlib import Path

from stator_core.formats.item_format import Damaged
from stator_core.formats.log_format import LogDamaged
from stator_core.placement.types import Configuration
from stator_node.archive.wiring import cluster_keeper
from stator_node.backups.item_sinks import ClusterSink
from stator_node.backups.service import SCRATCH, BackupService
from stator_node.buckets.keyring import make_keys
from stator_node.buckets.store import open_store
from stator_node.clock import SystemClock
from stator_node.cluster.clock import following
from stator_node.cluster.errand import Errands
from stator_node.cluster.view import ClusterView
from stator_node.commands import cluster_file, process
from stator_node.commands.cluster_file import ClusterFile, ClusterFileRefused, Place
from stator_node.commands.declaring import LocalAccess
from stator_node.commands.encryption import key_flags, of_local
from stator_node.commands.front_doors import FrontDoors
from stator_node.commands.guarding import behind_doors
from stator_node.commands.local_figures import LocalFigures
from stator_node.commands.local_rules import guarded, table_life
from stator_node.commands.node_processes import HOST, NodeProcesses, folder_of
from stator_node.commands.options import store_flags, telemetry_flags
from stator_node.commands.oversight import Oversight
from stator_node.commands.process import CannotStart
from stator_node.commands.regions.flags import for_node
from stator_node.commands.regions.wiring import Region
from stator_node.commands.settings import LocalSettings
from stator_node.commands.tracing import follow_errands
from stator_node.doors import Caller, Clock, DiskStore, StorageFailed
from stator_node.gateway.access_keys import AccessKeysRefused
from stator_node.gateway.http.clock_door import side_doors
from stator_node.movable_clock import MovableClock
from stator_node.operations.streams import StreamOperation, StreamOperations
from stator_node.replication.remote import ClusterReplication
from stator_node.routing.router import ClusterRouter
from stator_node.routing.streams import ClusterStreams
from stator_node.storage import node_identity
from stator_node.storage.control_store import ControlStore
from stator_node.storage.folder import DataFolder, FolderRefused, make_private
from stator_node.storage.memory_budget import allowance
from stator_node.supervisor.found_cluster import FoundCluster
from stator_node.supervisor.requests import SupervisorRequests
from stator_node.supervisor.supervisor import Supervisor
from stator_node.supervisor.table_work import ClusterTableWork
from stator_node.tables.catalog import Catalog
from stator_node.transport.frame_format import Hello
from stator_node.transport.links import Address, Links
from stator_node.transport.server import FrameServer
from stator_node.transport.tls_files import TlsFiles, TlsRefused, for_connecting, for_listening
from stator_node.transport.tls_renewal import renewing

logger = logging.getLogger(__name__)

GATEWAY_ZONE = "zone-1"
NEWS_SECONDS_MAX = 10.0
# On one machine a lost process is back in a moment or its folder is gone: no need to wait long.
CONFIGURATION = Configuration(dead_node_seconds=60.0, settled_seconds=5.0)


def run(settings: LocalSettings) -> int:
    """Serve until told to stop. Returns the exit code."""
    return process.run(_serve(settings))


async def _serve(settings: LocalSettings) -> int:
    clock = SystemClock()
    _check_not_of_one_process(settings.folder)
    try:
        access = LocalAccess(settings)
        folder = DataFolder(settings.folder / "control", create=True, now=clock.now())
        make_private(settings.folder)
    except (FolderRefused, AccessKeysRefused) as error:
        raise CannotStart(str(error)) from error
    try:
        encryption, settings = of_local(folder, settings)
        store = encryption.over(ControlStore(folder.database_path, forgetful=encryption.forgetful))
    except (FolderRefused, StorageFailed) as error:
        folder.close()
        raise CannotStart(str(error)) from error
    try:
        return await _serve_cluster(settings, store, folder, clock, access)
    except TlsRefused as error:
        raise CannotStart(str(error)) from error
    except (Damaged, LogDamaged, ValueError) as error:
        raise CannotStart(f"the control store cannot be read: {error}") from error
    finally:
        store.close()
        folder.close()


def _check_not_of_one_process(folder: Path) -> None:
    """An empty cluster beside the tables of one process would look as if they were lost.

    A folder that has a cluster as well keeps opening. Raises CannotStart.
    """
    if not any(os.path.exists(folder / name) for name in ("FORMAT", "rocksdb")):
        return
    if not any(os.path.exists(each) for each in (folder / "control", folder_of(folder, 1))):
        raise CannotStart(
            f"{folder} holds the data of one process, which three zones cannot read; start without "
            "--zones 3, or choose another folder (--folder, or FOLDER= for make)"
        )
    logger.warning("%s also holds tables of one process: they are served without --zones 3", folder)


class ClusterRecord:
    """The port that `stator cluster` speaks to, and the file that says where it is."""

    def __init__(self, folder: DataFolder, tls: TlsFiles | None) -> None:
        self._control = folder.path
        self._server: FrameServer | None = None
        self._tls = tls
        try:
            self.before = cluster_file.read(self._control).nodes
        except ClusterFileRefused:
            self.before = {}  # A new cluster. All that the file would say can be learned again.
        self._nodes = dict(self.before)

    async def serve(self, server: FrameServer) -> None:
        """Listen, and say where. Raises CannotStart."""
        try:
            await server.start(HOST, 0)
            self._server = server
            self._write(server)
        except OSError as error:
            raise CannotStart(f"the supervisor has no port of its own: {error}") from error

    def note(self, zone: str, place: Place) -> None:
        """The pod of a zone is this one."""
        self._nodes[zone] = place
        if self._server is None:
            return
        try:
            self._write(self._server)
        except OSError as error:
            logger.warning("%s could not be written: %s", cluster_file.FILE_NAME, error)

    async def close(self) -> None:
        server, self._server = self._server, None
        if server is not None:
            await server.stop()

    def _write(self, server: FrameServer) -> None:
        hello = server.hello
        place = Place(hello.sender_id, HOST, server.port)
        cluster_file.write(
            self._control, ClusterFile(hello.cluster_id, place, self._nodes, self._tls)
        )


def _router(
    view: ClusterView,
    errands: Errands,
    tables: dict[str, StreamOperation],
    catalog: Catalog,
    clock: Clock,
) -> ClusterRouter:
    """What answers the doors' operations."""
    streams = StreamOperations(ClusterStreams(view, errands, catalog), clock)
    return ClusterRouter(view, errands, {**tables, **streams.operations()})


def _node_options(settings: LocalSettings) -> tuple[str, ...]:
    """The words of a storage process' command line that are as in ours. Raises CannotStart."""
    memory = allowance(settings.memory, processes=settings.zones + 1)
    words = ["--ttl-round-seconds", str(settings.ttl_round_seconds), "--memory", str(memory)]
    words += ["--enforce-capacity"] if settings.enforce_capacity else []
    words += key_flags(settings)
    words += telemetry_flags(settings.telemetry)
    if settings.regions is not None:
        words += for_node(settings.regions)
    if settings.store is not None:
        words += store_flags(settings.store)
        try:
            if settings.store.makes_keys:  # They are told of a file, and make none.
                make_keys(settings.store.keys)
        except OSError as error:
            raise CannotStart(f"the archive's key cannot be made: {error}") from error
    return (*words, "--test-clock") if settings.test_clock else tuple(words)


def _cluster_id(settings: LocalSettings, control: DataFolder) -> str:
    """That which the nodes' folders have: they outlive a control folder that is lost.

    Raises CannotStart.
    """
    folders = [folder_of(settings.folder, number) for number in range(1, settings.zones + 1)]
    try:
        found = {each.cluster_id for folder in folders if (each := node_identity.read(folder))}
    except FolderRefused as error:
        raise CannotStart(str(error)) from error
    if len(found) > 1:
        named = ", ".join(sorted(found))
        raise CannotStart(f"{settings.folder} is put together of several clusters: {named}")
    return found.pop() if found else control.folder_id


class LostNodes:
    """Nodes whose folders were emptied: given up, as soon as there is a supervisor to do it."""

    def __init__(self) -> None:
        self._names: list[str] = []
        self._give_up: Callable[[str], None] = self._names.append

    def __call__(self, node_id: str) -> None:
        self._give_up(node_id)

    def known_to(self, supervisor: Supervisor) -> None:
        """Tell it of those before, and from now on."""
        self._give_up = supervisor.membership.give_up
        for node_id in self._names:
            self._give_up(node_id)


async def _start(
    processes: NodeProcesses, store: DiskStore, view: ClusterView, clock: Clock
) -> None:
    """Start the nodes and hear them: they listen soon, but without news no table is known."""
    await processes.start()
    lost_seconds = CONFIGURATION.dead_node_seconds
    await FoundCluster(store, view, clock, lost_seconds, lambda: 0).take_up(lambda: True)
    begun = clock.monotonic()
    await view.first_news(lambda: clock.monotonic() - begun < NEWS_SECONDS_MAX)


async def _serve_cluster(
    settings: LocalSettings,
    store: DiskStore,
    folder: DataFolder,
    clock: SystemClock,
    access: LocalAccess,
) -> int:
    """Start the nodes, serve, end them."""
    chance, tls = random.Random(), settings.tls
    cluster_id = _cluster_id(settings, folder)
    hello = Hello(cluster_id, f"gateway-{os.getpid()}", "gateway", GATEWAY_ZONE)
    links = Links(hello, clock, chance.random, tls=for_connecting(tls))
    view = ClusterView(links, clock, GATEWAY_ZONE)
    record, lost = ClusterRecord(folder, tls), LostNodes()

    def joined(node_id: str, zone: str, address: Address) -> None:
        view.join(node_id, zone, address)
        record.note(zone, Place(node_id, address.host, address.port))

    processes = NodeProcesses(
        settings.folder,
        settings.zones,
        cluster_id,
        record.before,
        joined,
        lost,
        tls=tls,
        options=_node_options(settings),
    )
    try:
        await _start(processes, store, view, clock)
        code = await _serve_clients(settings, store, view, record, lost, access)
    finally:
        await record.close()
        await processes.stop()
        links.close()
    store.flush()
    return code


async def _serve_clients(
    settings: LocalSettings,
    store: DiskStore,
    view: ClusterView,
    record: ClusterRecord,
    lost: LostNodes,
    access: LocalAccess,
) -> int:
    """Put supervisor and gateway together, serve, take them apart. Returns the exit code."""
    clock, chance, hello = SystemClock(), random.Random(), view.links.hello
    catalog = Catalog(store)
    lasting = MovableClock(clock) if settings.test_clock else clock
    supervisor = Supervisor(store, catalog, view, clock, CONFIGURATION)
    lost.known_to(supervisor)
    objects, describe = open_store(settings.store), supervisor.descriptions.describe
    archive = objects.archive if objects else None
    keeper = cluster_keeper(store, catalog, view, describe, archive, lasting, probes=False)
    tables = table_life(settings, catalog, ClusterTableWork(catalog, view, supervisor), lasting)
    errands = follow_errands(settings.telemetry, Errands(view, clock, chance.random))
    sink, scratch = ClusterSink(errands), settings.folder / SCRATCH
    scan: StreamOperation = lambda body, caller: router.execute("Scan", body, caller)
    backups = BackupService(store, catalog, tables, sink, keeper, objects, lasting, scan, scratch)
    region, items = Region(settings.regions, is_strict=settings.strict), ClusterReplication(errands)
    region.check_name(catalog, "--region")
    region.control(catalog, tables, items, lasting)
    operations = tables.operations() | backups.operations() | region.operations()
    caller = Caller("stator", settings.account, settings.region)
    oversight = Oversight(store, catalog, tables, view, lasting, caller, settings.prices)
    region.connect(oversight.resources, backups)
    operations |= oversight.operations()
    requests = SupervisorRequests(hello.cluster_id, view, supervisor, lasting, operations)
    router = _router(view, errands, operations, catalog, lasting)
    server = FrameServer(hello, requests, tls=for_listening(settings.tls))
    await record.serve(server)
    ruled = guarded(settings, router, catalog, lasting)
    figures = LocalFigures(settings, ruled, catalog, oversight)
    await figures.open(keeper.families, region.families, view=view)
    front = await region.listen(figures.counted, settings.account, items.arrivals.take)
    directory = access.begin(oversight.accounts)
    audit, away = figures.audit, figures.counted.turned_away
    parts = catalog, clock, access.keys, directory, settings, audit, away
    front = behind_doors(front, *parts, oversight.resources.look_up, is_strict=settings.strict)
    doors = await FrontDoors.open(
        settings, front, access.keys, clock, side_doors(lasting), directory, away
    )
    stopped = asyncio.Event()
    process.stop_on_signals(stopped)
    supervisor.on_outdated = stopped.set
    background = [asyncio.create_task(run()) for run in (supervisor.run, keeper.run, backups.run)]
    background += renewing(settings.tls, view.links, server)
    background += following(lasting, view) + oversight.begin(operations)
    tables.resume()
    region.begin()
    oversight.sources.add_samples(region.samples)
    process.settle()
    doors.say_ready(f"data in {settings.folder}")
    await stopped.wait()
    logger.info("stopping: no new requests are taken")
    await record.close()
    await doors.close()
    access.close()
    await figures.close()
    await region.close()
    for task in background:
        task.cancel()
    await supervisor.stop()
    await tables.stop()
    oversight.close()
    return 1 if supervisor.check.outdated else 0
