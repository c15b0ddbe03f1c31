"""`stator local`: one folder, one process, both doors. Wiring, and how it starts and stops.

Called by `__main__.py`. Prints one line when it serves (`Stator is ready: …`), which scripts may
wait for. Exit codes: 0 after a clean stop (SIGTERM, SIGINT), 1 where it cannot start; the reason is
on standard error.
"""

from __future__ import annotations

import asyncio
import logging
import shutil

from stator_core.formats.item_format import Damaged
from stator_node.archive.keeper import Keeper
from stator_node.archive.wiring import local_keeper
from stator_node.backups.item_sinks import LocalSink
from stator_node.backups.service import SCRATCH, BackupService
from stator_node.buckets.bucket import Store
from stator_node.buckets.store import open_store
from stator_node.clock import SystemClock
from stator_node.commands import process
from stator_node.commands.declaring import LocalAccess
from stator_node.commands.encryption import of_local
from stator_node.commands.front_doors import FrontDoors
from stator_node.commands.guarding import behind_doors
from stator_node.commands.local_figures import LocalFigures
from stator_node.commands.local_rules import guarded, table_life
from stator_node.commands.oversight import Oversight
from stator_node.commands.process import CannotStart
from stator_node.commands.regions.wiring import Region
from stator_node.commands.settings import LocalSettings
from stator_node.commands.tracing import follow_commit
from stator_node.commit.group_commit import GroupCommit
from stator_node.commit.replica import Replica
from stator_node.doors import Caller, Clock, DiskStore, Executor, StorageFailed
from stator_node.gateway.access_keys import AccessKeysRefused
from stator_node.gateway.http.clock_door import side_doors
from stator_node.movable_clock import MovableClock
from stator_node.operations.streams import StreamOperation, StreamOperations
from stator_node.single.expiries import LocalExpiries
from stator_node.single.replication import LocalReplication
from stator_node.single.router import Router
from stator_node.single.streams import LocalStreams
from stator_node.single.table_work import LocalTableWork
from stator_node.storage.folder import DataFolder, FolderRefused
from stator_node.storage.memory_budget import MemoryBudget, allowance
from stator_node.storage.rocksdb import RocksItemStore
from stator_node.tables.catalog import Catalog
from stator_node.tables.statistics import TableCounter
from stator_node.throttling.meters import Meters
from stator_node.transactions import memo_sweep

logger = logging.getLogger(__name__)


def run(settings: LocalSettings) -> int:
    """Serve until told to stop. Returns the exit code."""
    return process.run(_serve(settings))


async def _serve(settings: LocalSettings) -> int:
    clock = SystemClock()
    try:
        access = LocalAccess(settings)
        folder = DataFolder(settings.folder, create=True, now=clock.now())
    except (FolderRefused, AccessKeysRefused) as error:
        raise CannotStart(str(error)) from error
    try:
        budget = MemoryBudget.of(allowance(settings.memory))
        encryption, settings = of_local(folder, settings)
        below = RocksItemStore(folder.database_path, forgetful=encryption.forgetful, budget=budget)
        store = encryption.over(below)
    except FolderRefused as error:
        folder.close()
        raise CannotStart(str(error)) from error
    except StorageFailed as error:
        folder.close()
        raise CannotStart(
            f"{error}\nRun `stator verify {settings.folder}` to see what is damaged."
        ) from error
    try:
        return await _serve_store(settings, store, clock, access)
    finally:
        store.close()
        folder.close()


