"""When changes and existing items leave for a bucket, in virtual time."""

import asyncio
import gzip
import time

import orjson
import pytest

from stator_core.features.triggers import s3
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.feeds import portions
from stator_node.engine.object_store.bucket import NoSuchBucket, StoreFailed
from stator_node.features.triggers.delivery import context
from stator_node.features.triggers.targets import binding
from stator_node.features.triggers.targets.calls import TargetCalls
from support.backups.memory_store import MemoryStore, at_once
from support.one_node import item, key
from support.triggers import lake
from support.triggers.triggering import in_a_cluster, in_one_process, number_of, split

PAD = "x" * 100_000


def bind(music, query=""):
    """Returns the bucket."""
    store = MemoryStore(lake.BUCKET)
    music.function.instead = TargetCalls(store, music.process.clock.now).call
    url = f"s3://{lake.BUCKET}/{lake.PREFIX}?{query}"
    music.kept.functions.of_flags["f"] = binding.target_of(url, {})
    return store.bucket(lake.BUCKET)


def lines(bucket):
    """Of each object, in the order of their writing."""
    return [
        [*map(orjson.loads, gzip.decompress(it).splitlines())] for it in bucket.objects.values()
    ]


def numbers(bucket):
    return [[*map(number_of, each)] for each in lines(bucket)]


def start_an_hour(music):
    """So that none ends during the test."""
    music.process.clock.ahead += 3601 - music.process.clock.now() % 3600


async def put_large(music, *numbers):
    for each in numbers:
        await music.call("PutItem", TableName="Music", Item=item(str(each), n=each, pad=PAD))


@in_one_process
async def test_with_lambdas_defaults_five_minutes_are_one_object_also_over_a_crash(music):
    bucket = bind(music)
    start_an_hour(music)
    await music.map()
    await music.put(*range(150))
    await asyncio.sleep(200)
    bound = music.kept.functions.of_flags["f"]
    await music.restart()
    music.kept.functions.of_flags["f"] = bound
    await music.put(150)
    await asyncio.sleep(90)
    assert not bucket.objects and music.status.progress.problem is None

    await asyncio.sleep(11)
    assert numbers(bucket) == [[*range(151)]]


@in_one_process
async def test_an_object_leaves_at_its_size_and_the_rest_waits_for_its_own_age(music):
    bucket = bind(music, "megabytes=1&seconds=20")
    start_an_hour(music)
    await music.add(batching_window_seconds=300, tumbling_window_seconds=1)
    await put_large(music, *range(9))
    await asyncio.sleep(10)
    await put_large(music, 9, 10, 11)
    await asyncio.sleep(19)
    assert numbers(bucket) == [[*range(10)]]

    await asyncio.sleep(2)
    assert numbers(bucket) == [[*range(10)], [10, 11]]


@in_one_process
async def test_a_clock_that_is_set_back_delays_nothing(music):
    bucket = bind(music, "seconds=5")
    await music.add()
    await music.put(1)
    music.process.clock.ahead -= 1000
    await asyncio.sleep(6)
    assert numbers(bucket) == [[1]]


@in_one_process
async def test_filtered_changes_count_once_and_fill_no_object(music):
    bucket = bind(music, "megabytes=1&seconds=20")
    start_an_hour(music)
    await music.add(patterns=('{"dynamodb": {"Keys": {"pk": {"S": ["a"]}}}}',))
    await put_large(music, 0)
    await asyncio.sleep(3)
    assert music.status.progress.lag_seconds == 0
    await music.put(1)
    await put_large(music, *range(1, 13))
    await music.put(2)
    await asyncio.sleep(19)
    assert not bucket.objects

    await asyncio.sleep(3)
    assert numbers(bucket) == [[1, 2]] and music.status.counts["Filtered"] == 13


@in_one_process
async def test_existing_items_fill_whole_objects_at_once(music):
    bucket = bind(music, "megabytes=1")
    await put_large(music, *range(13))
    await music.add(has_items=True)
    await asyncio.sleep(2)

    assert [*map(len, numbers(bucket))] == [10, 3]
    assert sorted(it for each in numbers(bucket) for it in each) == [*range(13)]


@in_one_process
async def test_existing_items_are_filed_by_the_pools_time_and_not_by_the_machines(music):
    bucket = bind(music)
    start_an_hour(music)
    await music.put(1)
    await music.add(has_items=True)
    await asyncio.sleep(2)

    (name,) = bucket.objects
    assert time.strftime("/%Y/%m/%d/%H/", time.gmtime(music.process.clock.now())) in name


