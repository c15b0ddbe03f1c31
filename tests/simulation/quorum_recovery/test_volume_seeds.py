"""Volumes are copied at different moments amid all kinds of change, and start in any order.

RECOVERY_SEEDS=FIRST-LAST runs other seeds.
"""

import random
from contextlib import suppress

import pytest

from simulation.quorum_recovery.recovery_world import STREAM
from simulation.quorum_recovery.test_recovery_seeds import FIRST, LAST, SHORT_LOGS, Run
from simulation.quorum_recovery.volume_copies import copied_pool
from stator_core.errors import DynamoDBError
from support.table_bodies import create_body

SEEDS = [pytest.param(n, marks=[pytest.mark.thorough] * (n != 2)) for n in range(FIRST, LAST + 1)]

pytestmark = [pytest.mark.long, pytest.mark.parametrize("seed", SEEDS)]


class BusyRun(Run):
    def begin(self):
        self.is_writing = True
        for _ in range(3):
            self.spawn(self.pool.world.nodes["c1"], self.write)

    async def create_or_delete(self):
        with suppress(DynamoDBError):
            if "Other" in self.pool.clients["c1"].view.tables:
                await self.pool.execute("DeleteTable", TableName="Other")
            else:
                await self.pool.execute("CreateTable", **create_body(TableName="Other"))

    def change(self, seconds):
        pool, kind = self.pool, self.chance.random()
        if kind < 0.2:
            node = self.chance.choice([each for each in pool.machines if each.running])
            node.loop.call_soon(lambda: node.product.host.transfer_all())
        elif kind < 0.4:
            self.spawn(pool.world.nodes["c1"], self.create_or_delete)
        elif kind < 0.8 and pool.leader is not None:
            self.spawn(pool.leader.node, self.reshape)
        pool.run(seconds * self.chance.random())

    def copy_and_put_back(self, names):
        """Return the time of the first copy."""
        pool, chance, copies = self.pool, self.chance, {}
        self.begin()
        for _ in range(4):
            self.change(2)
        began, seconds = pool.node(names[0]).host.clock.now(), chance.choice((0.03, 0.3, 3))
        for name in names:
            copies |= pool.copy(name)
            self.change(seconds)
        self.change(2)
        pool.put_back(copies)
        if chance.random() < 0.7:
            pool.restart_others()
            pool.run(0.1)
            self.begin()
        for name in names if chance.random() < 0.5 else chance.sample(names, len(names)):
            pool.start(name)
            pool.run(chance.choice((0, 1, 6)))
        self.is_writing = False
        pool.run(12)
        return began


def test_copies_of_different_moments_end_as_equal_replicas_or_point_to_the_archive(seed):
    chance = random.Random(seed)
    nodes, settings = chance.choice((3, 3, 4, 6)), chance.choice((None, SHORT_LOGS))
    with copied_pool(seed, nodes, settings, has_index=True, **chance.choice(({}, STREAM))) as pool:
        run = BusyRun(pool, chance)
        lost = ["n3"] if nodes == 4 and seed % 2 else []
        if lost:
            pool.lose_zone(*lost)
        left = [each for each in pool.identities if each not in lost]
        names = chance.sample(left, chance.choice((1, 2, *[len(left)] * 3)))
        copied_at = run.copy_and_put_back(names)

        plan = pool.plan()
        print(nodes, names, pool.rewound(), [it["Outcome"] for it in plan["Partitions"]])
        assert set(pool.rewound()) <= set(names)
        if "NO_SURVIVOR" in str(plan["Partitions"]):
            assert "restore the pool from the archive" in str(plan["Warnings"])
        if plan["Partitions"]:
            pool.recover_and_repair(AcceptEmpty=True)
        else:
            pool.replace_volumes(*pool.rewound(), *lost)

        promised = run.promised_keys(plan)
        if len(names) == len(left):
            promised &= {
                key for keys, at in run.acknowledged.items() if at < copied_at for key in keys
            }
        found = pool.scan()
        assert promised <= set(found) and len(found) == len(set(found))
        if not plan["Partitions"]:  # Then nobody was warned of half a transaction.
            assert all(len({key in found for key in keys}) == 1 for keys in run.acknowledged)
            pool.until(lambda: pool.scan(IndexName="by-g") == found, 5)
        pool.put("last")
        pool.create_table("Later")
        assert not pool.rewound()


def test_power_cuts_and_wrong_clocks_are_not_taken_for_copies(seed):
    chance = random.Random(seed)
    with copied_pool(seed, chance.choice((3, 4))) as pool:
        run = BusyRun(pool, chance)
        run.begin()
        for _ in range(10):
            run.change(chance.choice((0.005, 0.05, 4)))
            for node in chance.sample(pool.machines, chance.randint(1, len(pool.machines))):
                chance.choice((node.kill, node.cut_power))()
                node.clock.jump(chance.choice((0,) * 18 + (-60, 60)))
                node.start()
            pool.run(chance.choice((0.001, 3)))
        pool.run(4)

        assert not pool.rewound()
