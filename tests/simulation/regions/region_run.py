"""One seed of a global table in two or three Regions: a plot of `region_scenarios.py`, then calm.

In the end all disks must hold the same items and tombstones, with the same versions. Indexes must
show those items, and items and streams must satisfy `last_writer_checker.py`.
"""

from __future__ import annotations

import asyncio
import contextlib
import random
import uuid
from collections import Counter, defaultdict
from dataclasses import replace

import pytest

from simulation import cluster_run
from simulation.cluster_run import Report
from simulation.cluster_world import ClusterWorld, Shape
from simulation.commands import Commands
from simulation.histories.last_writer_checker import check_item
from simulation.promise import PromiseBroken
from simulation.regions.region_clients import TABLE, UNKNOWN, RegionClients, value_of
from simulation.regions.region_scenarios import PLOTS, copied
from simulation.regions.region_world import OneProcess, ThreeZones
from stator_core.engine.placement import first_partitions
from stator_core.errors import ResourceInUseException, ResourceNotFoundException
from stator_node.engine.ingestion import file_sinks
from stator_node.features.global_tables.replication import copy_receiving, copy_sending
from stator_node.features.global_tables.replication.copy_reading import Sizes
from stator_node.features.global_tables.replication.sender import Sender
from support.table_bodies import create_body

NAMES = ("eu-west-1", "us-east-1", "ap-south-1")
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
CLIENTS = 2  # in each Region
BATCH_WRITES = 4  # so that a few dozen items take many batches
LOOK_SECONDS = 0.1
SECONDS_MAX = 30.0
# With these every new replica is filled by a copy of many runs.
COPYING = (
    (file_sinks, "TABLE_BYTES_MIN", 0),
    (first_partitions, "WRITER_ITEMS", 8),
    (first_partitions, "PARTITIONS_MAX", 2),
    (copy_sending, "SIZES", Sizes(chunk_bytes=100, run_bytes=200, tombstones=3)),
    (copy_receiving, "SILENT_SECONDS", 3.0),
)


