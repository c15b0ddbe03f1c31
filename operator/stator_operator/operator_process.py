"""The operator's process: wiring, start, stop. No logic here.

Called by `__main__.py`. The order: the port that says how it is; the API, with the CRDs of
what is served; the Lease; then watches, resync and workers, until a signal comes or the Lease is
lost. Exit codes: 0 told to end; 1 it could not begin, or could not go on; 3 the Lease was lost:
then it ends at once, whatever it was doing, since another may have begun.

A reconcile of a further kind is a line in `reconciles` and one for each watch in `_watches`.
"""

from __future__ import annotations

import asyncio
import logging
import os
import signal
import time
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from importlib import import_module
from typing import Any, Final

from stator_operator.access.account_sync import ACCESS_KINDS, AccountSync
from stator_operator.backups.reconcile import BACKUP_KINDS, BackupReconcile, concerned
from stator_operator.certificates.access_key_propagation import AccessKeyPropagator
from stator_operator.clock import elapsed
from stator_operator.each_pool import Doing, EachPool
from stator_operator.feature import Feature
from stator_operator.global_tables.reconcile import GlobalTableReconcile
from stator_operator.health_server import HealthServer
from stator_operator.kubernetes.api import KubernetesApi
from stator_operator.kubernetes.applied import Applied
from stator_operator.kubernetes.connection import Connection, NoCluster
from stator_operator.kubernetes.errors import ApiError, NotFound
from stator_operator.kubernetes.events import EventPoster
from stator_operator.kubernetes.kinds import Object
from stator_operator.kubernetes.lease import LeaseHolder, LeaseLost
from stator_operator.kubernetes.status_writing import StatusWriter
from stator_operator.kubernetes.watch_freshness import WatchFreshness
from stator_operator.kubernetes.watches import OWN_OBJECTS, Watch, its_pool, itself, watch
from stator_operator.kubernetes.work_queue import Key, Reconcile, WorkQueue
from stator_operator.metrics import Metrics
from stator_operator.migrations.reconcile import MigratingReconcile
from stator_operator.migrations.secret_marks import mark_secrets
from stator_operator.migrations.unrecorded_holders import UnrecordedHolders
from stator_operator.operator_settings import OperatorSettings
from stator_operator.partitions.publishing import PartitionPublisher
from stator_operator.pools.apply import Writer
from stator_operator.pools.finalizing import reported_level
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.observe import CHILD_KINDS, Observer
from stator_operator.pools.planning.demand import SAMPLE_SECONDS
from stator_operator.pools.supervisor_client import SupervisorClient
from stator_operator.quorum_recovery.observing import recovery_handover
from stator_operator.resources.custom_resources import FEATURES
from stator_operator.resync import Resync
from stator_operator.tables.adoption import TableAdoption
from stator_operator.tables.change_handler import ChangeListener
from stator_operator.tables.observing import TableObserver
from stator_operator.tables.reconcile import TableReconcile
from stator_operator.triggers.reconcile import TriggerReconcile

logger = logging.getLogger(__name__)

LEASE_LOST: Final = 3
DEFINITIONS_SECONDS = 5.0


def run(settings: OperatorSettings) -> int:
    """Run until told to end, and return the exit code."""
    return asyncio.run(_run(settings))


def _watches(
    access: AccountSync, tables: TableObserver, features: list[Feature], lease: LeaseHolder
) -> tuple[Watch, ...]:
    def of_pool(body: Object) -> Iterable[Key]:
        lease.reserve_for(reported_level(body))
        access.note_pool(body)
        of_features = (key for it in features for key in it.of_pool(body))
        return *itself("StoragePool")(body), *tables.of_pool(body), *of_features

    def of_table(body: Object) -> Iterable[Key]:
        access.note_table(body)
        return itself("Table")(body)

    def of_child(body: Object) -> Iterable[Key]:
        return *its_pool(body), *(key for it in features for key in it.of_child(body))

    return (
        Watch("StoragePool", of_pool),
        Watch("Table", of_table),
        Watch("GlobalTable", itself("GlobalTable")),
        Watch("Trigger", itself("Trigger")),
        *(Watch(each.kind, itself(each.kind)) for each in features),
        *(Watch(kind, concerned) for kind in BACKUP_KINDS),
        *(Watch(kind, access.concerned) for kind in ACCESS_KINDS),
        *(Watch(kind, of_child, OWN_OBJECTS) for kind in CHILD_KINDS),
    )


