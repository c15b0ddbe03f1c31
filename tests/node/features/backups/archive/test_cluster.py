"""The archive of a cluster: leaders, splits, merges, locks, and a supervisor that is lost."""

from __future__ import annotations

import asyncio
import logging

import pytest

from stator_core.engine.partitions.changes import split_body
from stator_core.errors import ServiceUnavailable
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import Moment
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.formats.object_format import NotRestorable
from stator_core.model.formats.transaction_format import Attempt, Effect, Lock, lock_write
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.feeds.sources import HostedSource
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.engine.transport.frame_format import Status
from stator_node.features.backups.archive.cluster import ARCHIVE
from stator_node.features.backups.archive.writing.archivers import Archivers
from stator_node.features.backups.archive.writing.timeline_feed import TimelineFeed
from support.backups.archived_table import ArchivedTable
from support.backups.memory_store import at_once
from support.monitoring.sdk_page import page
from support.small_cluster import SmallCluster
from support.virtual_hosts import run

KEYS = "abcdefgh"


def on_a_cluster(story):
    async def main():
        async with SmallCluster() as cluster:
            await cluster.create_table()
            it = ArchivedTable(cluster)
            await it.put(KEYS, "first")
            await story(cluster, it)

    def test():
        run(main())

    return test


async def split(cluster):
    cluster.leader().partitions[1].propose_change(EntryKind.SPLIT, split_body(2**63, 9))
    await cluster.until(lambda: cluster.has_leader(9))


async def freeze(cluster):
    left = [1, cluster.leader().partitions[1].state.descriptor.range_epoch]
    answer = await cluster.ask(cluster.leader(9).node_id, 9, OperationCode.FREEZE, {"left": left})
    return answer.status is Status.RESULT


def archived_changes(it):
    segments = (objects.read_segment(n, it.archive.objects[n]) for n in it.names("/changes/"))
    return sum(len(list(records)) for _, records in segments)


@on_a_cluster
async def test_a_split_a_merge_and_a_new_leader_leave_no_gap_and_no_double(cluster, it):
    await it.archive_manager.set_recovery(it.table, 35)
    await it.put(KEYS, "whole")
    await split(cluster)
    await it.put(KEYS, "split")
    await asyncio.sleep(1)  # The supervisor spreads the leaders.
    assert await freeze(cluster)
    await cluster.until(lambda: all(9 not in pod.partitions for pod in cluster.pods))
    await it.put(KEYS, "merged")
    await cluster.leader().kill()
    await cluster.until(cluster.has_leader)
    await it.put(KEYS, "led anew")
    await it.check_history()
    await it.archive_manager.compaction.compact()
    assert archived_changes(it) == 4 * len(KEYS)
    assert cluster.leader().partitions[1].state.spans == ()


@pytest.mark.long
@on_a_cluster
async def test_while_the_store_is_away_writes_go_on_and_nothing_is_frozen(cluster, it):
    await it.archive_manager.set_recovery(it.table, 35)
    it.store_is_away()
    await it.put(KEYS, "whole")
    await split(cluster)
    await it.put(KEYS, "split")
    await asyncio.sleep(11)
    await it.put(KEYS, "late")
    assert it.archive_manager.status()["tables"]["Music"]["lag_seconds"] > 10
    metrics = page(cluster.leader().role.families())
    assert "stator_archive_lag_seconds 11." in metrics
    assert not await freeze(cluster)
    it.store_is_away(False)
    await it.check_history()
    await it.put("a", "its sibling is idle")
    await it.check_history()


@pytest.mark.parametrize("seconds_to_bundle", [0, 8])
def test_changes_that_no_segment_has_put_a_freeze_off_until_the_store_is_back(seconds_to_bundle):
    @on_a_cluster
    async def story(cluster, it):
        await it.archive_manager.set_recovery(it.table, 35)
        await split(cluster)
        await asyncio.sleep(8)
        await it.put(KEYS, "split")
        await asyncio.sleep(seconds_to_bundle)
        it.store_is_away()

        assert not await freeze(cluster)

        await it.put(KEYS, "served")
        it.store_is_away(False)
        await asyncio.sleep(3)
        assert await freeze(cluster)
        await cluster.until(lambda: all(9 not in pod.partitions for pod in cluster.pods))
        await it.check_history()

    story()