class RegionRun:
    """`shape` has the number of zones of each Region, clusters first."""

    def __init__(self, seed, shape, spare_nodes=0):
        times = {"election_timeout": 600, "heartbeat_interval": 200, "clock_drift_max": 60}
        settings = replace(cluster_run.shape_of(seed).settings, **times)
        zones = Shape(gateways=0, supervised=True, settings=settings, poll_seconds=(0.5,))
        first = replace(zones, nodes=zones.nodes + spare_nodes)
        self.cluster = ClusterWorld(seed, first if 3 in shape else Shape(0, 0), ())
        self.world, self.pass_time = self.cluster.world, self.cluster.run
        self.commands = Commands(self.cluster, [1 << 62, 2 << 62, 3 << 62])
        self.commands.weights = {"nothing": 1}
        self.clients, self.faults = RegionClients(self.world), Counter()
        names, endpoints, self.regions = self.world.random.sample(NAMES, len(shape)), {}, []
        for name, count in zip(names, shape, strict=True):
            if count == 1:
                region = OneProcess(name, endpoints, self.world)
            else:
                cluster = ClusterWorld(seed, zones, (), self.world) if endpoints else self.cluster
                region = ThreeZones(name, endpoints, cluster)
            region.on_start = self.admit
            self.regions.append(region)
        self.members = []
        self.copied = set()  # the names of Regions that were filled by a copy
        self.stream = STREAM  # None: the first replica switches it on.

    def admit(self, region):
        for _ in range(CLIENTS):
            region.start(self.clients.keep_writing(region))

    def need(self, why_not):
        """Let time pass until there is no reason left."""
        for _ in range(round(SECONDS_MAX / LOOK_SECONDS)):
            if not why_not():
                return
            self.pass_time(LOOK_SECONDS)
        raise PromiseBroken(f"after {SECONDS_MAX:g} s: {why_not()}")

    def result(self, region, work):
        task = region.start(work)
        if not self.pass_time(SECONDS_MAX, until=task.done):
            raise PromiseBroken(
                f"no answer from {region.name}: {task.get_coro().cr_frame.f_locals}"
            )
        return task.result()

    def ask(self, region, operation, **body):
        """Again and again, while it cannot be done yet."""

        async def insist():
            while True:
                with contextlib.suppress(
                    *UNKNOWN, ResourceInUseException, ResourceNotFoundException
                ):
                    return await region.call(operation, **body)
                await asyncio.sleep(LOOK_SECONDS)

        return self.result(region, insist())

    def create(self, region, **members):
        self.members = [region]
        if self.cluster.machines:
            self.commands.begin()
        self.ask(region, "CreateTable", **create_body(StreamSpecification=self.stream, **members))
        self.need(self.why_not_active)
        ends = {"Enabled": True, "AttributeName": "ends"}
        self.ask(region, "UpdateTimeToLive", TableName=TABLE, TimeToLiveSpecification=ends)
        self.clients.is_open = True

    def add(self, region):
        """Any member is asked. It does not wait for the fill."""
        self.need(self.why_not_active)
        asked, create = self.world.random.choice(self.members), {"RegionName": region.name}
        self.ask(asked, "UpdateTable", TableName=TABLE, ReplicaUpdates=[{"Create": create}])
        self.members.append(region)
        if not file_sinks.TABLE_BYTES_MIN:
            self.copied.add(region.name)

    def why_not_active(self):
        indexes = set()
        for region in self.members:
            shown = self.ask(region, "DescribeTable", TableName=TABLE)["Table"]
            replicas = {r["RegionName"]: r["ReplicaStatus"] for r in shown.get("Replicas", ())}
            replicas[region.name] = shown["TableStatus"]
            indexes.add(tuple(i["IndexStatus"] for i in shown.get("GlobalSecondaryIndexes", ())))
            is_whole = indexes in ({()}, {("ACTIVE",)})
            if not is_whole or replicas != {each.name: "ACTIVE" for each in self.members}:
                return f"{region.name} shows {replicas}, and indexes are {indexes}"
        return ""

    def why_not_equal(self):
        (name, first), *others = (c for region in self.members for c in self._copies(region))
        for other, copy in others:
            if differing := sorted(first.items() ^ copy.items()):
                return f"{name} and {other} differ by {differing[:4]}"
        return "an item does not expire" * any(b'"ends"' in each.payload for each in first.values())

    def _copies(self, region):
        """A run that is repeated may put an item beside its older tombstone, which never counts."""
        for name, copy in region.copies().items():
            for family, key in tuple(copy) if region.name in self.copied else ():
                older = copy.get(("transactions", key))
                if family == "items" and older and older.timestamp < copy[family, key].timestamp:
                    del copy["transactions", key]
            yield name, copy

    def why_not_calm(self):
        reasons = (region.why_not_calm() for region in self.members)
        return self.clients.who_waits() or self.why_not_equal() or "".join(reasons)

    def judge(self):
        self.clients.is_open = False
        self.commands.begin_calm()
        self.need(self.why_not_active)
        self.need(self.why_not_calm)
        items = self._scan(self.members[0], ConsistentRead=True)
        for region in self.members:
            for index in region.catalog.tables[TABLE].indexes:
                if (shown := self._scan(region, IndexName=index.name)) != items:
                    raise PromiseBroken(f"the index in {region.name} has {shown}, not {items}")
        streams = {region.name: self._stream(region) for region in self.members}
        begun_late = self.copied | ({self.members[0].name} if self.stream is None else set())
        for name, writes in self.clients.writes.items():
            own = {region: records[name] for region, records in streams.items()}
            value = value_of(items.get(name))
            for records in (own[each] for each in own if each in begun_late):
                if before_stream := records[0][0] if records else value:
                    records.insert(0, (None, before_stream))
            check_item(name, writes, value, own)

    def _scan(self, region, **body):
        page = self.ask(region, "Scan", TableName=TABLE, **body)
        items = {item["pk"]["S"]: item for item in page["Items"]}
        if len(items) < page["Count"]:
            raise PromiseBroken(f"the index in {region.name} has an item twice: {page}")
        if last := page.get("LastEvaluatedKey"):
            return items | self._scan(region, **body | {"ExclusiveStartKey": last})
        return items

    def _stream(self, region, shown=value_of):
        """By item, as a consumer reads them: parents first."""
        table = self.ask(region, "DescribeTable", TableName=TABLE)["Table"]
        stream, found = {"StreamArn": table["LatestStreamArn"]}, defaultdict(list)
        shards = self.ask(region, "DescribeStream", **stream)["StreamDescription"]["Shards"]
        order = [each["ShardId"] for each in shards if "ParentShardId" not in each]
        for shard in order:
            order += [each["ShardId"] for each in shards if each.get("ParentShardId") == shard]
            start = {"ShardId": shard, "ShardIteratorType": "TRIM_HORIZON"}
            iterator = self.ask(region, "GetShardIterator", **stream, **start)
            for record in self.ask(region, "GetRecords", **iterator)["Records"]:
                change = record["dynamodb"]
                values = shown(change.get("OldImage")), shown(change.get("NewImage"))
                found[change["Keys"]["pk"]["S"]].append(values)
        return found


def run(seed: int, plot=None, shape=None) -> Report:
    """Run one seed, with its own plot and shape unless given. Whatever it raises tells the seed."""
    return play(RegionRun, PLOTS, seed, plot, shape)


def play(kind, plots, seed, plot, shape) -> Report:
    turn, number = divmod(seed, len(plots))
    plot = plot or list(plots)[number]
    one, names = kind(seed, shape or plots[plot][turn % len(plots[plot])]), random.Random(seed)
    with pytest.MonkeyPatch.context() as patch, cluster_run.ending(one.world):
        patch.setattr(uuid, "uuid4", lambda: uuid.UUID(int=names.getrandbits(128)))
        patch.setattr(Sender, "limit", Sender.limit._replace(entries=BATCH_WRITES))
        for setting in COPYING if plot is copied or random.Random(-seed).random() < 0.3 else ():
            patch.setattr(*setting)
        plot(one)
        one.judge()
        seen = one.clients.outcomes, one.faults, one.commands.done, one.cluster.observer.counts
        return Report(seed, one.world.trace_hash(), one.world.events, *seen)
