"""The stand-ins that a simulated process gets through `stator_node.machine`.

They replace RocksDB, threads, worker processes, gRPC, the clock and chance. Everything above them
is the product, which also keeps its small files, such as FORMAT and the keys, in a real directory.
"""

import asyncio
import itertools
import os
import random
import shutil
import socket
import uuid
from collections import namedtuple
from contextlib import ExitStack, suppress
from dataclasses import fields
from functools import partial
from types import SimpleNamespace

from simulation.machines.disk import HangingSyncs
from stator_core.engine.ingestion.index_files import is_worth_files
from stator_core.engine.placement.types import Configuration
from stator_core.raft.settings import Settings
from stator_node import machine, maintenance
from stator_node.api.grpc.server import GrpcServer
from stator_node.clock import SystemClock
from stator_node.engine.commit.sliced_walk import SlicedWalk
from stator_node.engine.commit.sync_thread import SyncThread
from stator_node.engine.disk_reads.reader_threads import ReaderThreads
from stator_node.engine.feeds.fill_turns import FillTurns
from stator_node.engine.object_store.store import OpenStore
from stator_node.engine.storage.control_store import ControlStore
from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.rocks_misses import RocksMisses
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.staged_files.folder_staging import FolderStaging
from stator_node.engine.storage.staged_files.kept_files import FolderKeptFiles, MemoryKeptFiles
from stator_node.engine.storage.staged_files.staging import MemoryStaging
from stator_node.engine.storage.worker.range_walks import (
    Walked,
    Walker,
    applied_index,
    fold_in_slices,
)
from stator_node.engine.storage.worker.worker_walks import WorkerWalker
from stator_node.engine.storage_node.node import Node
from stator_node.engine.storage_node.resource_use import ResourceUse
from stator_node.engine.supervisor.disk_watch import FileProbe
from stator_node.features.access.audit.json_lines import Lines
from stator_node.features.encryption.key_sources.kms_key_source import KmsKeySource
from stator_node.features.encryption.key_sources.kms_plugin import KmsPlugin
from stator_node.features.triggers.targets.calls import TargetCalls
from stator_node.health import Health
from stator_node.interfaces import StorageFailed
from stator_node.processes.process import settle
from support.storage.slow_reads import RandomReads
from support.storage.worker_jobs import result_of

VOLUME_BYTES = 100 << 30
KMS_SPEED = (
    30  # Its answers are cached, and its failures tolerated, for seconds instead of minutes.
)
# Shorter than in a real pool, so that a run of a minute meets what follows.
PLACEMENT = {
    "dead_node_seconds": 8.0,
    "settled_seconds": 1.0,
    "in_flight_seconds": 15.0,
    "split_rest_seconds": 1.0,
}

DiskUsage = namedtuple("DiskUsage", "total used free")


def basic_stand_ins(node):
    """Return the clock, the name and the chance of one life of a machine."""
    chance = random.Random(node.world.random.getrandbits(64))
    return {
        SystemClock: lambda: node.clock,
        random.Random: lambda: random.Random(chance.getrandbits(64)),
        uuid.uuid4: lambda: uuid.UUID(int=chance.getrandbits(128), version=4),
        socket.gethostname: lambda: node.name,
        os.getpid: lambda: chance.randrange(10_000, 30_000),
    }


def stand_ins(process, plan):
    """Return all that one life of a server process gets."""
    node, outside = process.node, process.region.outside
    reads = RandomReads(node.loop, random.Random(node.world.random.getrandbits(64)))
    in_memory = SimpleNamespace(of_keys=lambda _: [], of_walk=lambda _: [])
    items = {
        RocksItemStore: partial(RealDatabase if "rocksdb" in plan.features else Database, process),
        RocksMisses: lambda _: reads if "slow reads" in plan.features else in_memory,
    }
    return {
        **basic_stand_ins(node),
        **_limits(plan.limits),
        **({} if "metered" in plan.features else items),
        DataFolder: _unlocked_folder,
        ControlStore: partial(Database, process),
        ReaderThreads: reads.threads,
        SyncThread: HangingSyncs,
        WorkerWalker: lambda store, *_: SlowWalker(store, plan.limits.get("scrub_seconds", 0)),
        FolderStaging: partial(Staging, process),
        FolderKeptFiles: lambda *_, **__: MemoryKeptFiles(process.store),
        Housekeeper: lambda it, *_: SimpleNamespace(database=it, run=_nothing, reclaim=_nothing),
        ResourceUse: lambda *_: SimpleNamespace(report=dict),
        FileProbe: lambda _: partial(_probe, node),
        GrpcServer: lambda *_, **__: SimpleNamespace(
            start=_nothing, stop=_nothing, load_services=int
        ),
        OpenStore: lambda _: outside.store,
        TargetCalls: outside.target_calls,
        KmsKeySource: partial(KmsKeySource, monotonic=lambda: KMS_SPEED * node.clock.monotonic()),
        Lines: outside.audit_sink,
        Health: partial(NotedHealth, process),
        KmsPlugin: outside.kms_plugin,
        Node: lambda *parts, **named: process.watch(Node(*parts, **named)),
        maintenance._process: maintenance._Process(),
        shutil.disk_usage: lambda _: DiskUsage(VOLUME_BYTES, 0, process.free_bytes),
        settle: lambda: None,
        os._exit: lambda _: process.crash(),
    }