@on_a_cluster
async def test_a_deposed_archiver_writes_nothing_that_counts(cluster, it):
    held, goes_on = [], asyncio.Event()

    async def hold_the_first(verb, name):
        if verb == "create" and "/changes/" in name and not held:
            held.append(name)
            await goes_on.wait()

    await it.archive_manager.set_recovery(it.table, 35)
    it.archive.before = hold_the_first
    await it.put(KEYS, "old leader")
    await cluster.until(lambda: held)
    cluster.leader().node.host.transfer_all()
    await it.put(KEYS, "new leader")
    await cluster.until(lambda: held[0] in it.archive.objects)
    written = it.archive.objects[held[0]]
    goes_on.set()
    await it.check_history()
    await it.archive_manager.compaction.compact()
    assert (it.archive.objects[held[0]], archived_changes(it)) == (written, 2 * len(KEYS))


@on_a_cluster
async def test_a_backup_has_all_of_a_transaction_that_was_just_answered(cluster, it):
    await split(cluster)
    await it.archive_manager.set_recovery(it.table, 35)
    cluster.leader().node.host.stamps.last += 3_000 << 16
    puts = [{"TableName": "Music", "Item": {"pk": {"S": k}, "v": {"S": "all"}}} for k in KEYS]
    await cluster.execute("TransactWriteItems", TransactItems=[{"Put": each} for each in puts])
    assert cluster.leader(9).partitions[9].commit.open.locks
    await it.archive_manager.retain_now("b", it.table, {})
    await it.put(KEYS, "later")
    assert await it.restored((await it.backup("b")).moment) == dict.fromkeys(KEYS, "all")


@on_a_cluster
async def test_a_supervisor_whose_record_is_lost_finds_retained_points_and_timelines_again(
    cluster, it
):
    point = await it.backup("b")
    await cluster.until(lambda: cluster.view.tables["Music"].is_plain)
    it.store_is_away()
    await cluster.lose_record()
    with pytest.raises(ServiceUnavailable, match="being read"):
        await cluster.execute("ListBackups")
    it.store_is_away(False)
    await cluster.until(lambda: it.archive_manager.retained_points == {"b": point})
    await it.archive_manager.set_recovery(it.table, 7)
    await it.put("a", "second")
    await asyncio.sleep(1)
    window = it.window
    await cluster.lose_record()
    await it.put("b", "third")
    await it.check_history()
    assert it.window._replace(latest=0) == window._replace(latest=0)
    assert await it.restored(point.moment) == dict.fromkeys(KEYS, "first")


@on_a_cluster
async def test_no_timeline_is_opened_while_a_node_has_no_archive(cluster, it):
    del cluster.pods[0].node.requests.reported[ARCHIVE]
    await asyncio.sleep(0.5)
    with pytest.raises(ServiceUnavailable, match="no archive yet"):
        await it.archive_manager.set_recovery(it.table, 35)
    assert it.table.is_plain


@on_a_cluster
async def test_a_store_that_refuses_shows_before_any_backup(cluster, it):
    await cluster.until(lambda: is_said_to_work(cluster))
    it.store_is_away()
    await cluster.begin_supervisor_anew()
    await cluster.until(lambda: it.archive_manager.status()["trouble"])
    assert 'stator_archive_failures_total{reason="StoreAway"} 1' in page(
        it.archive_manager.families()
    )
    it.store_is_away(False)
    await cluster.until(lambda: not it.archive_manager.status()["trouble"])
    assert it.archive.objects == {}


async def drop_packets(*_):
    """As a store behind a firewall does: a request fails only by its timeout."""
    await asyncio.sleep(2)
    raise StoreFailed("timed out")


def is_said_to_work(cluster):
    status = cluster.archive_manager.status()
    return not (status["trouble"] or status["awaited"])


@on_a_cluster
async def test_no_supervisor_vouches_for_a_store_that_has_not_answered_it(cluster, it):
    await cluster.until(lambda: is_said_to_work(cluster))
    it.archive.before = drop_packets
    for _ in range(2):
        await cluster.begin_supervisor_anew()
        assert "has not answered" in cluster.archive_manager.status()["awaited"]
        for _ in range(6):
            await asyncio.sleep(0.5)
            assert not is_said_to_work(cluster)
    it.archive.before = at_once
    await asyncio.sleep(5)
    assert is_said_to_work(cluster)


