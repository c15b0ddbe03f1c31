"""`stator local`: one process with the control and gateway roles, over the items of one directory.

There is no storage role and no Raft. `serving.py` takes the requests, and `local/router.py`
executes them.

Prints one line when it serves (`Stator is ready: …`), which scripts may wait for. Exit codes: 0
after a clean stop (SIGTERM, SIGINT), 1 where it cannot start; the reason is on standard error.
"""

from __future__ import annotations

import asyncio
import importlib
import logging
from functools import partial

from stator_core.engine.scheduling import Clients
from stator_core.format_level import NEWEST
from stator_core.model.formats.item_format import Damaged
from stator_node import machine, maintenance
from stator_node.engine.commit import sync_watch
from stator_node.engine.commit.group_commit import GroupCommit
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.disk_reads.waiting import ThreadedReads
from stator_node.engine.feeds.deletion_clock import DeletionClock
from stator_node.engine.local import clock_behind
from stator_node.engine.local.expiries import LocalExpiries
from stator_node.engine.local.router import Router
from stator_node.engine.local.streams import LocalStreams
from stator_node.engine.local.table_work import LocalTableWork
from stator_node.engine.operations.streams import StreamOperations
from stator_node.engine.storage.folder import FolderRefused
from stator_node.engine.storage.housekeeping import metrics as store_metrics
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.memory_budget import MemoryBudget, allowance
from stator_node.engine.storage.rocks_misses import RocksMisses
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.space_watch import SpaceWatch
from stator_node.engine.storage.staged_files.folder_staging import FolderStaging
from stator_node.engine.storage.stored_level import StoredLevel
from stator_node.engine.storage.volume import Volume
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.engine.storage.worker.worker_walks import WorkerWalker
from stator_node.engine.system_partition.leadership import Leadership
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.statistics import TableCounter
from stator_node.engine.transactions import memo_sweep
from stator_node.engine.usage.meters import Meters
from stator_node.features.encryption.flags import keys_of
from stator_node.interfaces import DiskStore, Executor, StorageFailed
from stator_node.migrations import control_records
from stator_node.migrations.archived_kinds import EARLIER_KINDS
from stator_node.movable_clock import MovableClock
from stator_node.processes import damaged_files, process
from stator_node.processes.features import Features
from stator_node.processes.preloading import must_preload
from stator_node.processes.serving import gateway_beside, serve_locally
from stator_node.processes.tracing import trace_commit
from stator_node.roles import reopening
from stator_node.roles.control import ControlRole, LocalData, NoStorageNodes, table_lifecycle
from stator_node.roles.gateway import GatewayRole
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import LocalSettings
from stator_node.scheduler import scheduler_of

logger = logging.getLogger(__name__)


def run(settings: LocalSettings) -> int:
    """Serve until told to stop. Returns the exit code."""
    return process.run(_serve(settings), settings.telemetry.log_level)


async def _serve(settings: LocalSettings) -> int:
    return await reopening.serve(settings, _serve_once)


