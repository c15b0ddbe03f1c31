"""`stator local --zones 3`: the control and gateway roles here, and three storage processes.

    FOLDER/control/     the supervisor's copy of the control store; and cluster.json, by which
                        `stator cluster` finds it
    FOLDER/node-1/ …    one data directory for each zone's process
    FOLDER/sealed-…/    those of an earlier pool, until a person lets them go (`quorum_recovery/`)

It starts, prints its line and stops as `local.py` does.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import random
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path

from stator_core.engine.placement.types import Configuration, NodeState
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.log_format import LogDamaged
from stator_node import maintenance, periodic
from stator_node.clock import SystemClock
from stator_node.engine.cluster_client.agreed_clock import AgreedClock
from stator_node.engine.cluster_client.clock import ClusterClock
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.routing.own_tables import waiting_for_store
from stator_node.engine.storage import node_identity
from stator_node.engine.storage.control_store import ControlStore
from stator_node.engine.storage.folder import DataFolder, FolderRefused, make_private
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.memory_budget import allowance
from stator_node.engine.storage.pool_key import PoolKey, PoolKeyRefused
from stator_node.engine.storage.stored_level import StoredLevel
from stator_node.engine.supervisor import record as supervisor_record
from stator_node.engine.supervisor import status
from stator_node.engine.supervisor.election import Election, Surroundings
from stator_node.engine.supervisor.membership import Membership
from stator_node.engine.supervisor.pool_problems import pool_problems
from stator_node.engine.system_partition import giving_birth
from stator_node.engine.system_partition.epochs import SupervisorLinks
from stator_node.engine.system_partition.leadership import Leadership, NotYet
from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Address
from stator_node.engine.transport.seeds import Seeds
from stator_node.engine.transport.server import FrameServer
from stator_node.engine.transport.tls_files import TlsFiles, TlsRefused, for_connecting
from stator_node.features.encryption.flags import keys_of
from stator_node.features.operator_api.pool_facts import pool_facts
from stator_node.interfaces import DiskStore, StorageDamaged, StorageFailed
from stator_node.migrations.supervisor_folder import Move
from stator_node.movable_clock import MovableClock
from stator_node.processes import cluster_file, damaged_files, process
from stator_node.processes.cluster_file import ClusterFile, ClusterFileRefused, Place
from stator_node.processes.control import cluster_control
from stator_node.processes.features import Features
from stator_node.processes.gateway import cluster_router
from stator_node.processes.node_processes import HOST, NodeProcesses, folder_of, folders_of
from stator_node.processes.quorum_recovery import sealed_nodes
from stator_node.processes.serving import gateway_beside, serve_locally
from stator_node.roles import reopening
from stator_node.roles.control import ClusterData, FormatLevel
from stator_node.roles.feature import Feature
from stator_node.roles.role import CannotStart, cannot_start
from stator_node.roles.settings import LocalSettings
from stator_node.telemetry.settings import TelemetrySettings

logger = logging.getLogger(__name__)

GATEWAY_ZONE = "zone-1"
NEWS_SECONDS_MAX = 10.0
LOOK_SECONDS = 1.0
# On one machine a lost process is back in a moment or its directory is gone: no need to wait long.
CONFIGURATION = Configuration(dead_node_seconds=60.0, settled_seconds=5.0)


def run(settings: LocalSettings) -> int:
    """Serve until told to stop. Returns the exit code."""
    return process.run(reopening.serve(settings, _serve), settings.telemetry.log_level)


async def _serve(settings: LocalSettings, lasting: reopening.Lasting) -> int:
    clock = AgreedClock(SystemClock())
    _check_not_of_one_process(settings.folder)
    features = Features(settings)
    keys = keys_of(settings).or_made_in(settings.folder)
    folder = process.open_folder(
        settings.folder / "control",
        keys,
        of_nodes=_node_folders(settings),
        pool_key=settings.pool_key,
    )
    make_private(settings.folder)
    with folder:
        await sealed_nodes.finish_moves(settings)
        try:
            encryption, settings = features.encryption.open_local(folder, settings)
            below = ControlStore(folder.database_path, forgetful=encryption.forgetful)
            store = encryption.over(below)
        except StorageDamaged as error:
            raise CannotStart(damaged_files.of_control_store(error, folder)) from error
        except (FolderRefused, StorageFailed) as error:
            raise CannotStart(str(error)) from error
        housekeeping = periodic.start(Housekeeper(below).run)
        try:
            return await _Zones(settings, features, folder, clock, lasting).run(store)
        except (TlsRefused, PoolKeyRefused, FolderRefused) as error:
            raise CannotStart(str(error)) from error
        except (Damaged, LogDamaged, StorageDamaged, ValueError) as error:
            raise CannotStart(damaged_files.of_control_store(error, folder)) from error
        finally:
            housekeeping.cancel()
            store.close()


def _check_not_of_one_process(folder: Path) -> None:
    """Refuse a directory of one process.

    An empty cluster beside its tables would look as if they were lost.

    A directory that has a cluster as well keeps opening. Raises CannotStart.
    """
    if not any(os.path.exists(folder / name) for name in ("FORMAT", "rocksdb")):
        return
    if not any(os.path.exists(each) for each in (folder / "control", folder_of(folder, 1))):
        raise CannotStart(
            f"{folder} holds the data of one process, which three zones cannot read; start without "
            "--zones 3, or choose another directory (--folder, or FOLDER= for make)"
        )
    logger.warning("%s also holds tables of one process: they are served without --zones 3", folder)


class ClusterFileWriter:
    """The port that `stator cluster` speaks to, and the file that says where it is."""

    def __init__(self, folder: DataFolder, hello: Hello, tls: TlsFiles | None) -> None:
        self._control = folder.path
        self.content = ClusterFile(hello.cluster_id, Place(hello.sender_id, HOST, 0), tls=tls)
        # A new cluster has no file. All that it would say can be learned again.
        with contextlib.suppress(ClusterFileRefused):
            self.content.nodes = cluster_file.read(self._control).nodes

    async def serve(self, server: FrameServer) -> None:
        """Listen, and say where. Raises CannotStart."""
        try:
            await server.start(HOST, 0)
            self.content.supervisor = replace(self.content.supervisor, port=server.port)
            cluster_file.write(self._control, self.content)
        except OSError as error:
            raise CannotStart(f"the supervisor has no port of its own: {error}") from error

    def update(self) -> None:
        """Store `content`, also while nobody leads: commands find the nodes by this file."""
        try:
            cluster_file.write(self._control, self.content)
        except OSError as error:
            logger.warning("%s could not be written: %s", cluster_file.FILE_NAME, error)


def _node_folders(settings: LocalSettings) -> list[Path]:
    return [*folders_of(settings.folder, settings.zones).values()]


def _cluster_id(settings: LocalSettings, control: DataFolder) -> str:
    """Return the id in the nodes' directories, because they outlive a lost control directory.

    Raises CannotStart.
    """
    folders = [*_node_folders(settings), *sealed_nodes.folders(settings)]
    with cannot_start(FolderRefused):
        found = {each.cluster_id for folder in folders if (each := node_identity.read(folder))}
    if len(found) > 1:
        named = ", ".join(sorted(found))
        raise CannotStart(f"{settings.folder} is put together of several clusters: {named}")
    return found.pop() if found else control.folder_id


async def give_up_displaced(
    membership: Membership, started: Mapping[str, tuple[str, Address]]
) -> None:
    """Keep giving up each node whose directory holds another now. `started` is by zone.

    No loss is remembered, because a directory may be put back before anything can be recorded.
    """

    def look() -> None:
        with contextlib.suppress(StorageFailed):
            for zone, (node_id, address) in started.items():
                membership.give_up_all_but(node_id, zone, address)

    await periodic.every(LOOK_SECONDS, look)


def node_flags(settings: LocalSettings, features: Features) -> tuple[str, ...]:
    """Return the flags to pass on to the storage processes. Raises CannotStart."""
    memory = allowance(settings.memory, processes=settings.zones + 1)
    flags = ["--ttl-round-seconds", str(settings.ttl_round_seconds), "--memory", str(memory)]
    if settings.disk_reserve is not None:
        flags += ["--disk-reserve", str(settings.disk_reserve)]
    flags += ["--link-compression", "on" if settings.link_compression else "off"]
    flags += telemetry_flags(settings.telemetry)
    flags += [flag for feature in features.all for flag in feature.node_flags(settings)]
    return (*flags, "--test-clock") if settings.test_clock else tuple(flags)


def telemetry_flags(telemetry: TelemetrySettings) -> list[str]:
    """Return the flags that give a storage process these settings. It inherits the environment."""
    flags = [f"--otlp-endpoint={telemetry.endpoint}"] if telemetry.endpoint else []
    flags.append(f"--log-level={telemetry.log_level}")
    flags.append(f"--slow-request-seconds={telemetry.slow_request_seconds}")
    return [*flags, f"--trace-sample-ratio={telemetry.trace_sample_ratio}"]


class _Zones:
    """Starts the storage processes, leads them and serves clients, and ends them."""

    def __init__(
        self,
        settings: LocalSettings,
        features: Features,
        folder: DataFolder,
        clock: AgreedClock,
        lasting: reopening.Lasting,
    ) -> None:
        self._settings = settings
        self._features = features
        self._folder = folder
        self._clock = clock
        self._table_clock = MovableClock(clock, maintenance.skip) if settings.test_clock else clock
        cluster_id, tls = _cluster_id(settings, folder), settings.tls
        hello = Hello(cluster_id, f"gateway-{os.getpid()}", "gateway", GATEWAY_ZONE)
        links = SupervisorLinks(hello, clock, random.Random().random, tls=for_connecting(tls))
        links.compression = LinkCompression() if settings.link_compression else None
        self._view = ClusterView(links, clock, GATEWAY_ZONE)
        self._record = ClusterFileWriter(folder, hello, tls)
        options = node_flags(settings, features)
        self._processes = NodeProcesses(
            folders_of(settings.folder, settings.zones),
            cluster_id,
            self._record.content.nodes,
            self._joined,
            tls=tls,
            options=options,
        )
        self._sealed = sealed_nodes.SealedNodes(
            settings, features, self._view, self._record.content, self._record.update, options
        )
        self._processes.on_note = self._view.notes.take
        self._lasting = lasting
        self._stopped = asyncio.Event()  # by a signal, or for other directories
        self._started: dict[str, tuple[str, Address]] = {}  # by zone: a node's id and address
        self._is_linking = False

    async def run(self, store: DiskStore) -> int:
        """Run until told to stop or to open again, and return the exit code."""
        process.stop_on_signals(self._lasting.stopped)
        view, code = self._view, 0
        background = [self._clock.follow(view, view.problems), periodic.start(self._stop_when_due)]
        background += [periodic.start(self._supervise, feature) for feature in self._features.all]
        try:
            pool_key = PoolKey(self._settings.pool_key)
            await process.unless(self._stopped, self._start_nodes())
            if leadership := await process.unless(self._stopped, self._lead(store, pool_key)):
                code = await self._serve_clients(leadership)
        finally:
            for task in background:
                task.cancel()
            await asyncio.gather(self._processes.stop(), self._sealed.stop())
            view.links.close()
        store.flush()
        if self._stopped.is_set() and self._lasting.next is None:
            self._lasting.next = self._settings  # After a signal, no opening follows.
        return code

    async def _supervise(self, feature: Feature) -> None:
        await process.unless(self._stopped, feature.supervise(self._view, self._settings))

    async def _stop_when_due(self) -> None:
        await process.first_of(self._lasting.stopped.wait(), self._sealed.run_until_a_move())
        self._stopped.set()

    async def _start_nodes(self) -> None:
        """Link them only once all have started: one may be of an earlier incarnation."""
        await self._processes.start()
        links = self._view.links
        seeds = [(address.host, address.port) for _, address in self._started.values()]
        greeting = Seeds(
            seeds, links.hello, self._view.met, links.is_up, lambda: links.tls, takes_latest=True
        )
        await greeting.look()
        self._is_linking = True
        for zone, (node_id, address) in self._started.items():
            self._view.join(node_id, zone, address)

    def _joined(self, node_id: str, zone: str, address: Address) -> None:
        self._started[zone] = node_id, address
        if self._is_linking:
            self._view.join(node_id, zone, address)
        self._record.content.nodes[zone] = Place(node_id, address.host, address.port)
        self._record.update()

    async def _lead(self, store: DiskStore, pool_key: PoolKey) -> Leadership:
        """Take the lead and wait for the nodes' reports, without which no table is known."""
        view, clock = self._view, self._clock
        calls = PartitionCalls(view, clock, view.links.chance)
        move = Move(store, calls, pool_key, lambda: 0)

        async def prepare() -> None:
            await move.finish()
            if not view.links.hello.incarnation.name:
                await self._give_birth(store)

        context = Surroundings(
            is_alone=True,
            prepare=prepare,
            has_started=lambda node_id: node_id in dict(self._started.values()),
        )
        election = Election(store, calls, pool_key, context)
        leadership, begun = await election.lead(), clock.monotonic()
        await view.first_reports(lambda: clock.monotonic() - begun < NEWS_SECONDS_MAX)
        await clock.until_known()
        return leadership

    async def _give_birth(self, store: DiskStore) -> None:
        """Give the birth once all three nodes are known to be empty. Raises NotYet, CannotStart."""
        self._sealed.check_birth()
        try:
            birth = giving_birth.new_birth(self._view, unanswered=0)
            if supervisor_record.read(store) is not None:
                raise CannotStart(
                    f"{self._folder.path} is a copy of a control store that the storage nodes do"
                    " not hold. Put their directories back, or delete it to begin with no tables"
                )
            await giving_birth.give(self._view, birth)
        except giving_birth.BirthRefused as why:
            raise NotYet(str(why)) from None

    async def _serve_clients(self, leadership: Leadership) -> int:
        """Run the control and gateway roles until the stop. Returns the exit code."""
        settings, features, view = self._settings, self._features, self._view
        clock, ended = self._table_clock, asyncio.Event()
        control = cluster_control(
            settings,
            features,
            leadership,
            view,
            CONFIGURATION.splitting_at(settings.split_operations),
            clock,
        )
        role, partition_calls = control.role, control.data.partition_calls
        self._processes.may_replace = partial(is_dispensable, control.data)
        role.run(partial(give_up_displaced, control.data.supervisor.membership, self._started))
        role.run(partial(self._end_with, leadership, ended))
        role.at_start(partial(self._record.serve, control.server))
        for moment in (role.at_start, role.at_stop):
            moment(partial(_copy_level, role.format_level, self._folder))
        if isinstance(clock, MovableClock):
            role.run(ClusterClock(clock, view).run)
        router = partial(cluster_router, features, partition_calls, role.catalog, clock)
        waiting = partial(waiting_for_store, grace=lambda: view.links.grace_seconds)
        asked = waiting(control.operations), waiting(control.internal)
        role.link_compression = view.links.compression
        gateway = gateway_beside(settings, role, *asked, self._clock)
        gateway.ready.append(self._sealed.until_succeeded)
        try:
            self._settings = await serve_locally(
                settings, features, role, gateway, router, ended, self._lasting, view=view
            )
            is_replaced = leadership.ended.is_set()
        finally:
            await leadership.stop()
        if is_replaced and not self._stopped.is_set():
            logger.critical("this process no longer leads its storage nodes, and ends")
            return 1
        return 0

    async def _end_with(self, leadership: Leadership, ended: asyncio.Event) -> None:
        await process.first_of(leadership.ended.wait(), self._stopped.wait())
        ended.set()