@dataclass(frozen=True, slots=True)
class Outside:
    """The process's connections and clocks. A simulation supplies its own."""

    connection: Callable[[], Connection]
    supervisor_client: Callable[[Callable[[], bool]], SupervisorClient]
    monotonic: Callable[[], float]
    elapsed: Callable[[], float]
    wall: Callable[[], datetime]


class Parts:
    """Everything that the process is made of."""

    def __init__(self, settings: OperatorSettings, outside: Outside) -> None:
        self.settings, wall = settings, outside.wall
        self.metrics = Metrics()
        self.lease_api = KubernetesApi(outside.connection())
        names = settings.own_namespace, settings.lease_name, settings.identity
        self.lease = LeaseHolder(self.lease_api, *names, wall, outside.elapsed)
        self.api = KubernetesApi(outside.connection(), self.lease.may_work, self.metrics.wrote)
        self.supervisor_client = outside.supervisor_client(self.lease.may_work)
        supervisors = Leaders(self.supervisor_client, self._wake_pool)
        observer = Observer(self.api, supervisors)
        tables = TableObserver(observer, namespaces=settings.namespaces)
        tables.sharing.unrecorded_holders = UnrecordedHolders(tables.sharing).of_pool
        writer = Writer(self.api, Applied(), supervisors)
        poster = EventPoster(self.api, settings.identity, wall)
        status_writer = StatusWriter(self.api, poster, self.metrics)
        access = AccountSync(observer, status_writer, wall, tables.sharing, tables.records)
        triggers = TriggerReconcile(tables, status_writer, wall)
        self.pools = MigratingReconcile(
            observer,
            writer,
            status_writer,
            settings.pods,
            outside.monotonic,
            wall,
            partial(recovery_handover, observer, wall),
            settings.namespaces,
            tables.records.missing,
            tables.records.full,
            allowed_stop=settings.allowed_stop,
        )
        self.features: list[Feature] = [
            import_module(f"stator_operator.{name}.feature").attach(self.pools, tables.records)
            for name in FEATURES
        ]
        self.watches = _watches(access, tables, self.features, self.lease)
        kinds = [each.kind for each in self.watches]
        self.freshness = WatchFreshness(kinds, outside.monotonic, self.metrics)
        self.health_server = HealthServer(self.freshness, self.metrics)
        reconciles: dict[str, Reconcile] = {
            "StoragePool": self.pools,
            "Table": TableReconcile(tables, writer, status_writer, wall),
            "GlobalTable": GlobalTableReconcile(tables, status_writer, wall),
            "Trigger": triggers,
            **{each.kind: each.reconcile for each in self.features},
            **dict.fromkeys(BACKUP_KINDS, BackupReconcile(tables, status_writer, wall)),
            **dict.fromkeys(ACCESS_KINDS, access.reconcile),
        }
        self.queue = WorkQueue(reconciles, settings.workers, self.metrics)
        doings: tuple[Doing, ...] = (
            ChangeListener(tables, self.queue.wake).once,
            TableAdoption(tables).once,
            PartitionPublisher(self.api, observer, wall, self._wake_pool).once,
            AccessKeyPropagator(self.api).once,
            access.once,
            supervisors.follow,
            supervisors.follow_problems,
            self._sample_load,
            triggers.remove_orphans,
            tables.records.sweep,
            partial(mark_secrets, self.api),
            *(each.for_each_pool for each in self.features),
        )
        self.each_pool = EachPool(self.api, settings.namespaces, doings)
        self.resync = self._resync_of(tuple(reconciles))

    def _resync_of(self, kinds: tuple[str, ...]) -> Resync:
        namespaces, seconds = self.settings.namespaces, self.settings.resync_seconds
        return Resync(self.api, kinds, namespaces, self.queue.look, self.freshness, seconds)

    def loops(self) -> tuple[Awaitable[None], ...]:
        """Return all that runs under the Lease, except for the watches."""
        return self.queue.run(), self.resync.run(), self.each_pool.run()

    def _wake_pool(self, namespace: str, name: str) -> None:
        self.queue.wake(Key("StoragePool", namespace, name))

    async def _sample_load(self, namespace: str, name: str) -> float:
        """Queue a pool that sizes itself, so that its load is sampled regularly.

        By itself the queue looks ever more seldom at what is quiet, and would miss a swinging load.
        """
        key = Key("StoragePool", namespace, name)
        if self.pools.sizes_itself(key):
            self.queue.look(key)
        return SAMPLE_SECONDS

    async def close(self) -> None:
        await self.health_server.stop()
        await self.supervisor_client.close()
        await self.api.close()
        await self.lease_api.close()