@on_a_cluster
async def test_a_failure_that_ends_without_an_answer_proves_nothing(cluster, it):
    await cluster.until(lambda: is_said_to_work(cluster))
    problems, it.archive.before = cluster.archive_manager.shared.problems, drop_packets
    with problems.noted("some work"):
        raise StoreFailed("timed out")
    with problems.noted("some work"):
        pass  # It has nothing left to do.
    await asyncio.sleep(1)
    assert not is_said_to_work(cluster)
    it.archive.before = at_once
    await asyncio.sleep(5)
    assert is_said_to_work(cluster)


@on_a_cluster
async def test_the_archive_does_not_work_before_every_storage_node_has_it(cluster, it):
    await cluster.until(lambda: is_said_to_work(cluster))
    del cluster.pods[0].node.requests.reported[ARCHIVE]
    await asyncio.sleep(0.5)
    assert "no archive yet" in it.archive_manager.status()["awaited"]


def test_nodes_log_that_writing_goes_on_only_once_it_has(caplog, monkeypatch):
    async def story(cluster, it):
        await it.archive_manager.set_recovery(it.table, 35)
        await asyncio.sleep(3)
        it.store_is_away()
        await it.put("a", "second")
        await cluster.until(lambda: "writing a bundle waits" in caplog.text)
        await asyncio.sleep(3)
        # With a slow checkpoint, the changes miss a round, which then has nothing to write.
        monkeypatch.setattr(TimelineFeed, "checkpoint", slowed(TimelineFeed.checkpoint))
        await asyncio.sleep(7)
        assert "goes on" not in caplog.text
        it.store_is_away(False)
        await cluster.until(lambda: "writing a bundle goes on" in caplog.text)

    def slowed(call):
        async def slow(*arguments):
            await asyncio.sleep(1)
            return await call(*arguments)

        return slow

    monkeypatch.setattr(Archivers, "relay", lambda *_: None)  # Only changes need a bundle.
    caplog.set_level(logging.INFO, "stator_node.features.backups.archive.problems")
    on_a_cluster(story)()


@on_a_cluster
async def test_a_table_that_has_lost_its_quorum_has_the_window_of_the_store(cluster, it):
    await it.archive_manager.set_recovery(it.table, 35)
    await it.put("a", "second")
    await asyncio.sleep(3)
    cluster.lose_tables()
    await cluster.begin_supervisor_anew()
    await asyncio.sleep(12)
    it.archive_manager.retain("p", it.table, Moment(it.window.timeline, it.window.latest), {})
    assert await it.restored((await it.backup("p")).moment) == it.items


@on_a_cluster
async def test_a_store_that_overwrites_is_named(cluster, it):
    it.archive.create = lambda *_: asyncio.sleep(0, True)
    await cluster.begin_supervisor_anew()
    await cluster.until(lambda: "If-None-Match" in str(it.archive_manager.status()["trouble"]))


@on_a_cluster
async def test_a_checkpoints_watermark_is_below_a_lock_even_one_in_flight(cluster, it):
    await it.archive_manager.set_recovery(it.table, 35)
    host = cluster.leader().node.host
    hosted, prepared_at = host.partitions[1], host.stamps.next(0)
    key = hosted.state.item_bounds()[0]
    lock = Lock(key, Attempt(bytes(16), key), prepared_at, Effect.NONE)
    hosted.commit.stage_together([lock_write(lock)])
    feed = TimelineFeed(HostedSource(host, hosted), it.window.timeline, host.clock)
    checkpoint = await feed.checkpoint(0)
    assert checkpoint.watermark == prepared_at - 1 < checkpoint.stamp


@pytest.mark.long
@on_a_cluster
async def test_without_an_archive_manager_an_idle_sibling_checkpoints_once_a_minute(cluster, it):
    await split(cluster)
    await it.archive_manager.set_recovery(it.table, 35)
    await asyncio.sleep(5)
    cluster.keeping.cancel()
    await it.put("a", "its sibling is idle")
    await asyncio.sleep(50)
    with pytest.raises(NotRestorable, match="lacks the segment"):
        await it.restored(it.history[-1][0])
    before = it.names("/changes/")
    await asyncio.sleep(12)
    await it.check_history()
    assert it.names("/changes/") == before
