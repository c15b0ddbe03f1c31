"""One seed: table files fill a new global index, while clients write and faults and splits come.

In the end the index must hold just what follows from the table's items, on every replica.
"""

from __future__ import annotations

import asyncio
import contextlib
import random
import uuid
from collections import Counter
from dataclasses import replace

import orjson
import pytest

from simulation import cluster_checks, cluster_run
from simulation.cluster_observer import owned_content
from simulation.cluster_run import Report
from simulation.cluster_world import CONSOLE, ClusterWorld, Shape
from simulation.commands import Commands
from simulation.machines.faults import EVERYTHING, Faults, Rhythm
from simulation.promise import PromiseBroken
from simulation.transactions.bank_world import BankWorld
from simulation.workloads import CALLER, SPREAD, execute, execute_until_done
from stator_core.engine.ingestion import index_files
from stator_core.errors import DynamoDBError
from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import identifier_of
from stator_node.engine.feeds import index_feeder, index_reading, index_rounds
from stator_node.engine.feeds.portions import Limit
from stator_node.engine.ingestion import file_sinks
from stator_node.engine.supervisor.table_work import ClusterTableWork
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.encryption.key_layout import ENCRYPTED
from stator_node.interfaces import StorageFailed
from support.table_bodies import attributes, index

ITEMS, VALUES = 48, 12
STORM_SECONDS = 4.0
WRITE_SECONDS = 0.04  # from one write to the next, in the mean
STAGED_SECONDS = 0.3  # for which a staged file waits, in the mean: a real one takes its time
COMMANDS = {"split": 4, "transfer": 4, "learner": 1, "change": 1, "nothing": 4}
ADD = {
    "TableName": SPREAD.name,
    "AttributeDefinitions": attributes(value="S"),
    "GlobalSecondaryIndexUpdates": [{"Create": index("by-value", "value")}],
}
# So that a few dozen items make several rounds, each of several files.
SMALLER = (
    (index_files, "SAMPLE_BYTES", 1),
    (index_files, "REST_BYTES_MIN", 1),
    (index_feeder.IndexConsumer, "limit", Limit(2)),
    (index_reading, "STEP_ITEMS", 4),
    (index_rounds, "PORTION_BYTES", 1),
    (index_rounds, "ROUND_BYTES", 1200),
    (index_rounds, "ROUND_SECONDS_MAX", 10.0),
    (index_rounds, "PAUSE_SECONDS_MIN", 0.05),
    (index_rounds, "PAUSE_FACTOR", 0),
    (file_sinks, "RUN_BYTES", 700),
    (file_sinks, "FILE_SECONDS", 5.0),
)


def key_of(number):
    return {"pk": {"S": f"item-{number}"}, "sk": {"S": "0"}}


