"""One seed of the archive: the bank of `bank.py` with recovery on, while nodes and the store fail.

Recovery is switched on amid the writes, and backups are made and deleted. Afterwards the store
alone must give each backup, and random instants, as the partitions' logs say that the tables were.
So must the store as it was amid the storm, had the pool been lost then.
At no instant is a transfer half done.
"""

from __future__ import annotations

import asyncio
import contextlib
import random
import uuid
from dataclasses import replace

import orjson
import pytest

from simulation import cluster_run
from simulation.cluster_run import Report
from simulation.cluster_world import CONSOLE, ClusterWorld, Shape
from simulation.machines.faults import EVERYTHING, Faults, Rhythm
from simulation.promise import PromiseBroken
from simulation.transactions import bank
from simulation.transactions.bank_world import BankWorld
from simulation.workloads import TABLES
from stator_core.errors import ServiceUnavailable
from stator_core.features.backups.archive import schedule
from stator_core.features.backups.archive.timelines import Moment
from stator_core.model.formats import change_format, item_format
from stator_core.model.formats.entry_format import decode_writes, read_header
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.keys.key_format import identifier_of
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.cluster import ClusterPartitions
from stator_node.features.backups.archive.management import (
    archive_manager,
    compaction,
    timeline_maintenance,
)
from stator_node.features.backups.archive.management.archive_manager import ArchiveManager
from stator_node.features.backups.archive.management.interval import Interval
from stator_node.features.backups.archive.reading import state
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.archive.writing import (
    archiver,
    archivers,
    bundle_writer,
    pool_watermark,
    segment_memory,
    slices,
)
from stator_node.interfaces import StorageFailed
from support import virtual_time
from support.backups.memory_store import MemoryBucket, at_once

STORM_SECONDS = 2.5
INSTANTS = 30
LOSSES = 6
CLIENTS = [(bank.WRITES | {"transfer": 8}, 0.05)] * 2
COMMANDS = {"split": 4, "merge": 6, "transfer": 2, "learner": 1, "change": 1}
# So that a few seconds and ten items make many segments, slices and bases.
SMALLER = (
    (slices, "OBJECT_BYTES", 400),
    (archiver, "PART_BYTES", 1000),
    (archiver, "SEGMENT_BYTES", 3000),
    (segment_memory, "SHARE_BYTES", 400),
    (bundle_writer, "BUNDLE_BYTES", 1000),
    (archivers, "INTERVAL_SECONDS", 0.2),
    (archivers, "RETRY_SECONDS", 0.2),
    (archivers, "BEGIN_SECONDS", 0.5),
    (archivers, "CHECKPOINT_SECONDS", 0.05),
    (pool_watermark, "COVER_SECONDS", 0.2),
    (compaction, "LOOK_SECONDS", 0.2),
    (compaction, "SOON_SECONDS", 0.2),
    (compaction, "COMPACTION_SECONDS", 1.0),
    (archive_manager, "ROUND_SECONDS", 0.2),
    (timeline_maintenance, "RETRY_SECONDS", 0.3),
    (schedule, "BASE_WEIGHT_MIN", 1200),
    (state, "CHANGES_BYTES", 200),
    (state, "BATCH_ITEMS", 1),
)


