"""`stator supervisor`: the control role of a cluster, whenever this process leads.

It finds the storage pods by name and stands by until it is elected (`supervisor/election.py`). Only
then it listens, and prints `Stator supervisor is ready on HOST:PORT`. If another takes its place,
or it resigns (`supervisor/fitness.py`), it stands by again. While none leads, items are read and
written all the same. It creates no pool, and waits for one to be born (docs/design/birth.md).
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from stator_core.engine.placement.types import Configuration
from stator_core.exposition import Family, one
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.log_format import LogDamaged
from stator_node import machine, periodic
from stator_node.engine.cluster_client.agreed_clock import AgreedClock
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.storage.control_store import ControlStore
from stator_node.engine.storage.folder import DataFolder, FolderRefused
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.pool_key import PoolKey, PoolKeyRefused
from stator_node.engine.supervisor.disk_watch import DiskWatch, FileProbe
from stator_node.engine.supervisor.election import Election, Surroundings
from stator_node.engine.supervisor.fitness import Fitness
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.system_partition.epochs import SupervisorLinks
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.incarnation import Incarnation
from stator_node.engine.transport.link_cuts import LinkCuts
from stator_node.engine.transport.seeds import SUPERSEDED, Seeds
from stator_node.engine.transport.server import FrameServer
from stator_node.engine.transport.tls_files import TlsRefused, for_connecting
from stator_node.engine.transport.tls_renewal import renewing
from stator_node.features.encryption.flags import keys_of
from stator_node.features.log_level.rounds import follow_rounds
from stator_node.features.operator_api.birth import OperatorBirth
from stator_node.health import Health
from stator_node.interfaces import DiskStore, StorageDamaged, StorageFailed
from stator_node.memory import MemoryItemStore
from stator_node.migrations.supervisor_folder import Move
from stator_node.printing import announce, host_and_port
from stator_node.processes import cluster_file, damaged_files, process
from stator_node.processes.cluster_file import ClusterFile, Place
from stator_node.processes.control import cluster_control
from stator_node.processes.features import Features
from stator_node.roles.role import CannotStart, Role
from stator_node.roles.settings import SupervisorSettings

logger = logging.getLogger(__name__)


def run(settings: SupervisorSettings) -> int:
    """Run until told to stop. Returns the exit code."""
    return process.run(_serve(settings), settings.telemetry.log_level)


def placement_of(settings: SupervisorSettings) -> Configuration:
    """Return the planner's configuration for these settings."""
    usual = machine.part(Configuration)().splitting_at(settings.split_operations)
    moves = settings.moves_per_pod
    return usual if moves is None else replace(usual, moves_per_node_max=moves)


async def _serve(settings: SupervisorSettings) -> int:
    features = Features(settings)
    health, health_door = await process.open_health(
        settings.host, settings.health_port, settings.telemetry
    )
    # As in a directory of `stator local --zones 3`, so that `stator cluster` finds its way.
    folder = process.open_folder(settings.folder / "control", keys_of(settings))
    try:
        encryption = features.encryption.open(folder, settings)
        below = machine.part(ControlStore)(folder.database_path, forgetful=encryption.forgetful)
        with contextlib.closing(encryption.over(below)) as store:
            supervising = _Supervising(settings, features, folder, store, health)
            below.failures.on_damage = supervising.met_damage
            housekeeping = periodic.start(machine.part(Housekeeper)(below).run)
            try:
                await supervising.run()
            finally:
                housekeeping.cancel()
            store.flush()
            return 0
    except (Damaged, LogDamaged, StorageFailed, ValueError) as error:
        raise CannotStart(damaged_files.of_control_store(error, folder)) from error
    except (FolderRefused, TlsRefused, PoolKeyRefused) as error:
        raise CannotStart(str(error)) from error
    finally:
        folder.close()
        await health_door.stop()


