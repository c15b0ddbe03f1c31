"""One seed of triggers: the bank of `bank.py` on a streamed table, while nodes and a function fail.

One trigger begins at the stream's start, and has its groups changed. Two are made amid the storm:
one from then on, one with the items that exist. Each must get every change that it is owed, and no
other. An item's changes come in order: a repeat may go back, but nothing is passed over, and the
last one stands.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections import defaultdict
from dataclasses import replace

import orjson

from simulation import cluster_checks, cluster_run
from simulation.cluster_run import Report
from simulation.cluster_world import CONSOLE, ClusterWorld, Shape
from simulation.machines.faults import EVERYTHING, Faults, Rhythm
from simulation.promise import PromiseBroken
from simulation.transactions import bank
from simulation.transactions.bank_world import BankWorld
from simulation.transactions.transaction_run import SPREAD_STREAMED
from simulation.workloads import CALLER, FOLLOWED
from stator_core.errors import ServiceUnavailable
from stator_core.features.triggers import outcomes
from stator_core.features.triggers.outcomes import Outcome
from stator_core.model.feeds.stream import stamp_of_sequence_number
from stator_core.model.keys import keys
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.feeds.feed_maintenance import has_delivered
from stator_node.engine.supervisor.table_work import ClusterTableWork
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.interfaces import StorageFailed
from stator_node.roles.control import ClusterData
from support.triggers.triggering import control_role, trigger_on

STORM_SECONDS = 2.5
CLIENTS = [(bank.WRITES, 0.04)] * 2
COMMANDS = {"split": 6, "merge": 1, "transfer": 2, "learner": 1, "change": 1}
TABLE = SPREAD_STREAMED


class TriggerRun:
    def __init__(self, seed):
        timing = {"election_timeout": 400, "heartbeat_interval": 100, "clock_drift_max": 40}
        settings = replace(cluster_run.shape_of(seed).settings, **timing)
        shape = Shape(nodes=3 + seed % 2, supervised=True, settings=settings)
        self.cluster = ClusterWorld(seed, shape, (TABLE, FOLLOWED))
        self.world, self.bank = self.cluster.world, BankWorld(self.cluster)
        self.cluster.call, self.cluster.on_supervisor = self._call, self._keep
        self.taken = defaultdict(lambda: defaultdict(list))  # records, by trigger and stored key
        self.before_latest = None  # no stamp had been greater when that trigger was in force
        self.is_stormy = False

    async def _call(self, definition, event, confirm):
        """It takes records when they arrive, and its answer may be late or lost."""
        chance, count = self.world.random, len(event.records)
        fate = chance.random() if self.is_stormy else 1
        done = 0 if fate < 0.3 else chance.randrange(count) if fate < 0.4 else count
        deliverer = confirm.__self__
        by = {"partition": deliverer.source.partition_id, "groups": deliverer._trigger.groups}
        for record in orjson.loads(event.json())["Records"][:done]:
            key = keys.item_key(TABLE, record["dynamodb"]["Keys"])
            self.taken[definition.uuid][key].append(record["dynamodb"] | by)
        await asyncio.sleep(chance.expovariate(1 / (0.3 if chance.random() < 0.1 else 0.01)))
        if fate < 0.5:
            return outcomes.failed("no", done if fate < 0.4 else 0, is_away=fate < 0.15)
        return Outcome(count)

    def _keep(self, node, catalog, view, supervisor):
        work = ClusterTableWork(catalog, view, supervisor)
        life = TableLifecycle(catalog, work, node.time, delay_seconds=0.0, account=CALLER.account)
        data = ClusterData(view, PartitionCalls(view, node.time, lambda: 0.5), supervisor, set)
        self.tables = catalog.tables
        _, kept = control_role(node.disk, catalog, life, data, node.time, self._call)
        self.service = kept.service
        self.bank.start("s", self.service.run())
        self.bank.start("s", self._administer(self.service, node.time))

    async def _administer(self, service, clock):
        chance = self.world.random
        starts = {"all": {"start": 0}, "items": {"has_items": True}, "latest": {}}
        while True:
            await asyncio.sleep(chance.uniform(0.1, 0.5))
            missing = [name for name in starts if name not in service.triggers]
            how = {"groups": chance.randint(1, 3), "batch_size": chance.choice((1, 3, 100))}
            with contextlib.suppress(ServiceUnavailable, StorageFailed):
                if missing and self.bank.ledger.writes and self.tables[TABLE.name].is_served:
                    how |= starts[missing[0]] | {"bisects": chance.random() < 0.5}
                    await service.save(trigger_on(TABLE, missing[0], clock.now(), **how))
                elif self.is_stormy and not missing and chance.random() < 0.3:
                    old = service.triggers["all"]
                    await service.save(replace(old, feed=replace(old.feed, groups=how["groups"])))
            if self.before_latest is None and "latest" in service.triggers:
                if service.statuses["latest"].is_settled:
                    self.before_latest = max(it.product.host.stamps.last for it in self._running())

    def _running(self):
        return [each for each in self.cluster.machines if each.product is not None]

    def storm(self):
        kinds = EVERYTHING if self.world.seed % 4 else {"slow disk": 1}
        peers = tuple(self.cluster.identities)
        faults = Faults(self.world, kinds, rhythm=Rhythm(0.4, 0.4), spared={CONSOLE}, peers=peers)
        self.bank.open()
        self.bank.need(lambda: "" if self.tables[TABLE.name].is_served else "it is not ACTIVE")
        self.bank.admit({"g1": CLIENTS})
        self.is_stormy = True
        self.cluster.run(0.6)
        self.bank.commands.weights = COMMANDS
        faults.begin()
        self.cluster.run(STORM_SECONDS)
        faults.end()
        self.is_stormy = False
        self.bank.need(lambda: "" if self.before_latest else "a trigger is not in force")
        self.cluster.run(0.2)
        self.bank.close()
        return faults.happened

    def judge(self):
        feeds, items = cluster_checks.feeds_of(self.cluster, TABLE)
        stamps = defaultdict(list)
        for change in sorted(change for feed in feeds for change in feed.changes):
            stamps[change.item_key].append(change.stamp)
        self.bank.need(self._why_not_delivered, 30)
        for key, its in stamps.items():
            check_changes(its, self.taken["all"][key], 0)
            check_changes(its, self.taken["latest"][key], self.before_latest)
            last = [each.get("NewImage") for each in self.taken["items"][key][-1:]] or [None]
            if last != [orjson.loads(items[key]) if key in items else None]:
                raise PromiseBroken(f"an item that exists ends as {last}, not {items.get(key)}")
        counts = {name: sum(map(len, its.values())) for name, its in self.taken.items()}
        return counts | {"changes": sum(map(len, stamps.values())), "partitions": len(feeds)}

    def _why_not_delivered(self):
        for node, hosted in self.cluster.hosted():
            state = hosted.state
            if state is not None and hosted.raft.leads and state.table.name == TABLE.name:
                is_filled = all(each.filled is None for each in state.cursors)
                fed = (node.product.feeder.reached(hosted.partition_id, it) for it in state.cursors)
                state = replace(state, cursors=tuple(fed))
                if not (is_filled and has_delivered(node.product.host.store, state)):
                    return f"partition {hosted.partition_id} waits: {self.service.statuses}"
        return cluster_checks.why_not_calm(self.cluster)


def check_changes(stamps, records, owed_after):
    """`stamps` are those of one item's changes."""
    taken = [stamp_of_sequence_number(each["SequenceNumber"]) for each in records]
    if not set(taken) <= set(stamps):
        raise PromiseBroken(f"a change that never was is delivered: {set(taken) - set(stamps)}")
    places, owed = [*map(stamps.index, taken)], sum(each <= owed_after for each in stamps)
    # Before it was in force, each partition has begun where it heard of it.
    before, last, reached = owed - 1, None, {}
    for place, record in zip(places, records, strict=True):
        sender = record["partition"], record["groups"]
        if last is not None and sender[0] != last[0] and sender[1] != last[1]:
            # A parent with new groups repeats, while its child still goes on with the old ones.
            before = max(before, reached.get(sender, before))
        if place > max(before + 1, owed):
            raise PromiseBroken(f"an item's changes come out of order: {places}")
        before, last, reached[sender] = place, sender, place
    if owed < len(stamps) and places[-1:] != [len(stamps) - 1]:
        raise PromiseBroken(f"an item's last change is not the last of {len(stamps)}: {places}")


def run(seed: int) -> Report:
    """Run one seed. Whatever it raises tells the seed."""
    one = TriggerRun(seed)
    with cluster_run.ending(one.world):
        faults = one.storm()
        counts = one.judge()
        seen = one.bank.commands.done, one.cluster.observer.counts
        return Report(seed, one.world.trace_hash(), one.world.events, counts, faults, *seen)
