"""An object store that is silent or refuses is named within seconds, and a slow one is not."""

import asyncio
from contextlib import suppress

import pytest

from stator_core.problems import Cause
from stator_node.engine.object_store.bucket import AccessRefused, NoSuchObject, StoreFailed
from stator_node.engine.supervisor.pool_problems import pool_problems
from stator_node.features.backups.archive.problems import WatchedObjects
from stator_node.problems import Problems
from support.backups.archived_table import ArchivedTable
from support.backups.memory_store import MemoryBucket, MemoryStore, at_once
from support.small_cluster import QuietCluster
from support.virtual_hosts import run


def watched(story):
    def test():
        bucket, problems = MemoryBucket(), Problems()
        run(story(bucket, WatchedObjects(bucket, problems), problems))

    return test


@watched
async def test_a_silent_store_is_named_until_it_answers(bucket, objects, problems):
    bucket.before = lambda *_: asyncio.sleep(30)
    putting = asyncio.create_task(objects.put("a", b""))
    await asyncio.sleep(9)
    (problem,) = problems
    assert problem.cause is Cause.OBJECT_STORE_FAILING
    assert "has answered no request for" in problem.detail
    await putting
    assert not list(problems)


@watched
async def test_the_problem_lasts_through_timeouts_and_ends_with_the_work(bucket, objects, problems):
    async def time_out(*_):
        await asyncio.sleep(60)
        raise StoreFailed("timed out")

    changes, bucket.before = [], time_out
    problems.listen(lambda: changes.append(any(problems)))
    for _ in range(3):
        with pytest.raises(StoreFailed):
            await objects.put("a", b"")
        await asyncio.sleep(2)
    assert changes == [True]
    await asyncio.sleep(15)
    assert changes == [True, False]


@watched
async def test_a_large_upload_and_one_stalled_request_are_no_problem(bucket, objects, problems):
    changes = []
    problems.listen(lambda: changes.append(list(problems)))
    bucket.before = lambda _, name: asyncio.sleep(30 if name == "slow" else 0)
    await objects.put("slow", bytes(25 << 20))
    stalled = asyncio.create_task(objects.put("slow", b""))
    while not stalled.done():
        with suppress(NoSuchObject):
            await objects.get("missing")
        await asyncio.sleep(3)
    assert changes == []


@watched
async def test_refused_writes_are_named_though_reads_succeed(bucket, objects, problems):
    async def refuse_writes(verb, _):
        if verb == "put":
            raise AccessRefused("check the credentials")

    bucket.before, told = refuse_writes, []
    for _ in range(5):
        with pytest.raises(AccessRefused):
            await objects.put("a", b"")
        await objects.listed("")
        await asyncio.sleep(2.1)
        told.append([each.detail for each in problems])
    assert (told[0], told[-1]) == ([], ["writes of the archive fail: check the credentials"])
    bucket.before = at_once
    await objects.put("a", b"")
    assert not list(problems)


def test_the_one_node_that_lacks_the_store_is_named_by_the_archives_status():
    async def story():
        cluster = QuietCluster()
        views = [MemoryBucket() for _ in cluster.pods]
        for pod, view in zip(cluster.pods, views, strict=True):
            view.objects = cluster.object_store.archive.objects
            pod.object_store = MemoryStore(archive=view)
        async with cluster:
            await cluster.create_table()
            it, manager = ArchivedTable(cluster), cluster.archive_manager
            manager.health.pool_problems = lambda: pool_problems(cluster.view)
            await manager.set_recovery(it.table, 35)
            await it.put("a", "first")
            leader, answers = cluster.leader(), asyncio.Event()
            leader.object_store.archive.before = lambda *_: answers.wait()
            await it.put("a", "second")
            await asyncio.sleep(12)
            message = manager.status()["trouble"]["message"]
            assert f"in {leader.zone}, the object store has answered no request" in message
            answers.set()
            await asyncio.sleep(1)
            assert manager.status()["trouble"] is None

    run(story())