class IndexRun:
    def __init__(self, seed):
        settings = replace(
            cluster_run.shape_of(seed).settings,
            election_timeout=400,
            heartbeat_interval=100,
            clock_drift_max=40,
        )
        shape = Shape(nodes=3 + (seed % 4 == 3), supervised=True, settings=settings)
        self.cluster = ClusterWorld(seed, shape, (SPREAD,))
        self.world, self.bank = self.cluster.world, BankWorld(self.cluster)
        places = [keys.hash_place(SPREAD, key_of(number)) for number in range(ITEMS)]
        self.commands = Commands(self.cluster, sorted(places))
        self.commands.weights = {"nothing": 1}
        self.cluster.on_supervisor = self._serve
        self.is_stormy = False
        self.counts = Counter()

    def _serve(self, node, catalog, view, supervisor):
        """In each life of the supervisor."""
        # The table has not got its identifier from the catalog.
        next(each for each in catalog.identifiers() if each > SPREAD.identifier)
        work = ClusterTableWork(catalog, view, supervisor)
        self.catalog = catalog
        self.life = TableLifecycle(
            catalog, work, node.time, delay_seconds=0.0, account=CALLER.account
        )
        if self.table.global_indexes:
            node.loop.call_soon(self.life.resume)

    @property
    def table(self):
        return self.catalog.tables[SPREAD.name]

    async def _put_all(self):
        puts = [
            {"PutRequest": {"Item": key_of(number) | {"value": {"S": str(number % VALUES)}}}}
            for number in range(ITEMS)
        ]
        for first in range(0, ITEMS, 24):
            body = {"RequestItems": {SPREAD.name: puts[first : first + 24]}}
            await execute_until_done(self.cluster.console, "BatchWriteItem", body)

    async def _write(self):
        """An item goes, moves within the index, leaves it, or changes in its place."""
        chance = self.world.random
        while self.is_stormy:
            number, body = chance.randrange(ITEMS), {"TableName": SPREAD.name}
            value = chance.choice((number, number, chance.randrange(VALUES))) % VALUES
            more = chance.choice(({}, *[{"value": {"S": str(value)}}] * 4))
            item = key_of(number) | more | {"n": {"N": str(self.counts["writes"])}}
            asked = ("PutItem", body | {"Item": item})
            if chance.random() < 0.2:
                asked = ("DeleteItem", body | {"Key": key_of(number)})
            with contextlib.suppress(DynamoDBError):
                await execute(self.cluster.console, *asked)
                self.counts["writes"] += 1
            await asyncio.sleep(chance.expovariate(1 / WRITE_SECONDS))

    async def _add_index(self):
        with contextlib.suppress(StorageFailed):
            self.life.operations()["UpdateTable"](ADD, CALLER)

    def storm(self):
        cluster, bank = self.cluster, self.bank
        self.commands.begin()
        bank.need(lambda: "" if cluster_run.is_served(cluster) else "the table is not served")
        bank.need(lambda: "" if self.table.status == "ACTIVE" else "the table is not ACTIVE")
        putting = bank.start(CONSOLE, self._put_all())
        bank.need(lambda: "" if putting.done() else "the items are not put")
        self.is_stormy = True
        writing = bank.start(CONSOLE, self._write())
        bank.start("s", self._add_index())
        bank.need(lambda: "" if self.counts["staged"] else "no file is staged")
        self.commands.weights = COMMANDS
        # Where nodes are often away, little goes by files.
        kinds = EVERYTHING if self.world.seed % 2 else {"freeze": 2, "kill": 1, "power cut": 1}
        rhythm = Rhythm(0.6, 0.4) if self.world.seed % 2 else Rhythm(1.5, 0.4)
        peers = tuple(cluster.identities)
        faults = Faults(self.world, kinds, rhythm=rhythm, spared={CONSOLE}, peers=peers)
        faults.begin()
        # Later writes would mend what a file has spoiled.
        cluster.run(self.world.random.uniform(0.2, 1) * STORM_SECONDS)
        self.is_stormy = False
        faults.end()
        self.commands.begin_calm()
        bank.need(lambda: "" if writing.done() else "a client waits")
        bank.need(lambda: "" if self.table.global_indexes[0].status == "ACTIVE" else "not ACTIVE")
        bank.need(self._files_left)
        bank.need(lambda: cluster_checks.why_not_calm(cluster))
        return faults.happened

    def _files_left(self):
        bounds = (b"kept/", b"kept0"), (ENCRYPTED + b"kept/", ENCRYPTED + b"kept0")
        disks = [node.disk for node in self.cluster.machines]
        left = [key for disk in disks for each in bounds for key, _ in disk.cursor("meta", *each)]
        return f"table files stay behind: {left}" if left else ""

    def judge(self):
        found = cluster_checks.replicas_of(self.cluster)
        cluster_checks.check_equal(found)
        stored = {
            key: orjson.loads(item_format.payload_of(key, value))
            for node, hosted in cluster_checks.found_leaders(found)
            for family, key, value in owned_content(node.disk, hosted.state)
            if family == "items"
        }
        (added,) = self.table.global_indexes
        entries = {key: it for key, it in stored.items() if identifier_of(key) == added.identifier}
        items = [it for key, it in stored.items() if key not in entries and "value" in it]
        wanted = {keys.entry_key(self.table, added, item): item for item in items}
        if wrong := [key for key in entries | wanted if entries.get(key) != wanted.get(key)]:
            pairs = [(entries.get(key), wanted.get(key)) for key in wrong]
            raise PromiseBroken(f"the index has other entries than the items give: {pairs}")


def run(seed: int) -> Report:
    """Run one seed. Whatever it raises tells the seed."""
    one, names, stage = IndexRun(seed), random.Random(seed), file_sinks._Staging.stage

    async def stage_slowly(*arguments):
        built = await stage(*arguments)
        one.counts["staged"] += 1
        await asyncio.sleep(one.world.random.expovariate(1 / STAGED_SECONDS))
        return built

    with pytest.MonkeyPatch.context() as patch, cluster_run.ending(one.world):
        patch.setattr(uuid, "uuid4", lambda: uuid.UUID(int=names.getrandbits(128)))
        patch.setattr(file_sinks._Staging, "stage", stage_slowly)
        for each in SMALLER:
            patch.setattr(*each)
        faults = one.storm()
        one.judge()
        seen = one.commands.done, one.cluster.observer.counts
        return Report(seed, one.world.trace_hash(), one.world.events, one.counts, faults, *seen)
