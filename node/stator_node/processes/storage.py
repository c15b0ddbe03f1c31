"""`stator node`: the storage role, over one volume.

It takes the directory if that is this node's, and serves until it is told to stop. A pod that is
fenced ends. When it is started again it waits with its directory closed, so that others can look at
it, until the fence is down. With `--seeds` it finds its peers by name, also while there is no
supervisor. Prints one line when it serves: `Stator node ID is ready on HOST:PORT`.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from stator_core.engine.hanging_disk import LATE_SECONDS
from stator_core.engine.housekeeping import seconds_until_slot
from stator_core.json_types import Members
from stator_core.problems import Cause, Problem
from stator_core.raft.settings import Settings
from stator_node import machine, maintenance, periodic
from stator_node.engine.cluster_client import metrics
from stator_node.engine.cluster_client.agreed_clock import AgreedClock
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import RESOURCES
from stator_node.engine.disk_reads.waiting import ThreadedReads
from stator_node.engine.object_store.bucket import Store
from stator_node.engine.object_store.settings import STORE
from stator_node.engine.object_store.store import open_store
from stator_node.engine.storage import node_identity
from stator_node.engine.storage.folder import FolderRefused
from stator_node.engine.storage.housekeeping import metrics as store_metrics
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.memory_budget import MemoryBudget, node_budget
from stator_node.engine.storage.node_identity import NodeIdentity
from stator_node.engine.storage.queued_store import QueuedStore
from stator_node.engine.storage.rocks_misses import RocksMisses
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.space_watch import SpaceWatch
from stator_node.engine.storage.staged_files.folder_staging import FolderStaging
from stator_node.engine.storage.stored_level import StoredLevel
from stator_node.engine.storage.volume import Volume
from stator_node.engine.storage.worker.overwritten import WatchedItemStore
from stator_node.engine.storage.worker.worker_walks import WorkerWalker
from stator_node.engine.storage_node.catching_up import until_caught_up
from stator_node.engine.storage_node.fence import Fence
from stator_node.engine.storage_node.metrics import storage_families
from stator_node.engine.storage_node.node import Node
from stator_node.engine.storage_node.resource_use import ResourceUse
from stator_node.engine.storage_node.time_keeping import keep_time
from stator_node.engine.storage_node.volume_watch import VolumeWatch
from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Address
from stator_node.engine.transport.seeds import Seeds
from stator_node.engine.transport.tls_files import TlsRefused, for_connecting
from stator_node.features.encryption.flags import keys_of
from stator_node.features.encryption.opening import Encryption
from stator_node.health import Health
from stator_node.interfaces import Clock, ItemStore, StorageFailed
from stator_node.migrations import excluded_nodes, incarnations
from stator_node.movable_clock import MovableClock
from stator_node.pending import Tasks
from stator_node.printing import announce, host_and_port
from stator_node.processes import damaged_files, process
from stator_node.processes.features import Features
from stator_node.processes.tracing import Tracing
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import NodeSettings, RegionSettings
from stator_node.roles.storage import StorageRole
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

logger = logging.getLogger(__name__)

MOVER_SCRATCH = "snapshot-worker"
MOVER_IDLE_SECONDS = 30.0  # It makes the files of restores too, which come many seconds apart.
MOVER_READ_AHEAD_BYTES = 512 << 10
LEFTOVER_SECONDS = 0.5
PROBE_SECONDS = 5.0  # An idle node syncs this often, to find a hanging disk before a client does.
LAST_SYNC_SECONDS = 15.0
# Peers and gateways find a storage pod also while it is not ready, so this takes no service away.
UNREADY_WITH = frozenset(
    (
        Cause.CLOCK_WRONG,
        Cause.DISK_HANGING,
        Cause.VOLUME_REWOUND,
        Cause.VOLUME_SEALED,
        Cause.VOLUME_SUPERSEDED,
    )
)


def run(settings: NodeSettings) -> int:
    """Serve until told to stop. Returns the exit code."""
    damages: list[Problem] = []
    code = process.run(_serve(settings, damages.append), settings.telemetry.log_level)
    for problem in damages:
        # In a new loop, so that no part of a node that has half started runs meanwhile.
        logging.disable(logging.ERROR)  # The line that names the file stays the last.
        with contextlib.suppress(TlsRefused):
            asyncio.run(damaged_files.tell_peers(settings, problem))
    return code


def storage_role(
    features: Features,
    node: Node,
    objects: Store | None = None,
    regions: RegionSettings | None = None,
    folder: Path | None = None,
) -> StorageRole:
    """Add all features to a node that has not started yet."""
    role = StorageRole(node, objects, regions, folder)
    role.compress_links(node.links.compression)
    for feature in features.all:
        feature.storage(role)
    return role


async def _serve(settings: NodeSettings, on_damage: Callable[[Problem], None]) -> int:
    health, health_server = await process.open_health(
        settings.host, settings.health_port, settings.telemetry
    )
    stopped, fence = asyncio.Event(), Fence(settings.fence_file)
    process.stop_on_signals(stopped)
    if settings.with_parent:
        process.stop_at_end_of_input(stopped)
    try:
        if fence.is_up():
            health.fences()
            logger.warning("this pod is fenced: it serves nothing until the fence is down")
            await process.first_of(fence.until(is_up=False), stopped.wait())
        return 0 if stopped.is_set() else await _serve_folder(settings, health, stopped, fence)
    except Exception as error:
        if (damage := damaged_files.damage_in(error)) is None:
            raise
        # What a pod has promised is lost with the file, so it must not go on under its name.
        problem = damaged_files.explained(damage, settings.folder, damaged_files.OF_ENDED_NODE)
        if settings.with_parent:
            announce(damaged_files.PREFIX + problem.detail)
        on_damage(problem)
        raise CannotStart(damaged_files.PREFIX + problem.detail) from error
    finally:
        await health_server.stop()


async def _serve_folder(
    settings: NodeSettings, health: Health, stopped: asyncio.Event, fence: Fence
) -> int:
    """Serve what is in the directory until there is a reason not to. Returns the exit code."""
    folder = process.open_folder(settings.folder, keys_of(settings), cluster_id=settings.cluster_id)
    try:
        identity = NodeIdentity(settings.cluster_id, settings.zone, folder.folder_id)
        node_identity.take(folder.path, identity)
        await _check_with_peers(settings, identity)
        budget = node_budget(settings.memory, settings.memory_request)
        features = Features(settings)
        encryption = features.encryption.open(folder, settings)
        path, forgetful, is_whole = folder.database_path, encryption.forgetful, encryption.is_whole
        rocks = machine.part(RocksItemStore)(
            path, buffered_log=True, forgetful=forgetful, encrypted=is_whole, budget=budget
        )
        queued = QueuedStore(rocks)
        unwatched = encryption.over(queued)
        store = WatchedItemStore(unwatched)
        incarnations.migrate(store, settings.cluster_id)
        excluded_nodes.migrate(store)
    except (FolderRefused, StorageFailed, TlsRefused) as error:
        folder.close()
        raise CannotStart(str(error)) from error
    misses = encryption.misses_over(machine.part(RocksMisses)(rocks))
    disk_reads = ThreadedReads(asyncio.get_running_loop(), misses)
    disk_reads.serve(store)
    disk_reads.serve(unwatched)  # The encryption of plain data has only this one.
    workers = _Workers(store, queued, budget, encryption)
    try:
        objects, agreed = open_store(settings.store), AgreedClock(machine.clock(), folder.folder_id)
        clock: Clock = MovableClock(agreed, maintenance.skip) if settings.test_clock else agreed
        node = machine.part(Node)(
            store,
            Hello(settings.cluster_id, folder.folder_id, "node", settings.zone),
            clock,
            machine.part(Settings)(),
            machine.chance(),
            folder.path,
            settings.tls,
            ttl_round_seconds=settings.ttl_round_seconds,
            enforce_capacity=settings.enforce_capacity,
            walker=workers.walker,
            level=StoredLevel(folder.level, folder.mark_level),
        )
        workers.serve(node)
        node.host.sync.times.throttled = lambda: rocks.throttle.refusals
        _limit_traffic(node, settings)
        keep_time(node, agreed)
        VolumeWatch(node)
        _add_to_reports(node, settings, folder.path)
        housekeeper = _keep_house(node, rocks, agreed, settings)
        role = storage_role(features, node, objects, settings.regions, folder.path)
        role.add_metrics(disk_reads.families)
        role.add_metrics(partial(store_metrics.families, housekeeper))
        node.run(_sync_leftovers, queued, node)
        node.run(_probe_idle_disk, node)
        await _serve_until(settings, role, health, stopped, fence)
        return _exit_code(node, folder.path, identity)
    except (FolderRefused, TlsRefused) as error:
        raise CannotStart(str(error)) from error
    except StorageFailed as error:
        raise CannotStart(f"the disk refuses: {error}") from error
    except OSError as error:
        where = host_and_port(settings.host, settings.port)
        raise CannotStart(f"cannot listen on {where}: {error}") from error
    finally:
        workers.close()
        disk_reads.close()
        store.close()
        folder.close()


def _add_to_reports(node: Node, settings: NodeSettings, folder: Path) -> None:
    node.requests.reported[RESOURCES] = machine.part(ResourceUse)(folder, node.host.clock).report
    if settings.store is not None:
        fingerprint = settings.store.fingerprint
        node.requests.reported[STORE] = lambda: fingerprint


def _limit_traffic(node: Node, settings: NodeSettings) -> None:
    node.host.snapshot_resources.limit.bytes_per_second = settings.move_bytes_per_second
    if settings.link_compression:
        node.links.compression = node.server.compression = LinkCompression()


def _exit_code(node: Node, folder: Path, identity: NodeIdentity) -> int:
    """Return the exit code, or raise what the last line must name: damage, or an exclusion."""
    if damage := damaged_files.damage_in(node.failure):
        raise damage
    if node.is_excluded:
        node_identity.exclude(folder, identity)
    return 1 if node.failed else 0


class _Workers:
    """The worker processes. Snapshots have their own, as a count or a scrub takes minutes."""

    def __init__(
        self, store: ItemStore, below: QueuedStore, budget: MemoryBudget, encryption: Encryption
    ) -> None:
        parts = store, below.database, budget, encryption.for_worker
        self.walker, self._mover = (
            machine.part(WorkerWalker)(*parts),
            machine.part(WorkerWalker)(*parts, MOVER_SCRATCH),
        )
        self._mover.read_ahead_bytes = MOVER_READ_AHEAD_BYTES
        self._staging = machine.part(FolderStaging)(store, below, encryption.for_staging())
        self.walker.staging = self._mover.staging = self._staging
        self._mover.idle_seconds = MOVER_IDLE_SECONDS

    def serve(self, node: Node) -> None:
        node.host.snapshot_resources.walker = self._mover
        self.walker.written = self._mover.written = partial(_synced, node)

    def close(self) -> None:
        self.walker.close()
        self._mover.close()
        self._staging.close()


def _damage_watch(node: Node, folder: Path) -> damaged_files.DamageWatch:
    advice = damaged_files.OF_RUNNING_NODE
    return damaged_files.DamageWatch(node.host.problems, folder, advice, lambda: node.host.is_whole)


async def _check_with_peers(settings: NodeSettings, identity: NodeIdentity) -> None:
    """See that this identity is neither excluded nor in use. Raises FolderRefused, TlsRefused.

    A copy of a volume would answer for what only the other one has promised.
    """
    twins: list[Address] = []

    def met(found: Hello, address: Address) -> None:
        if found.sender_id == identity.node_id:
            twins.append(address)
        asking.excluded.add(found.excluded)  # No two pools have a node's id in common.

    asking = Hello(settings.cluster_id, process.process_name("starting"), "gateway", settings.zone)
    tls = for_connecting(settings.tls)
    await Seeds(settings.seeds, asking, met, lambda _: False, lambda: tls).look()
    if identity.node_id in asking.excluded:
        node_identity.exclude(settings.folder, identity)
    if twins:
        raise FolderRefused(
            f"node {identity.node_id} answers at {host_and_port(twins[0].host, twins[0].port)}"
            " already: this volume is a copy of its, or its pod has not ended; wait for its end,"
            " or give this pod an empty volume"
        )


async def _serve_until(
    settings: NodeSettings, role: StorageRole, health: Health, stopped: asyncio.Event, fence: Fence
) -> None:
    """Serve until the process is stopped or fenced, or the disk refuses."""
    node, tracing = role.node, Tracing(settings.telemetry)
    tracing.serve(node)
    SLOW_REQUESTS.configure(settings.telemetry.slow_request_seconds)
    node.server.on_slow = node.requests.log_slow
    await node.server.start(settings.host, settings.port)
    node.host.start()
    if settings.with_parent:  # Its peers read the same clock.
        node.deletion_clock.distrust_leaps(node.host.store, node.host.stamps.last)
        node.run(node.deletion_clock.run)
    await role.start()
    links = node.links
    # Under a name of its own: at one of the addresses it meets itself.
    looking = replace(links.hello, sender_id=process.process_name("looking"), role="gateway")
    peers = Seeds(
        settings.seeds,
        looking,
        node.members.met,
        links.is_direct,
        lambda: links.tls,
        problems=node.host.problems,
    )
    peers.on_succeeded = role.on_succeeded
    node.run(peers.run)
    machine.part(process.settle)()
    role.add_metrics(lambda: storage_families(node.requests.summary()))
    health.problems, health.unready_with = node.host.problems, UNREADY_WITH
    health.volume = partial(_volume_facts, links.hello, role)
    health.catches_up(node.hand_over, role.families)
    told = health.metrics.figures or tuple
    node.requests.register({OperationCode.FIGURES: partial(metrics.answer, Tasks(), told)})
    node.run(_become_ready, node, health)
    announce(
        f"Stator node {links.hello.sender_id} is ready "
        f"on {host_and_port(settings.host, node.server.port)}"
    )
    await process.first_of(node.ended.wait(), stopped.wait(), fence.until(is_up=True))
    health.ends()
    await node.stop()
    if not node.ended.is_set() and not await _has_working_disk(node):
        # Closing the database would wait for the disk for ever. What was answered is durable.
        logger.critical("this pod ends without closing its database: its disk hangs")
        machine.part(os._exit)(1)
    await tracing.close()
    await role.stop()


def _keep_house(
    node: Node, database: RocksItemStore, clock: Clock, settings: NodeSettings
) -> Housekeeper:
    """Watch the database for damage, garbage and a full disk."""
    folder = database.path.parent
    damage = _damage_watch(node, folder)
    database.failures.on_damage = node.host.on_damage = damage.met
    database.pace.seconds_until_slot = lambda written: seconds_until_slot(
        clock.now(), settings.zone, [each.zone for each in node.view.nodes.values()], written
    )
    housekeeper = machine.part(Housekeeper)(database, damage.files)
    node.run(housekeeper.run)
    _watch_space(node, Volume(folder, settings.disk_reserve), housekeeper)
    return housekeeper


def _watch_space(node: Node, volume: Volume, housekeeper: Housekeeper) -> None:
    spaces = node.spaces
    watch = SpaceWatch(
        volume, housekeeper, node.host.problems, spaces.measured, spaces.shorten_logs
    )
    node.reserve_bytes = node.requests.reported["reserve_bytes"] = lambda: watch.reserve_bytes
    node.run(watch.run)


async def _sync_leftovers(store: QueuedStore, node: Node) -> None:
    """Sync what was applied last, so that after a restart it is served without any leader."""
    sync = node.host.sync
    begun = sync.times.begun

    def look() -> None:
        nonlocal begun
        if sync.times.begun == begun and store.has_unsynced:  # Else more may follow.
            sync.append((), lambda: None)
        begun = sync.times.begun

    await periodic.every(LEFTOVER_SECONDS, look)


async def _probe_idle_disk(node: Node) -> None:
    sync = node.host.sync
    while True:
        begun = sync.times.begun
        await asyncio.sleep(PROBE_SECONDS)
        if sync.times.begun == begun and not sync.times.is_syncing:
            sync.probe(lambda: None)


async def _synced(node: Node) -> None:
    """Return when all that is written so far is durable."""
    synced = asyncio.Event()
    node.host.sync.append((), synced.set)
    await synced.wait()


async def _has_working_disk(node: Node) -> bool:
    """Return whether one more sync ends, well or not. A disk known to hang gets little time."""
    synced = asyncio.Event()
    node.host.sync.append((), synced.set)
    seconds = LATE_SECONDS if Cause.DISK_HANGING in node.host.problems else LAST_SYNC_SECONDS
    await process.first_of(synced.wait(), node.ended.wait(), asyncio.sleep(seconds))
    return synced.is_set() or node.failed


def _volume_facts(hello: Hello, role: StorageRole) -> Members:
    seal, is_accepted = role.volume_seal()
    return {
        "cluster_id": hello.cluster_id,
        "pod": machine.host_name(),
        "incarnation": hello.incarnation.name,
        "is_provisional": hello.incarnation.is_provisional,
        "seal": seal,
        "is_accepted": is_accepted,
    }


async def _become_ready(node: Node, health: Health) -> None:
    """Have the pod count as ready once it has what its peers have."""
    await until_caught_up(node.host, node.view)
    health.has_caught_up()
