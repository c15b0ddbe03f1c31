"""One scenario, repeated with a crash before and after each of its requests to the store."""

import asyncio
import itertools

import pytest

from stator_node.features.backups.archive.reading.reader import Reader
from support import virtual_hosts, virtual_time
from support.backups.archived_node import hours_pass, music, restart
from support.backups.archived_table import ArchivedTable
from support.backups.memory_store import MemoryBucket, MemoryStore
from support.small_cluster import SmallCluster

pytestmark = pytest.mark.long


class Doom:
    """From its place on, no request to this bucket gets further until `revive` has begun."""

    def __init__(self, place, bucket, revive):
        self.left, self.revive = place, revive
        self.struck = asyncio.Event()
        bucket.before = bucket.after = self._meet

    async def _meet(self, _verb, _name):
        await asyncio.sleep(0)
        self.left -= 1
        if self.left == -1:
            self.struck.set()
        if self.struck.is_set():
            await asyncio.Future()

    async def through(self, *steps):
        """A step that the crash breaks off is done again, as a client would."""
        for step in steps:
            doing, struck = asyncio.create_task(step()), asyncio.create_task(self.struck.wait())
            await asyncio.wait([doing, struck], return_when=asyncio.FIRST_COMPLETED)
            struck.cancel()
            if self.struck.is_set():
                doing.cancel()
                self.struck.clear()
                await self.revive()
                doing = step()
            await doing


def endpoint_to(archive):
    """The same objects, past the hooks of `archive`."""
    endpoint = MemoryBucket()
    endpoint.objects = archive.objects
    return endpoint


async def back_up_and_judge(it, doom):
    await doom.through(lambda: it.archive_manager.set_recovery(it.table, 1))
    timeline = it.window.timeline
    await doom.through(lambda: it.put("ad", "second"), lambda: it.backup("b"))
    retained = dict(it.items)
    await doom.through(lambda: it.put("be", "third"), it.check_history)
    assert (
        await it.restored(it.archive_manager.retained_points["b"].moment),
        it.window.timeline,
    ) == (
        retained,
        timeline,
    )


def test_one_process_restores_exactly_and_leaves_nothing():
    async def story(place):
        it = await music(days=0)
        it.reader = Reader(endpoint_to(it.archive))
        doom = Doom(place, it.archive, lambda: restart(it))
        await back_up_and_judge(it, doom)
        await doom.through(
            lambda: hours_pass(0.02), lambda: it.archive_manager.set_recovery(it.table, 0)
        )
        await doom.through(lambda: asyncio.sleep(2))
        assert await it.restored(it.archive_manager.retained_points["b"].moment) == it.history[0][1]
        it.archive_manager.release("b")
        await doom.through(lambda: asyncio.sleep(5))
        assert it.names("") == it.names("claims/"), place  # It never takes itself for a copy.
        await doom.through(*[lambda: hours_pass(1)] * 2)
        assert it.archive.objects == {}, place
        return doom.left >= 0

    assert next(n for n in itertools.count() if virtual_time.run(story(n))) > 80


def test_a_leader_leaves_no_gap():
    async def story(place):
        cluster = SmallCluster()
        for pod in cluster.pods:
            pod.object_store = MemoryStore(archive=endpoint_to(pod.object_store.archive))
        async with cluster:
            await cluster.create_table()
            it, leader = ArchivedTable(cluster), cluster.leader()

            async def succeed():
                await leader.kill()
                await cluster.until(cluster.has_leader)

            await it.put("abc", "first")
            doom = Doom(place, leader.object_store.archive, succeed)
            await back_up_and_judge(it, doom)
            return doom.left >= 0

    assert next(n for n in itertools.count() if virtual_hosts.run(story(n))) >= 6