class ArchiveRun:
    def __init__(self, seed):
        settings = replace(
            cluster_run.shape_of(seed).settings,
            election_timeout=400,
            heartbeat_interval=100,
            clock_drift_max=40,
        )
        self.cluster = ClusterWorld(seed, Shape(supervised=True, settings=settings), TABLES)
        self.world, self.bank = self.cluster.world, BankWorld(self.cluster)
        self.store = self.cluster.archive = MemoryBucket()
        self.cluster.on_supervisor = self._keep
        self.cluster.observer.on_writes = self._applied
        self.entries = {}  # the data of every entry of writes that was applied
        self.backups = {}  # by name: those that were answered, and not deleted
        self.earlier = []  # the store as it was at some times of the storm
        self.is_stormy = self.is_wanted = False

    def _applied(self, data):
        self.entries[data] = None

    def _keep(self, node, catalog, view, supervisor):
        self.tables = catalog.tables
        partitions = ClusterPartitions(view, node.time)
        self.archive_manager = ArchiveManager(node.disk, catalog, partitions, self.store, node.time)
        self.archive_manager.shared.interval = Interval(self.world.random.choice((0.2, 0.5)))
        node.loop.create_task(self.archive_manager.run())
        for table in TABLES:
            self.bank.start("s", self._administer(self.archive_manager, table))

    async def _administer(self, keeping, table):
        chance = self.world.random
        while True:
            await asyncio.sleep(chance.uniform(0.05, 0.3))
            with contextlib.suppress(ServiceUnavailable, StorageFailed):
                if self.is_stormy and chance.random() < 0.2:
                    pin = await keeping.retain_now(uuid.uuid4().hex, table, {})
                    self.backups[pin.name] = pin
                if self.is_stormy and self.backups and chance.random() < 0.1:
                    keeping.release(self.backups.pop(next(iter(self.backups))).name)
                if self.is_wanted:
                    await keeping.set_recovery(table, 35)

    async def trouble(self, verb, name):
        """Before a request takes effect, and before it is answered."""
        chance = self.world.random
        await asyncio.sleep(chance.expovariate(1 / (0.5 if chance.random() < 0.03 else 0.005)))
        if chance.random() < 0.08:
            raise StoreFailed(f"{verb} {name}: the store fails")

    def storm(self):
        kinds = EVERYTHING if self.world.seed % 2 else {"clock jump": 1, "slow disk": 1}
        faults = Faults(
            self.world,
            kinds,
            rhythm=Rhythm(0.4, 0.4),
            spared={CONSOLE},
            peers=tuple(self.cluster.identities),
        )
        self.bank.open()
        self.bank.need(
            lambda: "".join(t.name for t in self.tables.values() if t.status != "ACTIVE")
        )
        self.bank.admit({"g1": CLIENTS})
        self.store.before = self.store.after = self.trouble
        self.is_stormy = self.is_wanted = True
        self.cluster.run(0.4)
        self.bank.commands.weights = COMMANDS
        faults.begin()
        for _ in range(LOSSES):
            self.cluster.run(STORM_SECONDS / LOSSES)
            self.earlier.append(MemoryBucket())
            self.earlier[-1].objects.update(self.store.objects)
        faults.end()
        self.is_stormy = False
        self.store.before = self.store.after = at_once
        self.bank.need(
            lambda: "" if all(map(self.archive_manager.window, TABLES)) else "recovery is off"
        )
        self.bank.close()
        for table in TABLES:
            self.bank.start("s", self.archive_manager.retain_now(table.name, table, {}))
        self.bank.need(self._why_not_whole, 15)
        return faults.happened

    def _why_not_whole(self):
        retained_points = self.archive_manager.retained_points
        for name in (*self.backups, *(table.name for table in TABLES)):
            if name not in retained_points or not retained_points[name].whole_at:
                return f"backup {name} is not whole: {self.archive_manager.failure_of(name)}"
        return ""

    def history(self):
        """(time, key, JSON) of every write, in the order of time."""
        found = []
        for data in self.entries:
            writes, last = decode_writes(data), None
            for family, key, value in writes:
                if family == "items":
                    item = value and item_format.read(key, value)
                    last = (
                        [item.timestamp, key, item.payload]
                        if item
                        else [read_header(data)[1], key, b""]
                    )
                    found.append(last)
                elif family == "changes":
                    change = change_format.decode(key, value)
                    last[0] = change.commit_time or change.stamp
        return sorted(found)

    async def judge(self):
        reader, history = Reader(self.store), self.history()

        async def restored(table, moment, reader=reader):
            async with reader.state(moment) as whole:
                found = {key: item async for batch in whole.items() for key, item, _ in batch}
            then = held(history, table, moment)
            if found != then:
                raise PromiseBroken(f"at {moment} it was {then}, and is restored as {found}")
            return [orjson.loads(item) for item in found.values()]

        stored = {pin.name: pin for pin in (await reader.retained_points())[0]}
        for name in (*self.backups, *(table.name for table in TABLES)):
            await restored(stored[name].table, stored[name].moment)
        lines = [timeline for timeline in (await reader.timelines())[0] if timeline.days]
        assert len(lines) == len(TABLES), "a timeline was given up"
        first = max(timeline.earliest for timeline in lines)
        last = min([(await reader.window(timeline)).latest for timeline in lines])
        near = sorted(
            {time + off for time, _, _ in history for off in (-1, 0) if first < time <= last}
        )
        instants = self.world.random.sample(near, min(len(near), INSTANTS))
        for stamp in instants:
            items = [i for of in lines for i in await restored(of.table, Moment(of.name, stamp))]
            money = sum(bank.item_of(each)[1] for each in items if "account" in each["sk"]["S"])
            if money != bank.BALANCE * len(bank.ACCOUNTS):
                raise PromiseBroken(f"a transfer is restored half at {stamp}: {items}")
        by_bundles = 0
        for store in self.earlier:
            then, by_segments = Reader(store), Reader(store, by_watermarks=False)
            for timeline in (await then.timelines())[0]:
                if timeline.days and (window := await then.window(timeline)):
                    await restored(timeline.table, Moment(timeline.name, window.latest), then)
                    by_bundles += window != await by_segments.window(timeline)
        bases = sum("/bases/" in name for name in self.store.objects)
        counts = {"instants": len(instants), "backups": len(self.backups), "bases": bases}
        return counts | {"by bundles": by_bundles}


def held(history, table, moment):
    then = {key: item for time, key, item in history if time <= moment.stamp}
    return {k: item for k, item in then.items() if item and identifier_of(k) == table.identifier}


def run(seed: int) -> Report:
    """Run one seed. Whatever it raises tells the seed."""
    one, names = ArchiveRun(seed), random.Random(seed)
    with pytest.MonkeyPatch.context() as patch, cluster_run.ending(one.world):
        patch.setattr(uuid, "uuid4", lambda: uuid.UUID(int=names.getrandbits(128)))
        for each in SMALLER:
            patch.setattr(*each)
        faults = one.storm()
        try:
            restored = virtual_time.run(one.judge())
        except NotRestorable as error:
            raise PromiseBroken(str(error)) from error
        seen = one.bank.commands.done, one.cluster.observer.counts
        return Report(seed, one.world.trace_hash(), one.world.events, restored, faults, *seen)
