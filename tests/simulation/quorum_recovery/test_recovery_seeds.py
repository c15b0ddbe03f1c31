"""Nodes are lost amid writes, splits, merges and moves, and the recovery meets faults too.

RECOVERY_SEEDS=FIRST-LAST runs other seeds.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import random
from contextlib import suppress

import pytest

from simulation.quorum_recovery.recovery_world import STREAM, TABLE, item_of, pool_of
from stator_core.engine.placement.types import MergePartitions, SplitPartition
from stator_core.errors import DynamoDBError
from stator_core.model.keys.key_format import hash_of
from stator_core.model.keys.keys import item_key
from stator_core.raft.settings import Settings
from stator_node.interfaces import StorageFailed

FIRST, LAST = map(int, os.environ.get("RECOVERY_SEEDS", "0-19").split("-"))
SEEDS = [pytest.param(n, marks=[pytest.mark.thorough] * (n != 1)) for n in range(FIRST, LAST + 1)]
SHORT_LOGS = Settings(log_entries_kept=5, compact_every=5, snapshot_chunk_bytes=100)


class Run:
    def __init__(self, pool, chance):
        self.pool, self.chance = pool, chance
        self.acknowledged = {}  # by key: when
        self.numbers = itertools.count()
        self.is_writing = True
        self.table = pool.leader.catalog.tables[TABLE]

    def spawn(self, node, work):
        node.loop.call_soon(lambda: node.loop.create_task(work()))

    async def write(self):
        while self.is_writing:
            keys = [f"k{next(self.numbers)}" for _ in range(self.chance.choice((1, 1, 3)))]
            puts = [{"Put": {"TableName": TABLE, "Item": item_of(key)}} for key in keys]
            with suppress(DynamoDBError):
                await self.pool.execute("TransactWriteItems", TransactItems=puts)
                now = self.pool.clients["c1"].view.links.clock.now()
                self.acknowledged[tuple(keys)] = now
            await asyncio.sleep(self.chance.uniform(0, 0.3))

    async def reshape(self):
        supervisor, chance = self.pool.leader.supervisor, self.chance
        identifier = chance.choice((self.table, self.table, *self.table.indexes)).identifier
        parts = self.pool.clients["c1"].view.partitions_of(identifier, 0, 2**64)
        one, *right = parts[chance.randrange(len(parts)) :]
        subject, kind = (one.partition_id, identifier, one.epochs), chance.random()
        with suppress(StorageFailed):
            if kind < 0.2 and len(self.pool.identities) > 3:
                supervisor.membership.drain(chance.choice(sorted(one.node_ids)))
            elif kind < 0.5 and right:
                other = right[0].partition_id, right[0].epochs
                await supervisor.carry_out(MergePartitions(*subject, *other))
            else:
                child = (one.range.start + one.range.end) // 2, supervisor.next_partition_id
                await supervisor.carry_out(SplitPartition(*subject, *child))

    def live_and_lose(self):
        pool, chance, names = self.pool, self.chance, list(self.pool.identities)
        holders = sorted(node.name for node, _ in pool.system_replicas())
        self.lost = chance.sample(holders, 2) if chance.random() < 0.5 else chance.sample(names, 2)
        if len(names) > 4 and chance.random() < 0.4:
            self.lost.append(chance.choice([it for it in names if it not in self.lost]))
        self.kept = [each for each in names if each not in self.lost]
        for _ in range(2):
            self.spawn(pool.world.nodes["c1"], self.write)
        for _ in range(chance.randrange(4, 12)):
            if chance.random() < 0.25:
                pool.world.network.heal()
                pool.world.network.isolate(chance.choice(self.kept))
            if pool.leader is not None:
                self.spawn(pool.leader.node, self.reshape)
            pool.run(chance.choice((0.004, 0.02, 0.3, 1, 2.5)) * chance.random() * 2)
        self.is_writing = False
        restarted = [it for it in (*self.kept, "s1", "s2", "c1") if chance.random() < 0.3]
        pool.stop(*self.lost, *restarted)
        for name in {"s1", "s2"}.intersection(restarted) and ("s1", "s2"):
            pool.world.nodes[name].lose_disk()
        pool.start(*restarted, "s1", "s2")
        pool.lose(*self.lost)

    def recover_with_faults(self, plan):
        pool, chance = self.pool, self.chance

        async def confirm():
            with suppress(DynamoDBError):
                await pool.execute("StatorRecoverQuorum", PlanId=plan["PlanId"], AcceptEmpty=True)

        if chance.random() < 0.7:
            self.spawn(pool.world.nodes["c1"], confirm)
            pool.run(10, until=lambda: pool.node(self.kept[0]).links.hello.excluded)
            pool.run(chance.choice((0.005, 0.03, 0.15)) * chance.random())
            victims = chance.sample([*self.kept, "c1", "s1"], 2)
            pool.stop(*victims)
            pool.start(*victims)
            pool.run(6)
        again = pool.plan(AcceptEmpty=True)
        plan_id = (plan if again["Obstacles"] else again)["PlanId"]
        return pool.ask("StatorRecoverQuorum", PlanId=plan_id, AcceptEmpty=True)

    def promised_keys(self, plan):
        """Those acknowledged before the times shown. A transaction ends some seconds later."""

        def since(key):
            place = f"{hash_of(item_key(self.table, item_of(key))):017x}"
            for each in plan["Partitions"]:
                if each["Name"] == TABLE and each["Range"][0] <= place < each["Range"][1]:
                    return each["MissingSince"] or 0
            return float("inf")

        return {
            key
            for keys, at in self.acknowledged.items()
            if at + (0.01 if len(keys) == 1 else 3) < min(map(since, keys))
            for key in keys
        }


@pytest.mark.long
@pytest.mark.parametrize("seed", SEEDS)
def test_a_recovery_loses_no_more_than_it_has_shown_and_ends_with_three_copies(seed):
    chance = random.Random(seed)
    shape = chance.choice((3, 3, 4, 5, 6)), chance.choice((None, SHORT_LOGS))
    with pool_of(seed, *shape, has_index=True, **chance.choice(({}, {}, STREAM))) as pool:
        run = Run(pool, chance)
        run.live_and_lose()
        plan = pool.plan(AcceptEmpty=True)
        print(run.lost, *plan["Partitions"], plan["Obstacles"], sep="\n")
        if any(each["Outcome"] == "NO_SURVIVOR" for each in plan["Partitions"]):
            assert "restore the pool from the archive" in str(plan["Warnings"])
            return
        if not plan["Obstacles"]:
            done = run.recover_with_faults(plan)
            pool.run(2)
            pool.put("after")
            pool.stop("c1")
            pool.start(*run.lost, "c1")
            # A drained node that held nothing was forgotten before, and may come back.
            pool.until_excluded(*(each["NodeId"].partition(".")[0] for each in done["LostNodes"]))
            pool.run(4)
            pool.put("after their return")
            assert {"after", "after their return"} <= set(pool.scan())
        for name in run.lost:
            pool.lose_volume(name)
        pool.until(lambda: pool.leader and not pool.leader.leadership.why_away())
        membership = pool.leader.supervisor.membership
        for node_id in sorted(membership.draining):  # Otherwise a zone may have no node to use.
            pool.leader.node.loop.call_soon(membership.stay, node_id)
        pool.until_whole()

        found = pool.scan()
        assert len(found) == len(set(found))
        assert run.promised_keys(plan) - set(found) == set()
        pool.put(*(last := [f"last {number}" for number in range(8)]))
        pool.until(lambda: set(last) <= set(pool.scan(IndexName="by-g")))
        pool.create_table("Later")
