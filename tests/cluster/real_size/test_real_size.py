"""A pool with real volumes and memory limits keeps every item of a large table through its life.

`make test-real-size` sets `STATOR_GIGABYTES`. Without it the table is tiny, and is split by hand.
Two things are not as they are by default. Partitions do not split for their load, or none would
reach the size at which it splits. And the index and the stream begin after the first fill, whose
change records would double the disk that the run needs.
"""

import contextlib
import os
import shutil
import time
from functools import partial

import pytest

from cluster.real_size import large_table, resources
from cluster.real_size.large_table import NAME, LargeTable
from cluster.separate import ZONES
from cluster.subjects import RECOVERY, create, create_history
from cluster.whole_pool import PAUSE_SECONDS, ask, history_load
from cluster.zoned_pool import ADMINISTRATOR, ZonedPool, key_file, until
from released.releases import LATEST, environment, start_as
from stator_core.engine.placement.types import Configuration
from support.history_clients import Boto3ApiClient
from support.history_load import judged_load

pytestmark = [pytest.mark.long, pytest.mark.thorough, pytest.mark.timeout(0)]

TABLE_BYTES = float(os.environ.get("STATOR_GIGABYTES", "0.02")) * 1e9
SPLIT_BYTES = Configuration().split_bytes
FIRST_BYTES = 0.96 * min(TABLE_BYTES, SPLIT_BYTES)  # The release writes these.
# By the formula of `docs/production/sizing.md`. Later items are in the stream too.
VOLUME_BYTES = int(((2 * TABLE_BYTES - FIRST_BYTES) * 1.1 + 0.8e9) / 0.75) // 4096 * 4096
MEMORY_BYTES = {"node": 2 << 30, "gateway": 512 << 20, "supervisor": 512 << 20}
SECONDS = 180 + TABLE_BYTES / 3e6  # that any one step may take
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
RESTORED = "Restored"


@pytest.fixture
def pool(tmp_path):
    """A pool of the last release, with encryption and an archive."""
    with contextlib.ExitStack() as stack:
        pool = ZonedPool(tmp_path)
        volumes = [each.data for each in pool.nodes.values()]
        for each in volumes:
            stack.enter_context(resources.volume(each, VOLUME_BYTES))
        limits = {}
        for pod in pool.pods:
            limit = resources.MemoryLimit(pod.folder.name, MEMORY_BYTES[pod.data.name])
            limits[pod] = stack.enter_context(contextlib.closing(limit))
            pod.launcher, pod.environment = limit.launcher, pod.environment | environment(LATEST)
        pool.measured = partial(resources.measured, limits=limits, volumes=volumes)
        keys = [f"--{it}={key_file(tmp_path / it)}" for it in ("encryption-key", "archive-keys")]
        pool.give("node supervisor", *keys, f"--archive=file://{tmp_path}/archive")
        pool.give("supervisor gateway", f"--pool-key={key_file(tmp_path / 'pool-key')}")
        pool.give("supervisor", "--split-operations=1000000")
        stack.enter_context(pool).start()
        pool.wait_until_whole()
        yield pool