class _Supervising:
    """Stands by and leads in turn, until the process is told to stop."""

    def __init__(
        self,
        settings: SupervisorSettings,
        features: Features,
        folder: DataFolder,
        store: DiskStore,
        health: Health,
    ) -> None:
        """Prepare to supervise. Raises PoolKeyRefused."""
        self._settings = settings
        self._features = features
        self._folder = folder
        self._store = store
        self._health = health
        self._pool_key = PoolKey(settings.pool_key)
        self._stopped = asyncio.Event()
        self._incarnation = Incarnation()
        self._clock = AgreedClock(machine.clock())
        self._loop = asyncio.get_running_loop()
        self._damage: StorageDamaged | None = None
        self._role: Role | None = None
        self._stands_by = self._has_led = False
        name, problems = f"supervisor on {machine.host_name()}", health.problems
        disk = DiskWatch(
            store, machine.part(FileProbe)(folder.database_path.parent), problems, f"the {name}"
        )
        self._fitness = Fitness(disk, problems, machine.clock(), name)

    def met_damage(self, damage: StorageDamaged) -> None:
        """End, so that another leads from a sound copy. Any thread may call it."""
        self._damage = damage
        with contextlib.suppress(RuntimeError):  # The process is ending, and its loop is closed.
            self._loop.call_soon_threadsafe(self._stopped.set)

    async def run(self) -> None:
        """Stand by and lead until stopped. Raises StorageDamaged once any read has met damage."""
        process.stop_on_signals(self._stopped)
        # An election may take long, and is no reason to start the process again.
        self._health.catches_up(process.nothing_to_hand_over, self._families)
        watching = periodic.start(self._fitness.disk.run)
        try:
            while not self._stopped.is_set():
                await self._stand_by_and_lead()
        finally:
            watching.cancel()
        if self._damage is not None:
            raise self._damage

    async def _stand_by_and_lead(self) -> None:
        """Stand by and lead once. A new name and new links let nothing of an old epoch out."""
        settings, clock, chance = self._settings, self._clock, machine.chance()
        of_folder, is_first = f"-{self._folder.folder_id[:8]}", not self._has_led
        name = f"{process.process_name('supervisor')}-{machine.new_uuid().hex[:4]}{of_folder}"
        hello = Hello(settings.cluster_id, name, "gateway", "", incarnation=self._incarnation)
        links = SupervisorLinks(hello, clock, chance.random, tls=for_connecting(settings.tls))
        links.too_large.problems = self._health.problems
        view = ClusterView(links, clock, "", self._health.problems)
        follow_rounds(view)
        pods = Seeds(
            settings.seeds, hello, view.met, links.is_direct, lambda: links.tls, takes_latest=True
        )
        calls = PartitionCalls(view, clock, chance.random)
        move = Move(self._store, calls, self._pool_key, lambda: pods.unanswered)
        birth = OperatorBirth(settings, view, lambda: pods.unanswered)

        async def prepare() -> None:
            await move.finish()
            await birth.listen_while_unborn()

        around = Surroundings(
            is_dead=lambda leader: is_first and leader.endswith(of_folder),  # We hold its lock.
            prepare=prepare,
            on_standby=self._on_standby,
            fitness=self._fitness,
        )
        self._load_code(view)
        election = Election(self._store, calls, self._pool_key, around)
        looking, renewals = periodic.start(pods.run), renewing(settings.tls, links)
        watching = periodic.start(LinkCuts(links, view.problems).run)
        following = clock.follow(view, view.problems)
        beside = [periodic.start(each.supervise, view, settings) for each in self._features.all]
        yielding = asyncio.create_task(self._stop_when(pods.superseded))
        try:
            leadership = await process.unless(self._stopped, election.lead())
            for task in renewals:
                task.cancel()  # The role renews them, with those of its port.
            if leadership is not None:
                await self._lead(leadership, view)
        finally:
            for task in (looking, watching, following, yielding, *beside):
                task.cancel()
            await birth.stop()
            links.close()
        if pods.superseded.is_set():
            raise CannotStart(SUPERSEDED)

    async def _stop_when(self, event: asyncio.Event) -> None:
        await event.wait()
        self._stopped.set()

    def _load_code(self, view: ClusterView) -> None:
        """Make a role that never starts. Its imports would else stall a new leader for seconds."""
        parts = Features(), Leadership(MemoryItemStore()), view, Configuration(), machine.clock()
        cluster_control(self._settings, *parts)

    async def _lead(self, leadership: Leadership, view: ClusterView) -> None:
        settings, self._stands_by, self._has_led = self._settings, False, True
        # The node that granted the lease knows the time, so this takes one round trip at most.
        await process.unless(self._stopped, self._clock.until_known())
        if self._stopped.is_set():
            await leadership.stop()
            return
        parts = settings, self._features, leadership, view, placement_of(settings), self._clock
        try:
            control = cluster_control(*parts)
        except StoreAway as error:  # A new pool writes its first records here.
            logger.warning("this supervisor stands for election again: %s", error)
            await leadership.stop()
            return
        role, server = control.role, control.server
        role.at_start(partial(_listen, settings, server))
        try:
            await role.start()
            self._role = role
            self._health.has_caught_up()
            announce(f"Stator supervisor is ready on {host_and_port(settings.host, server.port)}")
            await process.unless(self._stopped, leadership.ended.wait())
            if self._stopped.is_set():
                self._health.ends()
        finally:
            self._role = None
            await role.stop()
            await leadership.stop()

    def _on_standby(self, is_able: bool) -> None:
        (self._health.has_caught_up if is_able else self._health.falls_behind)()
        if is_able and not self._stands_by:
            announce("Stator supervisor stands by")
        self._stands_by = is_able

    def _families(self) -> Iterator[Family]:
        said = "1 while this supervisor leads, 0 while it stands by"
        yield Family("stator_supervisor_leads", "gauge", said, one(int(self._role is not None)))
        yield from () if self._role is None else self._role.families()


async def _listen(settings: SupervisorSettings, server: FrameServer) -> None:
    """Listen, and write the address into the cluster's file. Raises CannotStart."""
    try:
        await server.start(settings.host, settings.port)
    except OSError as error:
        where = host_and_port(settings.host, settings.port)
        raise CannotStart(f"cannot listen on {where}: {error}") from error
    # Tell `stator cluster`, which is run beside the supervisor on its directory, where it listens.
    place = Place(server.hello.sender_id, settings.host, server.port)
    content = ClusterFile(settings.cluster_id, place, {}, settings.tls)
    try:
        cluster_file.write(settings.folder / "control", content)
    except OSError as error:
        logger.warning("%s could not be written: %s", cluster_file.FILE_NAME, error)
