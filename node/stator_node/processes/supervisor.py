"""`stator supervisor`: the control role of a cluster.

It finds the storage pods by name, and rebuilds its record from them where it has none. Prints one
line when it listens: `Stator supervisor is ready on HOST:PORT`. Invariant: what it must remember is
in its folder before anybody hears of it. While it is away, items are read and written all the same.
"""

from __future__ import annotations

import asyncio
import logging
import random
from functools import partial

from stator_core.engine.placement.types import Configuration
from stator_core.model.formats.item_format import Damaged
from stator_core.model.formats.log_format import LogDamaged
from stator_node.clock import SystemClock
from stator_node.engine.cluster.view import ClusterView
from stator_node.engine.storage.control_store import ControlStore
from stator_node.engine.storage.folder import DataFolder, FolderRefused
from stator_node.engine.supervisor.record_recovery import RecordRecovery
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.seeds import Seeds
from stator_node.engine.transport.server import FrameServer
from stator_node.engine.transport.tls_files import TlsRefused, for_connecting
from stator_node.engine.transport.tls_renewal import renewing
from stator_node.health import Health
from stator_node.interfaces import DiskStore, StorageFailed
from stator_node.printing import announce, host_and_port
from stator_node.processes import cluster_file, process
from stator_node.processes.cluster_file import ClusterFile, Place
from stator_node.processes.control import cluster_control
from stator_node.processes.features import Features
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import SupervisorSettings

logger = logging.getLogger(__name__)


def run(settings: SupervisorSettings) -> int:
    """Run until told to stop. Returns the exit code."""
    return process.run(_serve(settings))


async def _serve(settings: SupervisorSettings) -> int:
    features = Features(settings)
    health, health_door = await process.open_health(settings.health_port, settings.telemetry)
    try:
        # As in a folder of `stator local --zones 3`, so that `stator cluster` finds its way.
        control = settings.folder / "control"
        folder = DataFolder(control, create=True, now=SystemClock().now())
    except FolderRefused as error:
        raise CannotStart(str(error)) from error
    try:
        encryption = features.encryption.open(folder, settings)
        store = encryption.over(ControlStore(folder.database_path, forgetful=encryption.forgetful))
        try:
            return await _find_cluster(settings, features, store, health)
        finally:
            store.close()
    except (Damaged, LogDamaged, StorageFailed, ValueError) as error:
        raise CannotStart(f"the control store cannot be read: {error}") from error
    except (FolderRefused, TlsRefused) as error:
        raise CannotStart(str(error)) from error
    finally:
        folder.close()
        await health_door.stop()


async def _find_cluster(
    settings: SupervisorSettings, features: Features, store: DiskStore, health: Health
) -> int:
    """Find the pods, and ask them where nothing is on record; then run the control role."""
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
    found = RecordRecovery(
        store, view, clock, lost_seconds, lambda: pods.unanswered, features.outdated
    )
    # It may take long, and is no reason to start the process again.
    health.catches_up(process.nothing_to_hand_over)
    is_known = await found.take_up(lambda: not stopped.is_set())
    for task in renewals:
        task.cancel()
    code = await _control(settings, features, store, view, health, stopped) if is_known else 0
    looking.cancel()
    links.close()
    store.flush()
    return code


async def _control(
    settings: SupervisorSettings,
    features: Features,
    store: DiskStore,
    view: ClusterView,
    health: Health,
    stopped: asyncio.Event,
) -> int:
    """Run the control role until `stopped`. Returns the exit code."""
    control = cluster_control(settings, features, store, view, Configuration(), SystemClock())
    role, server, supervisor = control.role, control.server, control.data.supervisor
    supervisor.on_outdated = stopped.set
    role.at_start(partial(_listen, settings, server))
    try:
        await role.start()
        health.tells(role.families)
        health.has_caught_up()
        announce(f"Stator supervisor is ready on {host_and_port(settings.host, server.port)}")
        await stopped.wait()
        health.ends()
    finally:
        await role.stop()
    return 1 if supervisor.check.outdated else 0


async def _listen(settings: SupervisorSettings, server: FrameServer) -> None:
    """Raises CannotStart."""
    try:
        await server.start(settings.host, settings.port)
    except OSError as error:
        where = host_and_port(settings.host, settings.port)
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