async def _serve_once(settings: LocalSettings, lasting: reopening.Lasting) -> int:
    features = Features(settings)
    if settings.preload:
        importlib.import_module("stator_node.engine.operations.statements")
    verify = f"\nRun `stator verify {settings.folder}` to see what is damaged."
    keys = keys_of(settings).or_made_in(settings.folder)
    folder = process.open_folder(settings.folder, keys, pool_key=settings.pool_key, level=NEWEST)
    try:
        budget = MemoryBudget.of(allowance(settings.memory))
        encryption, settings = features.encryption.open_local(folder, settings)
        below = machine.part(RocksItemStore)(
            folder.database_path,
            forgetful=encryption.forgetful,
            encrypted=encryption.is_whole,
            budget=budget,
        )
        store = encryption.over(below)
    except (FolderRefused, StorageFailed) as error:
        folder.close()
        raise CannotStart(f"{error}{verify * isinstance(error, StorageFailed)}") from error
    misses = encryption.misses_over(machine.part(RocksMisses)(below))
    disk_reads = ThreadedReads(asyncio.get_running_loop(), misses)
    disk_reads.serve(store)
    walker = machine.part(WorkerWalker)(store, below, budget, encryption.for_worker)
    walker.staging = staging = machine.part(FolderStaging)(store, below, encryption.for_staging())
    try:
        try:
            control_records.migrate(store)
            level = StoredLevel(folder.level, folder.mark_level)
            control, data = local_control(settings, features, store, walker, level)
        except (Damaged, ValueError, StorageFailed) as error:
            raise CannotStart(f"the catalog of tables cannot be read: {error}{verify}") from error
        damage = damaged_files.DamageWatch(
            control.problems, folder.path, damaged_files.OF_ONE_PROCESS, is_mended=lambda: False
        )
        below.failures.on_damage, housekeeper = (
            damage.met,
            machine.part(Housekeeper)(below, damage.files),
        )
        control.add_metrics(partial(store_metrics.families, housekeeper))
        control.add_metrics(disk_reads.families)
        tell = partial(setattr, data.commit, "space")
        watch = SpaceWatch(data.volume, housekeeper, control.problems, tell)
        watch.look()
        control.run(watch.run)
        control.run(housekeeper.run)
        gateway = gateway_beside(
            settings, control, control.operations, control.internal, machine.clock()
        )
        router = partial(_router, features, control, data)
        unsynced = None if settings.sync else data.commit.store
        roles = control, gateway, router
        await serve_locally(settings, features, *roles, lasting.stopped, lasting, unsynced)
        disk_reads.close()  # No write that has waited for a read may begin from here on.
        await _flush(data.commit, store)
        return 0
    finally:
        walker.close()
        staging.close()
        disk_reads.close()
        store.close()
        folder.close()


def local_control(
    settings: LocalSettings,
    features: Features,
    store: DiskStore,
    walker: Walker | None = None,
    level: StoredLevel | None = None,
) -> tuple[ControlRole, LocalData]:
    """Make the control role, which here also runs the background work on items."""
    loop, clock = asyncio.get_running_loop(), machine.clock()
    of_tables = MovableClock(clock, maintenance.skip) if settings.test_clock else clock
    catalog, commit = Catalog(store), GroupCommit(store, loop, of_tables, sync=settings.sync)
    trace_commit(settings.telemetry, commit)
    deletions = DeletionClock(of_tables)
    deletions.distrust_leaps(store, commit.stamps.last)
    streams = LocalStreams(catalog, commit, of_tables, deletions)
    counter = TableCounter(store, clock, walker)
    meters = Meters(clock, enforces=settings.enforce_capacity)
    scheduler_of(loop).clients = Clients(meters.consumed)
    executor = ItemExecutor(commit, loop, of_tables, commit.stamps, counter.writes, meters=meters)
    volume = Volume(settings.folder, settings.disk_reserve)
    expiries = LocalExpiries(catalog, executor, deletions, round_seconds=settings.ttl_round_seconds)
    data = LocalData(commit, executor, streams, expiries, meters, settings.folder, volume, walker)
    work = LocalTableWork(catalog, executor, counter)
    life = table_lifecycle(settings, catalog, work, of_tables)
    role = ControlRole(
        settings, store, catalog, life, of_tables, NoStorageNodes(), Leadership(store), level=level
    )
    role.archived |= EARLIER_KINDS
    if not must_preload(settings, features, store, catalog):
        role.deferred.defer()
    for feature in features.all:
        feature.local_control(role, data)
    role.check_operations()
    role.operations |= role.life.answered_when_done(role.operations.copy())
    if isinstance(of_tables, MovableClock):
        of_tables.on_moved = expiries.wake
    role.run(deletions.run)
    role.run(expiries.run)
    role.run(streams.run)
    role.run(partial(clock_behind.run, commit.stamps, of_tables, role.problems))
    role.run(partial(sync_watch.run, commit.times, role.problems, str(settings.folder)))
    role.run(partial(counter.run, catalog.tables))
    role.run(partial(memo_sweep.run_alone, commit, of_tables))
    return role, data


def _router(
    features: Features, control: ControlRole, data: LocalData, role: GatewayRole
) -> Executor:
    for feature in features.all:
        feature.local_gateway(role, data)
    streams = StreamOperations(
        data.streams, control.clock, data.executor, is_strict=role.settings.strict
    )
    return Router(control.catalog, data.executor, control.life, streams, role.operations)


async def _flush(commit: GroupCommit, store: DiskStore) -> None:
    await commit.drain()
    commit.close()
    try:
        store.flush()
    except StorageFailed as error:
        logger.error("stopped without flushing, the next start reads the log instead: %s", error)