def _limits(limits):
    def among(kind):
        return {it.name: limits[it.name] for it in fields(kind) if it.name in limits}

    found = {
        Settings: partial(Settings, **among(Settings)),
        Configuration: partial(Configuration, **PLACEMENT | among(Configuration)),
    }
    if "files_from_bytes" in limits:
        found[is_worth_files] = lambda items, _size, _passed, left: items > 0 and left > 0
    if "backfill_seconds" in limits:
        found[FillTurns] = partial(SlowTurns, limits["backfill_seconds"])
        found[SlicedWalk] = partial(SlowWalk, limits["backfill_seconds"])
    return found


class NotedHealth(Health):
    def __init__(self, process, *parts, **named):
        super().__init__(*parts, **named)
        self._process, process.health = process, self

    def serves(self, *parts, **named):
        super().serves(*parts, **named)
        start = self._process.first_start
        start.ended = min(start.ended, self._process.region.run.now)


def _unlocked_folder(*parts, **named):
    """A killed process runs no cleanup, so its lock would keep its successor out."""
    folder = DataFolder(*parts, **named)
    folder.close()
    return folder


async def _nothing(*_):
    return 0


async def _probe(node):
    while node.disk.settings.hangs:  # noqa: ASYNC110  # The disk tells nobody.
        await asyncio.sleep(0.1)
    node.disk.sync()


class Database:
    """A simulated disk with the members that processes use of RocksDB."""

    def __init__(self, process, path, **_):
        self._process = process
        self._disk = disk = process.open_disk()
        self.path, self.disk_reads = path, None
        self.failures, self.pace = SimpleNamespace(), SimpleNamespace()
        self.throttle = SimpleNamespace(refusals=0)
        self.get, self.get_from, self.cursor = disk.get, disk.get_from, disk.cursor
        self.sync = self.flush = disk.sync
        self.reopen, self.close = disk.reopen, disk.close

    def write(self, operations, *, sync):
        self._disk.write(operations, sync=sync)
        self._process.on_write(self._process, operations)

    def offer(self, operations, *, sync):
        self.write(operations, sync=sync)
        return True

    def delete_range(self, family, start, end):
        self.write([(family, key, None) for key, _ in self.cursor(family, start, end)], sync=False)

    def offer_deletion(self, family, start, end):
        self.delete_range(family, start, end)
        return True


class RealDatabase(Database):
    """A simulated disk whose reads come from RocksDB."""

    def __init__(self, process, path, **_):
        super().__init__(process, path)
        self._real = real = process.real_reads
        real.follow(process.node.disk)
        self.get, self.get_from, self.cursor = real.get, real.get_from, real.cursor

    def write(self, operations, *, sync):
        self._disk.write(operations, sync=sync)
        self._real.write(operations)
        self._process.on_write(self._process, operations)

    def delete_range(self, family, start, end):
        operations = [(family, key, None) for key, _ in self._disk.cursor(family, start, end)]
        self._disk.write(operations, sync=False)
        self._real.delete_range(family, start, end)
        self._process.on_write(self._process, operations)


class Staging(MemoryStaging):
    def __init__(self, process, store, _below, sealing):
        super().__init__(store)
        self.is_sealed = sealing is not None
        process.store, process.staging = store, self

    def close(self):
        pass


class SlowWalker(Walker):
    """Its scrubs take `seconds`, as those of a large partition do.

    Two of three take a worker's path if they have one, so that replicas compare both paths.
    """

    VIEW_SECONDS = 0.2

    def __init__(self, store, seconds):
        super().__init__(store)
        self._is_on_view = itertools.cycle((True, True, False))
        self._seconds = seconds

    def still(self, job, partition_id):
        if job.on_view is not None and next(self._is_on_view):
            walking = self._on_view(job, partition_id)
        else:
            walking = super().still(job, partition_id)

        async def slowly():
            return await asyncio.sleep(self._seconds, await walking)

        return asyncio.create_task(slowly())

    def _on_view(self, job, partition_id):
        """The view opens late, as a worker's does, so the scan must undo the writes since.

        The store then stands still like a view, because all steps are taken at once.
        """
        store, watching = self.store, ExitStack()
        applied = applied_index(store, partition_id)
        cursors = [store.cursor(*each) for each in job.ranges]
        overwritten = watching.enter_context(store.watch(job.ranges))

        async def walk():
            await asyncio.sleep(self.VIEW_SECONDS)
            if (old_values := overwritten.hand_over()) is not None:
                with suppress(StorageFailed):
                    return Walked(result_of(job.on_view(old_values, store)), applied)
            return Walked(await fold_in_slices(store, job, cursors), applied)

        task = asyncio.create_task(walk())
        task.add_done_callback(lambda _: watching.close())
        return task

    def close(self):
        pass


class SlowTurns(FillTurns):
    """Each partition's backfill waits up to `seconds`, as it does behind large partitions."""

    def __init__(self, seconds):
        super().__init__()
        self._seconds, self._chance, self._has_waited = seconds, machine.chance(), {}

    def is_turn(self, name, news):
        if news not in self._has_waited:
            self._has_waited[news] = False
            seconds = self._seconds * self._chance.uniform(0.5, 1)
            asyncio.get_running_loop().call_later(seconds, self._wake, news)
        return self._has_waited[news] and super().is_turn(name, news)

    def _wake(self, news):
        self._has_waited[news] = True
        news.set()


class SlowWalk:
    """A single process's backfill waits `seconds` for its first slice."""

    def __init__(self, seconds, *parts):
        self._seconds, self._walk = seconds, SlicedWalk(*parts)

    def __getattr__(self, name):
        return getattr(self._walk, name)

    async def next_slice(self, *parts):
        await asyncio.sleep(self._seconds)
        self._seconds = 0
        return await self._walk.next_slice(*parts)