async def _copy_level(level: FormatLevel, control: DataFolder) -> None:
    """Mark the control directory with the cluster's format level.

    A version without that level then ends at once, and does not restart refusing nodes for ever.
    """
    try:
        await StoredLevel(control.level, control.mark_level).raise_to(level.number)
    except (OSError, FolderRefused, StorageFailed) as error:
        logger.warning("the control directory is not marked with the format level: %s", error)


def is_dispensable(data: ClusterData, node_id: str) -> bool:
    """Return whether every partition has a leader and a majority of good copies without this node.

    The node must have been silent for a while, so that another which ended with it is missed too.
    """
    view, membership, clock = data.view, data.supervisor.membership, data.view.links.clock
    states, deleted = membership.states(), data.supervisor.deleted_partitions()
    lines = status.partitions_of(view, clock.now()) + status.system_of(view, clock.now())
    facts = pool_facts(
        view.links.hello.cluster_id,
        status.nodes_of(view, states, clock.monotonic()),
        [line for line in lines if line["partition_id"] not in deleted],
        data.supervisor.served_names(),
        [],
        pool_problems(view, membership.replaced),
    )
    return (
        states.get(node_id) is NodeState.DEAD
        and not facts["partitions"]["leaderless"]
        and not any(each["needed"] for each in facts["nodes"] if each["node_id"] == node_id)
    )
