"""Global indexes of a cluster follow their table: through splits, lost leaders, and with a fill."""

from __future__ import annotations

import asyncio
from typing import Any

import orjson
import pytest

from stator_core.engine.partitions.descriptor import Generation
from stator_core.engine.partitions.merge import freeze_body
from stator_core.engine.partitions.state import index_consumer
from stator_core.engine.placement.types import SplitPartition
from stator_core.errors import InternalServerError, ThrottlingException
from stator_core.model.formats import item_format
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.keys import keys
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.feeds import index_feeder, index_writes, portions, tombstone_sweep
from stator_node.engine.feeds.feed_maintenance import has_delivered
from stator_node.engine.feeds.index_feeder import (
    CALL_SECONDS,
    LAG_SECONDS_MAX,
    IndexFeeder,
)
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.transport.frame_format import Status
from stator_node.movable_clock import MovableClock
from stator_node.pending import Pending
from support import virtual_hosts
from support.small_cluster import QuietCluster, SmallCluster
from support.table_bodies import attributes, index

HALF = HASH_SPACE // 2
BY_GENRE = {
    "AttributeDefinitions": attributes(pk="S", genre="S"),
    "GlobalSecondaryIndexes": [index("by-genre", "genre")],
}
ADD = {
    "TableName": "Music",
    "AttributeDefinitions": attributes(pk="S", genre="S"),
    "GlobalSecondaryIndexUpdates": [{"Create": index("by-genre", "genre")}],
}


def song(number: int, genre: int = 0) -> dict[str, Any]:
    return {"pk": {"S": f"song-{number}"}, "genre": {"S": f"genre-{genre}"}}


async def put(cluster: SmallCluster, *songs: dict[str, Any]) -> None:
    for each in songs:
        while True:
            try:
                await cluster.execute("PutItem", TableName="Music", Item=each)
                break
            except InternalServerError:  # Its outcome is unknown; to put it again does no harm.
                continue


async def told_by(cluster: SmallCluster) -> list[tuple[str, str]]:
    """The songs of the index, with their genres. One that moves may be seen twice, or not."""
    found = await cluster.execute("Scan", TableName="Music", IndexName="by-genre")
    return sorted((item["pk"]["S"], item["genre"]["S"]) for item in found["Items"])


async def follows(cluster: SmallCluster, wanted: dict[str, str]) -> None:
    """Wait until every replica of the index holds this and nothing else."""
    agreed = 0
    async with asyncio.timeout(20):
        while agreed < 6:  # Eventual reads go round the replicas.
            agreed = agreed + 1 if await told_by(cluster) == sorted(wanted.items()) else 0
            await asyncio.sleep(0.02)


async def split(cluster: SmallCluster, identifier: int, place: int) -> None:
    partition = cluster.view.partition_of(identifier, place)
    assert partition is not None
    action = SplitPartition(
        partition.partition_id,
        identifier,
        partition.epochs,
        place,
        cluster.supervisor.next_partition_id,
    )
    assert await cluster.supervisor.carry_out(action)
    await cluster.until(lambda: len(cluster.view.partitions_of(identifier, 0, HASH_SPACE)) > 1)


def leading(cluster: SmallCluster, identifier: int) -> list[HostedReplica]:
    return [
        hosted
        for pod in cluster.pods
        if pod.node is not None
        for hosted in pod.partitions.values()
        if hosted.may_write
        and hosted.state is not None
        and hosted.state.descriptor.table_identifier == identifier
    ]


def test_an_index_follows_puts_changes_and_deletes() -> None:
    async def run() -> None:
        async with QuietCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            await put(cluster, *(song(number) for number in range(40)))
            await put(cluster, *(song(number, 1) for number in range(0, 40, 2)))
            for number in range(0, 40, 4):
                await cluster.execute(
                    "DeleteItem", TableName="Music", Key={"pk": {"S": f"song-{number}"}}
                )
            wanted = {f"song-{n}": f"genre-{1 - n % 2}" for n in range(40) if n % 4}
            await follows(cluster, wanted)
            table = cluster.catalog.tables["Music"]
            (base,) = leading(cluster, table.identifier)
            name = index_consumer(table.global_indexes[0].identifier)
            last = max(key for key, _ in base.commit.store.cursor("changes", b"", b"\xff" * 16))

            def has_noted() -> bool:
                cursor = None if base.state is None else base.state.cursor(name)
                return cursor is not None and cursor.delivered == int.from_bytes(last[8:])

            await asyncio.sleep(index_feeder.SAVE_SECONDS)
            await cluster.until(has_noted)

    virtual_hosts.run(run())


