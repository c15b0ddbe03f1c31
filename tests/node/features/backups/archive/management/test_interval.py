"""A pool keeps its default interval, and only bundles wait for it."""

import asyncio
import random

import pytest

from simulation.product import limits
from simulation.product.plan import Plan
from simulation.product.run import Run, outcome_of, undisturbed
from simulation.product.steps import backups, tables
from simulation.product.steps.kinds import Scene
from simulation.product.workload import insist
from stator_node.engine.storage.records import Records
from stator_node.features.backups.archive.management.interval import KIND, Interval
from stator_node.memory import MemoryItemStore
from support.backups.archived_node import music
from support.backups.archived_pool import ArchivedPool
from support.virtual_hosts import in_virtual_time


def interval_in(store, chosen=None):
    return Interval(chosen, Records(store, KIND, print))


def test_a_setting_comes_before_the_record_and_that_before_the_default():
    store = MemoryItemStore()
    assert (Interval().seconds, interval_in(store).seconds) == (2, 5)
    interval_in(store, 3).inherit(2)
    assert (interval_in(store).seconds, interval_in(store, 4).seconds) == (2, 4)
    stored = store.get_from("meta", b"archive-interval/default")
    assert b'{"version":1,"record":{"seconds":2}}' in stored


@pytest.mark.parametrize(
    "was_new, is_new, seconds", [(True, True, 5), (False, True, 2), (True, False, 2)]
)
@in_virtual_time
async def test_a_restored_pool_has_the_shorter_default(was_new, is_new, seconds):
    def created(pool, as_new):
        interval = pool.process.archive_manager.shared.interval = interval_in(pool.process.store)
        if not as_new:
            interval.inherit(2)
        return pool

    lost = await created(ArchivedPool(), was_new).make("Music")
    pool = created(await lost.lose(), is_new)
    await pool.restore_all()
    assert interval_in(pool.process.store).seconds == seconds


@pytest.mark.parametrize("waited", [0.1, 2.1, 4.2])
@in_virtual_time
async def test_neither_a_backup_nor_the_latest_restorable_time_waits_for_the_interval(waited):
    it, now = await music(), asyncio.get_running_loop().time
    it.archive_manager.shared.interval = Interval(5)
    await asyncio.sleep(6)
    await it.backup("starts a round")
    for ask in (lambda: it.backup("one"), lambda: it.archive_manager.refresh_windows([it.table])):
        await it.put("a", str(now()))
        await asyncio.sleep(waited)
        began, stamp = now(), it.now()
        await ask()
        assert now() - began < 0.5 and it.archive_manager.stored_window(it.table).latest >= stamp


class Restarted(Run):
    """Restarts a pool's supervisors on empty disks, and writes for ten seconds."""

    async def _main(self):
        self.has_clients, scene, (region,) = False, Scene(self, random.Random(1)), self.regions
        await tables.create_table(scene)
        for each in region.processes("supervisor"):
            with each.down():
                each.lose_disk()
        async with backups.with_recovery(scene, self.focus):
            shown = await self.client.call(region, "StatorDescribeArchive")
            self.counts["interval"] = shown["IntervalSeconds"]
            await asyncio.sleep(2)
            before = set(stored := region.outside.store.archive.objects)
            for _ in range(20):
                await insist(self, self.focus, scene.chance, "put", "cold0")
                await asyncio.sleep(0.5)
            writers = [it[:-16] for it in stored.keys() - before if it.startswith("bundles/")]
            self.counts["bundles"] = max(map(writers.count, writers))


@pytest.mark.long
def test_a_new_pool_writes_a_bundle_every_five_seconds(tmp_path):
    given, seconds = {}, 5
    with undisturbed(), limits.in_force(given):
        outcome = outcome_of(Restarted(Plan(1, (3,), (), given), tmp_path, is_verbose=False))

    assert not outcome.failure, "\n".join([*outcome.journal, outcome.failure])
    assert outcome.counts["interval"] == seconds
    assert 10 / seconds <= outcome.counts["bundles"] <= 10 / seconds + 1