async def _serve_store(
    settings: LocalSettings, store: DiskStore, clock: SystemClock, access: LocalAccess
) -> int:
    """Put the parts together, serve, take them apart."""
    loop = asyncio.get_running_loop()
    lasting = MovableClock(clock) if settings.test_clock else clock
    objects, scratch = open_store(settings.store), settings.folder / SCRATCH
    catalog, commit, streams, keeper = _begin(settings, store, objects, loop, lasting)
    counter = TableCounter(store, clock)
    meters = Meters(clock, enforces=settings.enforce_capacity)
    replica = Replica(commit, loop, lasting, commit.stamps, counter.writes, meters=meters)
    tables = table_life(settings, catalog, LocalTableWork(catalog, replica, counter), lasting)
    sink = LocalSink(replica, lambda: shutil.disk_usage(settings.folder).free)
    scan: StreamOperation = lambda body, caller: router.execute("Scan", body, caller)
    backups = BackupService(store, catalog, tables, sink, keeper, objects, lasting, scan, scratch)
    region = Region(settings.regions, is_strict=settings.strict)
    region.check_name(catalog, "--region")
    if region.calls is not None:
        items = LocalReplication(catalog, commit, replica, streams, region.calls.carry, lasting)
        region.control(catalog, tables, items, lasting)
    caller = Caller("stator", settings.account, settings.region)
    oversight = Oversight(store, catalog, tables, None, lasting, caller, settings.prices)
    region.connect(oversight.resources, backups)
    others = backups.operations() | region.operations() | oversight.operations()
    others |= tables.answered_when_done(others)
    router: Executor = Router(catalog, replica, tables, StreamOperations(streams, lasting), others)
    oversight.watches(meters)
    ruled = guarded(settings, router, catalog, lasting)
    figures = LocalFigures(settings, ruled, catalog, oversight)
    if figures.fair is not None:
        commit.is_shared = figures.fair.is_shared
    front: Executor = figures.counted
    if region.calls is not None:
        front = await region.listen(front, settings.account, items.arrivals.take)
        region.begin(items.run)
        figures.parts.append(items.families)
        oversight.sources.add_samples(lambda: (*items.samples(), *region.samples()))
    expiries = _expiries(settings, catalog, replica, lasting)
    directory = access.begin(oversight.accounts)
    audit, away = figures.audit, figures.counted.turned_away
    parts = catalog, clock, access.keys, directory, settings, audit, away
    front = behind_doors(front, *parts, oversight.resources.look_up, is_strict=settings.strict)
    await figures.open(keeper.families, region.families)
    doors = await FrontDoors.open(
        settings, front, access.keys, clock, side_doors(lasting), directory, away
    )
    stopped = asyncio.Event()
    process.stop_on_signals(stopped)
    tables.resume()
    background = [
        *(loop.create_task(each.run()) for each in (expiries, streams, keeper, backups)),
        *oversight.begin(tables.operations() | others),
        loop.create_task(counter.run(catalog.tables)),
        loop.create_task(memo_sweep.run_alone(commit, lasting)),
    ]
    process.settle()
    doors.say_ready(f"data in {settings.folder}")
    await stopped.wait()
    logger.info("stopping: no new requests are taken")
    await doors.close()
    access.close()
    await figures.close()
    await region.close()
    for task in background:
        task.cancel()
    await tables.stop()
    oversight.close()
    await _flush(commit, store)
    return 0


def _expiries(
    settings: LocalSettings, catalog: Catalog, replica: Replica, clock: Clock
) -> LocalExpiries:
    expiries = LocalExpiries(catalog, replica, clock, round_seconds=settings.ttl_round_seconds)
    if isinstance(clock, MovableClock):
        clock.on_moved = expiries.wake
    return expiries


async def _flush(commit: GroupCommit, store: DiskStore) -> None:
    await commit.drain()
    commit.close()
    try:
        store.flush()
    except StorageFailed as error:
        logger.error("stopped without flushing, the next start reads the log instead: %s", error)


def _begin(
    settings: LocalSettings,
    store: DiskStore,
    objects: Store | None,
    loop: asyncio.AbstractEventLoop,
    clock: Clock,
) -> tuple[Catalog, GroupCommit, LocalStreams, Keeper]:
    """What begins with what the store holds: tables, the time of the last writes, streams."""
    try:
        catalog, commit = Catalog(store), GroupCommit(store, loop, clock, sync=settings.sync)
        follow_commit(settings.telemetry, commit)
        streams, archive = (
            LocalStreams(catalog, commit, clock),
            objects.archive if objects else None,
        )
        keeper = local_keeper(
            catalog,
            commit,
            streams,
            archive,
            clock,
            lambda: shutil.disk_usage(settings.folder).free,
        )
        return catalog, commit, streams, keeper
    except (Damaged, ValueError, StorageFailed) as error:
        raise CannotStart(
            f"the catalog of tables cannot be read: {error}\n"
            f"Run `stator verify {settings.folder}` to see what is damaged."
        ) from error