@pytest.mark.long
def test_table_and_index_split_under_writes_and_nothing_is_missed() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            table = cluster.catalog.tables["Music"]
            written: dict[str, str] = {}
            ended = asyncio.Event()

            async def write() -> None:
                number = 0
                while not ended.is_set():
                    each = song(number % 50, number % 7)
                    await put(cluster, each)
                    written[each["pk"]["S"]] = each["genre"]["S"]
                    number += 1
                    await asyncio.sleep(0)

            writing = asyncio.get_running_loop().create_task(write())
            await asyncio.sleep(0.2)
            await split(cluster, table.identifier, HALF)
            await split(cluster, table.global_indexes[0].identifier, HALF)
            await asyncio.sleep(0.3)
            ended.set()
            await writing
            await follows(cluster, written)
            assert len(leading(cluster, table.global_indexes[0].identifier)) == 2

    virtual_hosts.run(run())


def test_a_leader_that_dies_amid_a_fill_is_followed_by_one_that_goes_on() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await put(cluster, *(song(number) for number in range(200)))
            await cluster.execute("UpdateTable", **ADD)
            table = cluster.catalog.tables["Music"]
            await cluster.until(lambda: leading(cluster, table.global_indexes[0].identifier))
            leader = cluster.leader()
            await leader.kill()
            await put(cluster, song(7, 7))
            await leader.start()
            await cluster.active()
            await follows(cluster, {f"song-{n}": f"genre-{7 if n == 7 else 0}" for n in range(200)})

    virtual_hosts.run(run())