def _complain(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
    """Handle the loop's errors.

    It does no harm that a watch of kopf cannot be closed in the middle of a step.
    """
    if "asyncgen" in context:
        logger.debug("%s: %r", context["message"], context.get("exception"))
    else:
        loop.default_exception_handler(context)


async def _run(settings: OperatorSettings) -> int:
    asyncio.get_running_loop().set_exception_handler(_complain)
    parts = Parts(settings, Outside(Connection, SupervisorClient, time.monotonic, elapsed, _wall))
    try:
        await parts.api.open()
        await parts.lease_api.open()
    except NoCluster as reason:
        logger.error("%s", reason)
        await parts.close()
        return 1
    try:
        await parts.health_server.start(settings.port)
    except OSError as error:
        logger.error("port %d cannot be had (--port names another): %s", settings.port, error)
        await parts.close()
        return 1
    logger.info("answers at port %d how it is", parts.health_server.port)
    _end_at_signals(asyncio.current_task())
    try:
        return await _serve(parts)
    except asyncio.CancelledError:
        return 0
    finally:
        await parts.lease.release()
        await parts.close()


async def _serve(parts: Parts) -> int:
    await _definitions(parts)
    parts.health_server.is_ready = True
    await parts.lease.acquire()
    parts.metrics.lease_held = True
    begun = asyncio.Event()
    works = (
        watch(parts.watches, parts.settings.namespaces, parts.queue.wake, parts.freshness, begun),
        _keep(parts.lease),
        *parts.loops(),
    )
    tasks = [asyncio.ensure_future(each) for each in works]
    signals = asyncio.ensure_future(_take_signals_back(begun, asyncio.current_task()))
    try:
        # A signal cancels this. None of them ends by itself: one that does has failed.
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in (signals, *tasks):
            task.cancel()
        await asyncio.gather(signals, *tasks, return_exceptions=True)
    for task in done:
        if not task.cancelled() and task.exception() is not None:
            logger.error("the operator cannot go on", exc_info=task.exception())
    await _say_what_is_gone(parts)
    return 1


async def _say_what_is_gone(parts: Parts) -> None:
    """Log the CRDs that are gone, which may be why the watches have ended.

    It asks by lists, because discovery lags behind.
    """
    for kind in parts.resync.kinds:
        try:
            await parts.resync.once(kind)
        except NotFound:
            logger.error(
                "the CRD of %s is gone, and all such objects with it; volumes are left:"
                " install the CRDs again (crds/), then the objects",
                kind,
            )
        except ApiError as error:
            logger.warning("%s objects could not be listed: %s", kind, error)


async def _definitions(parts: Parts) -> None:
    """Wait until the API server has the CRDs of what is served."""
    said = ""
    while True:
        try:
            missing = [each for each in parts.resync.kinds if not await parts.api.knows(each)]
            if not missing:
                return
            doing = f"no CRD of {', '.join(missing)} is installed (crds/): waiting"
        except ApiError as error:
            doing = f"the Kubernetes API does not answer: {error}"
        if doing != said:
            logger.warning("%s", doing)
            said = doing
        await asyncio.sleep(DEFINITIONS_SECONDS)


async def _keep(lease: LeaseHolder) -> None:
    """Hold the Lease; end the process at once where it is lost."""
    try:
        await lease.keep()
    except LeaseLost as reason:
        logger.error("the Lease is lost: %s", reason)
        logging.shutdown()
        os._exit(LEASE_LOST)


def _end_at_signals(task: asyncio.Task[Any] | None) -> None:
    assert task is not None
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, task.cancel)


async def _take_signals_back(begun: asyncio.Event, task: asyncio.Task[Any] | None) -> None:
    """Take the signals back from kopf, whose end by one would look like any other."""
    await begun.wait()
    _end_at_signals(task)


def _wall() -> datetime:
    return datetime.now(UTC)