def test_every_item_survives_an_upgrade_a_split_a_lost_volume_and_a_restore(pool):
    api, table = pool.api, LargeTable(pool)
    create(api, NAME)
    with pool.measured("the release is filled"):
        table.fill_to(FIRST_BYTES)
    first_count = table.count
    with pool.measured("the release fills an index"):
        api("UpdateTable", TableName=NAME, **large_table.NEW_INDEX)
        wait_until_active(api, NAME)
    changed = api("UpdateTable", TableName=NAME, StreamSpecification=STREAM)["TableDescription"]
    with pool.measured("the release archives the table"):
        api("UpdateContinuousBackups", TableName=NAME, **RECOVERY)
        wait_until_restorable(api)

    clients = [Boto3ApiClient(each.url, ADMINISTRATOR) for each in pool.gateways.values()]
    with (
        judged_load(clients, pool.folder, 2, table=NAME, pause_seconds=PAUSE_SECONDS) as load,
        table.changing(),
    ):
        with step(pool, load, "the upgrade"):
            upgrade(pool)
        with step(pool, load, "the rest of the fill, and the split"):
            split(pool, table)
        with step(pool, load, "a lost volume"):
            lose_volume(pool, ZONES[0])

    with pool.measured("the table, its index and its stream are compared"):
        table.compare_stream(changed["LatestStreamArn"], first_count)
        items_of_the_load = table.compare(NAME)
    create_history(api)
    with history_load(pool) as load:
        with step(pool, load, "the table is purged"):
            purge(pool, changed["TableId"])
        with step(pool, load, "the restore"):
            restore(pool)
    with pool.measured("the restored table and its index are compared"):
        assert table.compare(RESTORED) == items_of_the_load
    print(f"{table.count:,} items, of which {len(table.changed):,} were replaced or deleted")
    pool.assert_no_traceback()
    assert not [it for it in pool.nodes.values() if "differs from its other" in it.ever_written]


@contextlib.contextmanager
def step(pool, load, name):
    began, failed = time.monotonic(), len(load.failed)
    with pool.measured(name):
        yield
        load.wait_for_success()
    pause, failed = load.longest_pause(began), len(load.failed) - failed
    print(f"  {failed} requests failed; the longest time without a write was {pause:.1f} s")


def wait_until_active(api, name):
    def is_active():
        table = api("DescribeTable", TableName=name)["Table"]
        return table["TableStatus"] == table["GlobalSecondaryIndexes"][0]["IndexStatus"] == "ACTIVE"

    until(is_active, f"{name} and its index are ACTIVE", SECONDS)


def wait_until_restorable(api):
    def has_this_moment():
        backups = api("DescribeContinuousBackups", TableName=NAME)["ContinuousBackupsDescription"]
        latest = backups["PointInTimeRecoveryDescription"].get("LatestRestorableDateTime")
        return latest and latest.timestamp() > moment

    moment = time.time()
    until(has_this_moment, "the archive has the table", SECONDS)


def upgrade(pool):
    for pod in reversed(pool.pods):
        assert pod.stop() == 0, pod.written
    for pod in pool.pods:
        start_as(None, pod)
    for pod in pool.pods:
        pod.wait_until_ready()
    pool.wait_until_whole(seconds=SECONDS)


def split(pool, table):
    def partitions():
        return [each for each in pool.steer("status")["partitions"] if each["table"] == NAME]

    (whole,) = partitions()
    table.fill_to(TABLE_BYTES)
    if TABLE_BYTES < SPLIT_BYTES:
        pool.steer("split", str(whole["partition_id"]))
    until(lambda: len(partitions()) > 1, "the table splits", SECONDS)
    pool.wait_until_whole(seconds=SECONDS)


def lose_volume(pool, zone):
    node, lost = pool.nodes[zone], pool.node_in(zone)["node_id"]
    node.kill()
    shutil.rmtree(node.data, ignore_errors=True)  # The mount point stays.
    assert not any(node.data.iterdir())
    node.start()
    pool.steer("remove", lost)
    pool.wait_until_whole(without=lost, seconds=SECONDS)


def purge(pool, table_id):
    """The volumes have no room for a second table, so the first must give its own back."""

    def has_room():
        free = [shutil.disk_usage(each.data).free for each in pool.nodes.values()]
        return min(free) > 1.1 * TABLE_BYTES

    wait_until_restorable(pool.api)
    pool.api("DeleteTable", TableName=NAME)
    until(lambda: pool.api.error("DescribeTable", TableName=NAME), "the deletion", SECONDS)
    ask(pool, "StatorPurgeTable", TableName=NAME, TableId=table_id)
    until(has_room, "the volumes have room again", SECONDS)


def restore(pool):
    names = {"SourceTableName": NAME, "TargetTableName": RESTORED}
    ask(pool, "StatorRestore", **names, UseLatestRestorableTime=True, FullSpeed=True)
    wait_until_active(pool.api, RESTORED)