@pytest.mark.long
def test_a_fill_that_waits_long_for_its_slices_throttles_no_write_and_misses_no_item(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    class BusyScheduler:
        async def give_way(self, *_: object) -> None:
            await asyncio.sleep(0.3)

    monkeypatch.setattr(portions, "running_scheduler", BusyScheduler)

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            songs = range(2 * index_feeder.BATCH_RECORDS)
            await put(cluster, *(song(number) for number in songs))
            await cluster.execute("UpdateTable", **ADD)
            genre = 0
            while cluster.catalog.tables["Music"].global_indexes[0].status != "ACTIVE":
                await put(cluster, song(0, genre := genre + 1))
                await asyncio.sleep(1)
            assert genre > 2 * LAG_SECONDS_MAX
            await follows(cluster, {f"song-{n}": f"genre-{0 if n else genre}" for n in songs})

    virtual_hosts.run(run())


def test_items_that_contradict_a_new_index_are_left_out_and_hold_up_nothing() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            contradicting: dict[str, dict[str, Any]] = {
                "no key": {},
                "wrong type": {"genre": {"N": "1"}},
                "empty": {"genre": {"S": ""}},
                "too long": {"genre": {"S": "x" * 2_049}},
            }
            for name, members in contradicting.items():
                await put(cluster, {"pk": {"S": name}, **members})
            await put(cluster, song(1))
            await cluster.execute("UpdateTable", **ADD)
            await cluster.active()
            await follows(cluster, {"song-1": "genre-0"})
            # One that comes to fit is taken in.
            await put(cluster, {"pk": {"S": "wrong type"}, "genre": {"S": "jazz"}})
            await follows(cluster, {"song-1": "genre-0", "wrong type": "jazz"})

    virtual_hosts.run(run())


def test_an_index_goes_in_the_middle_of_its_fill() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            await put(cluster, *(song(number) for number in range(100)))
            await cluster.execute("UpdateTable", **ADD)
            identifier = cluster.catalog.tables["Music"].global_indexes[0].identifier
            await cluster.until(
                lambda: cluster.catalog.tables["Music"].global_indexes[0].backfilling
            )
            await cluster.execute(
                "UpdateTable",
                TableName="Music",
                GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-genre"}}],
            )
            await cluster.until(lambda: not cluster.catalog.tables["Music"].global_indexes)
            await put(cluster, song(1, 3))
            assert leading(cluster, identifier) == []
            (base,) = leading(cluster, cluster.catalog.tables["Music"].identifier)
            await cluster.until(lambda: base.state is not None and base.state.cursors == ())

    virtual_hosts.run(run())


def test_writes_are_throttled_while_an_index_takes_nothing_and_go_on_afterwards(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            table = cluster.catalog.tables["Music"]
            stuck = [pod.node.feeder for pod in cluster.pods if pod.node is not None]
            delivers = {feeder: feeder.deliver for feeder in stuck}

            async def refuse(*_: object) -> bool:
                await asyncio.sleep(0.05)
                return False

            for feeder in stuck:
                monkeypatch.setattr(feeder, "deliver", refuse)
                monkeypatch.setattr(feeder, "_lag_seconds_max", 0.3)
            await put(cluster, song(1))
            await asyncio.sleep(0.5)
            with pytest.raises(ThrottlingException) as refused:
                await put(cluster, song(2))
            (reason,) = refused.value.members["throttlingReasons"]
            assert reason["resource"] == f"{table.arn}/index/by-genre"
            (base,) = leading(cluster, table.identifier)
            report = next(
                replica
                for pod in cluster.pods
                if pod.node is not None and base in pod.partitions.values()
                for replica in pod.node.requests.report()["partitions"]
                if replica["descriptor"]["partition_id"] == base.partition_id
            )
            assert report["index_lags"]["by-genre"]["records"] == 1
            assert report["index_lags"]["by-genre"]["seconds"] > 0.3
            for feeder, deliver in delivers.items():
                monkeypatch.setattr(feeder, "deliver", deliver)
            await follows(cluster, {"song-1": "genre-0"})
            await put(cluster, song(2))
            await follows(cluster, {"song-1": "genre-0", "song-2": "genre-0"})

    virtual_hosts.run(run())


def test_an_index_that_has_split_gets_its_entries_at_once() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            await put(cluster, song(0))
            await follows(cluster, {"song-0": "genre-0"})  # The feeder knows one partition now.
            await split(cluster, cluster.catalog.tables["Music"].global_indexes[0].identifier, HALF)
            began = cluster.clock.monotonic()
            for number in range(1, 8):  # One at a time, so that some batch is for the new half.
                await put(cluster, song(number, number))
                await follows(cluster, {f"song-{n}": f"genre-{n}" for n in range(number + 1)})
            assert cluster.clock.monotonic() - began < CALL_SECONDS

    virtual_hosts.run(run())


@pytest.mark.long
def test_a_change_that_waited_for_zones_to_return_throttles_only_if_it_goes_on_waiting(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async def refuse(*_: object) -> bool:
        await asyncio.sleep(0.05)
        return False

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            monkeypatch.setattr(IndexFeeder, "deliver", refuse)
            await put(cluster, song(1))
            for pod in cluster.pods[1:]:
                await pod.kill()
            await asyncio.sleep(LAG_SECONDS_MAX + 1)
            await cluster.pods[1].start()

            await put(cluster, song(2))
            await asyncio.sleep(LAG_SECONDS_MAX - 2)
            await put(cluster, song(3))

            await asyncio.sleep(2.1)
            with pytest.raises(ThrottlingException):
                await put(cluster, song(4))

    virtual_hosts.run(run())


def test_an_index_that_is_behind_takes_whole_batches_without_giving_way():
    async def run():
        async with SmallCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            is_open, turns = asyncio.Event(), []

            async def give_way():
                turns.append(await is_open.wait())

            for pod in cluster.pods:
                pod.node.feeder.share.give_way = give_way
            await asyncio.gather(*(put(cluster, song(number)) for number in range(60)))
            await asyncio.sleep(2)
            is_open.set()
            await follows(cluster, {f"song-{number}": "genre-0" for number in range(60)})
            assert 0 < len(turns) < 60 // index_feeder.STEP_RECORDS

    virtual_hosts.run(run())


def test_a_wall_clock_that_jumps_makes_no_index_late(monkeypatch: pytest.MonkeyPatch) -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            await put(cluster, song(1))
            await follows(cluster, {"song-1": "genre-0"})
            feeders = [pod.node.feeder for pod in cluster.pods if pod.node is not None]
            asked = asyncio.Event()
            delivers = {feeder: feeder.deliver for feeder in feeders}

            async def refuse(*_: object) -> bool:
                asked.set()
                await asyncio.sleep(0.05)
                return False

            for feeder in feeders:
                monkeypatch.setattr(feeder, "deliver", refuse)
            await put(cluster, song(2))
            await asked.wait()
            clock = MovableClock(cluster.clock)
            clock.advance(3_600)
            for feeder in feeders:
                monkeypatch.setattr(feeder, "_clock", clock)

            await put(cluster, song(3))

            for feeder, deliver in delivers.items():
                monkeypatch.setattr(feeder, "deliver", deliver)
            await follows(cluster, {f"song-{number}": "genre-0" for number in (1, 2, 3)})

    virtual_hosts.run(run())


def test_a_write_that_was_evaluated_just_before_a_new_index_is_in_it() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table()
            (base,) = leading(cluster, cluster.catalog.tables["Music"].identifier)
            key, host = keys.item_key(base.state.table, song(1)), cluster.leader().node.host

            def wake_behind_a_write(hosted, wake=host.on_feed_changed):
                """It has no change record, and is still on its way when the fill begins."""
                if hosted is base and base.state.cursors:
                    host.on_feed_changed = wake
                    stored = item_format.encode(key, orjson.dumps(song(1)), 1, 1)
                    base.commit.stage(key, stored, ())
                    base.commit.answer_piggybacked(b"", 0.1)
                wake(hosted)

            host.on_feed_changed = wake_behind_a_write
            await cluster.execute("UpdateTable", **ADD)
            await cluster.active()
            assert await told_by(cluster) == [("song-1", "genre-0")]

    virtual_hosts.run(run())


@pytest.mark.parametrize("has_read", [True, False], ids=["delivering", "reading"])
def test_a_left_half_that_is_stuck_brings_no_removed_entry_back(has_read, monkeypatch) -> None:
    for name in ("ROUND_SECONDS", "BATCH_SECONDS_MAX", "TOMBSTONE_SECONDS"):
        monkeypatch.setattr(tombstone_sweep, name, 0.5)
    stuck, is_released = set(), asyncio.Event()
    honest = (
        index_feeder.IndexConsumer.step if not has_read else index_feeder.IndexConsumer._deliver
    )

    async def held(feed, *given):
        if feed.source.partition_id in stuck and (not has_read or given[0]):
            await is_released.wait()
        await honest(feed, *given)

    monkeypatch.setattr(index_feeder.IndexConsumer, honest.__name__, held)

    async def run() -> None:
        stuck.add(1)
        async with SmallCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            table = cluster.catalog.tables["Music"]
            await put(cluster, song(0))
            await split(cluster, table.identifier, 1)  # The item is the right half's.
            await cluster.execute("DeleteItem", TableName="Music", Key={"pk": {"S": "song-0"}})
            (of_index,) = leading(cluster, table.global_indexes[0].identifier)
            tombstones = lambda: len([*of_index.commit.store.cursor("indexes", b"", b"\xff")])
            await cluster.until(tombstones)
            await asyncio.sleep(3)

            is_released.set()
            await cluster.until(lambda: not tombstones())

            await asyncio.sleep(0.5)
            assert await told_by(cluster) == []

    virtual_hosts.run(run())


@pytest.mark.parametrize("is_confirmed", [False, True], ids=["before", "after its confirmation"])
def test_a_leader_that_was_paused_brings_no_removed_entry_back(is_confirmed, monkeypatch) -> None:
    monkeypatch.setattr(index_writes, "BATCH_SECONDS_MAX", 0.5)
    monkeypatch.setattr(tombstone_sweep, "TOMBSTONE_SECONDS", 0.6)

    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            table = cluster.catalog.tables["Music"]
            await put(cluster, song(0))
            await follows(cluster, {"song-0": "genre-0"})  # The feeder knows the index's leader.
            (paused,) = leading(cluster, table.identifier)
            feeder = cluster.leader(paused.partition_id).node.feeder
            feeder.deliver = lambda *_: asyncio.sleep(0.05, False)
            await put(cluster, song(1))
            # It answers no request, and does not learn that it is replaced.
            paused.stopped, paused.step, paused.tick = True, lambda _: None, lambda: None
            confirmation: Pending[None] = Pending()
            if is_confirmed:
                paused.confirm_lead = lambda: confirmation
            await follows(cluster, {"song-0": "genre-0", "song-1": "genre-0"})
            await cluster.execute("DeleteItem", TableName="Music", Key={"pk": {"S": "song-1"}})
            await asyncio.sleep(1)
            (of_index,) = leading(cluster, table.global_indexes[0].identifier)
            assert await tombstone_sweep.sweep(of_index, cluster.clock.now()) == 1

            del feeder.deliver
            vars(paused).pop("confirm_lead", None)
            confirmation.resolve(None)
            await asyncio.sleep(0.6)

            assert paused.may_propose
            assert await told_by(cluster) == [("song-0", "genre-0")]

    virtual_hosts.run(run())


def test_a_partition_that_is_frozen_for_a_merge_delivers_its_last_changes() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            (base,) = leading(cluster, cluster.catalog.tables["Music"].identifier)
            feeder = cluster.leader(base.partition_id).node.feeder
            feeder.deliver = lambda *_: asyncio.sleep(0.05, False)
            await put(cluster, song(1))
            cluster.supervising.cancel()  # It would thaw the partition.
            base.propose_change(EntryKind.FREEZE, freeze_body(Generation(9, 1), 1))
            await cluster.until(lambda: base.state.frozen_for is not None)
            await asyncio.sleep(0.1)

            del feeder.deliver

            await follows(cluster, {"song-1": "genre-0"})
            assert base.state.frozen_for is not None

    virtual_hosts.run(run())


def test_a_partition_is_frozen_only_once_its_index_takes_its_changes() -> None:
    async def run() -> None:
        async with SmallCluster() as cluster:
            await cluster.create_table(**BY_GENRE)
            (base,) = leading(cluster, cluster.catalog.tables["Music"].identifier)
            leader = cluster.leader(base.partition_id)
            freeze = leader.node_id, base.partition_id, OperationCode.FREEZE, {"left": [9, 1]}
            await put(cluster, song(1))
            await asyncio.sleep(5)
            leader.node.feeder.deliver = lambda *_: asyncio.sleep(0.05, False)
            await put(cluster, song(2))

            assert (await cluster.ask(*freeze)).status is Status.UNAVAILABLE

            del leader.node.feeder.deliver
            await put(cluster, song(3))
            assert (await cluster.ask(*freeze)).status is Status.RESULT

    virtual_hosts.run(run())


THREE_INDEXES = {
    "AttributeDefinitions": attributes(pk="S", genre="S", year="S"),
    "GlobalSecondaryIndexes": [
        index("by-genre", "genre") | {"Projection": {"ProjectionType": "KEYS_ONLY"}},
        index("by-key", "pk", "genre") | {"Projection": {"ProjectionType": "KEYS_ONLY"}},
        index("by-year", "year"),
    ],
}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}


@pytest.mark.parametrize("stream", [{}, STREAM])
def test_writes_that_change_no_index_cost_no_log_entry_and_no_read_for_it(stream):
    async def run():
        async with SmallCluster() as cluster:
            await cluster.create_table(**THREE_INDEXES, **stream)
            await put(cluster, song(1))
            await asyncio.sleep(2)
            (base,) = leading(cluster, cluster.catalog.tables["Music"].identifier)
            store, before, reads = base.commit.store, base.raft.last_index, []
            for pod in cluster.pods:
                for each in pod.node.feeder._global:
                    read = each.reader.changes
                    each.reader.changes = lambda *of, read=read: reads.append(1) or read(*of)
            for plays in range(20):
                await put(cluster, song(1) | {"plays": {"N": str(plays)}})
                await asyncio.sleep(0.1)
            assert (base.raft.last_index - before, len(reads)) == (20, 0)
            assert len(list(store.cursor("changes", b"", b"\xff" * 16))) == (21 if stream else 1)
            await put(cluster, song(1, 2))
            await follows(cluster, {"song-1": "genre-2"})

    virtual_hosts.run(run())


@pytest.mark.parametrize("event", ["election", "split", "many bytes"])
def test_the_cursors_stay_behind_until_there_is_a_reason_to_save_them(event):
    async def run():
        async with SmallCluster() as cluster:
            await cluster.create_table(**THREE_INDEXES, **STREAM)
            identifier = cluster.catalog.tables["Music"].identifier

            def are_saved():
                led = leading(cluster, identifier)
                return led and all(has_delivered(it.commit.store, it.state) for it in led)

            await put(cluster, song(1), song(2), song(1, 1))
            await cluster.execute("DeleteItem", TableName="Music", Key={"pk": song(2)["pk"]})
            await asyncio.sleep(2)
            assert not are_saved()
            if event == "election":
                (base,) = leading(cluster, identifier)
                await next(it for it in cluster.pods if base in it.partitions.values()).kill()
            elif event == "split":
                await split(cluster, identifier, HALF)
            else:
                await put(cluster, *(song(1, 1) | {"text": {"S": it * 200_000}} for it in "ab"))
            await cluster.until(are_saved)
            await follows(cluster, {"song-1": "genre-1"})

    virtual_hosts.run(run())