@in_one_process
async def test_a_store_that_fails_or_hangs_is_shown_and_uses_no_retry(music):
    async def missing(*_):
        raise NoSuchBucket("there is no bucket lake")

    bucket = bind(music, "seconds=0")
    await music.add(retries=0, bisects=True)
    bucket.before = missing
    await music.put(1)
    await asyncio.sleep(3)
    assert "there is no bucket lake" in music.status.progress.problem

    bucket.before = lambda *_: asyncio.Event().wait()
    await music.put(2)
    await asyncio.sleep(40)
    assert music.status.progress.problem == "The object store has not answered in 30 s"

    bucket.before = at_once
    await asyncio.sleep(40)
    assert numbers(bucket) == [[1], [2]] and music.status.progress.problem is None


@in_one_process
async def test_a_lost_answer_repeats_records_and_changes_no_object(music):
    async def lose(*_):
        raise StoreFailed("the connection broke")

    bucket = bind(music, "seconds=0")
    start_an_hour(music)
    await music.add()
    bucket.after = lose
    await music.put(1)
    await asyncio.sleep(3)
    assert numbers(bucket) == [[1]]

    await music.put(2)
    bound = music.kept.functions.of_flags["f"]
    await music.restart()
    bucket.after, music.kept.functions.of_flags["f"] = at_once, bound
    await asyncio.sleep(3)
    assert numbers(bucket) == [[1], [1, 2]]


@in_one_process
async def test_only_a_few_objects_are_in_memory_while_the_store_hangs(music):
    bucket, answers, read = bind(music, "seconds=1"), asyncio.Event(), set()
    bucket.before = lambda *_: answers.wait()
    await music.add(groups=10)
    with pytest.MonkeyPatch.context() as patch:
        add = s3.ObjectBatch.add

        def noting(batch, record):
            read.update([] if isinstance(batch, s3.Tally) else [batch])
            return add(batch, record)

        patch.setattr(s3.ObjectBatch, "add", noting)
        for each in range(60):
            await music.put(each, pk=str(each))
        await asyncio.sleep(100)
    assert len(read) == context.OBJECTS_AT_ONCE

    answers.set()
    await asyncio.sleep(10)
    assert sorted(it for each in numbers(bucket) for it in each) == [*range(60)]


@in_one_process
async def test_the_last_changes_of_a_deleted_table_are_written(music):
    bucket = bind(music)
    await music.add()
    await music.put(1)
    await music.call("DeleteTable", TableName="Music")
    await asyncio.sleep(10)
    assert numbers(bucket) == [[1]]


@in_one_process
async def test_a_trigger_that_was_disabled_during_a_read_of_the_disk_forgets_its_target(music):
    bucket, is_loaded = bind(music, "seconds=20"), asyncio.Event()
    start_an_hour(music)
    await music.put(1)
    await music.add(start=0)
    await asyncio.sleep(5)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(portions, "load_range", lambda *_: is_loaded.wait())
        await music.put(2)
        await asyncio.sleep(0.01)
        await music.change(is_enabled=False)
    is_loaded.set()
    await asyncio.sleep(1)

    music.kept.functions.of_flags["f"] = binding.target_of(f"s3://{lake.BUCKET}/new?seconds=0", {})
    await music.change(is_enabled=True)
    await asyncio.sleep(20)
    assert [name.partition("/")[0] for name in bucket.objects] == ["new"]


@pytest.mark.long
def test_the_view_is_the_table_through_splits_and_a_lost_zone(tmp_path):
    async def write_all(music, number):
        for pk in range(12):
            if (pk + number) % 4:
                await music.put(number, pk=str(pk))
            else:
                await music.call("DeleteItem", TableName="Music", Key=key(str(pk)))

    async def story(music):
        async def lose(*_):
            raise StoreFailed("the connection broke")

        bucket = bind(music, "seconds=20")
        await music.put(0, pk="never changed")
        await write_all(music, 0)
        bucket.after = lose
        await music.add(has_items=True)
        await write_all(music, 1)
        await split(music, 1, HASH_SPACE // 3, 101)
        await write_all(music, 2)
        await music.process.leader().kill()
        await music.process.until(lambda: all(map(music.process.has_leader, (1, 101))))
        await asyncio.sleep(1)
        bucket.after = at_once
        await asyncio.sleep(8)
        assert music.status.progress.problem is None  # The new partition waits for no age.
        await write_all(music, 3)
        await asyncio.sleep(21)

        ids = [it["eventID"] for each in lines(bucket) for it in each]
        assert len(ids) > len({*ids})
        lake.save(tmp_path, bucket.objects)
        items = (await music.call("Scan", TableName="Music", ConsistentRead=True))["Items"]
        assert len(items) == 10 and lake.table_now(tmp_path) == lake.in_order(items)

    in_a_cluster(story)()
