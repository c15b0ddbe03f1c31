"""Files fill a new index beside writes, and neither hide a later entry nor bring one back."""

from __future__ import annotations

import asyncio
from collections import Counter

import pytest

from stator_core.engine.ingestion import index_files
from stator_core.engine.partitions.changes import split_body
from stator_core.errors import ThrottlingException
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.keys import keys
from stator_core.model.keys.bounds import bound_of
from stator_node.engine.feeds import index_feeder, index_reading, index_rounds
from stator_node.engine.feeds.index_rounds import IndexRounds
from stator_node.engine.feeds.portions import Limit
from stator_node.engine.ingestion import file_sinks
from stator_node.engine.ingestion.spilled_items import SpilledItems
from stator_node.engine.storage.staged_files.staging import MemoryStaging
from support import virtual_hosts
from support.small_cluster import SmallCluster
from support.table_bodies import attributes, index

SONGS = 24
ADD = {
    "TableName": "Music",
    "AttributeDefinitions": attributes(genre="S"),
    "GlobalSecondaryIndexUpdates": [{"Create": index("by-genre", "genre")}],
}
SMALLER = (
    (index_files, "SAMPLE_BYTES", 1),
    (index_files, "REST_BYTES_MIN", 1),
    (index_feeder.IndexConsumer, "limit", Limit(2)),
)


class Fill:
    """The first two items go through the log, as the sample. `count` has the calls of methods."""

    def __init__(self, cluster, patch):
        self.cluster, self.patch, self.count, self.items = cluster, patch, Counter(), {}
        self.after(MemoryStaging, "ingest")
        self.after(index_feeder.IndexConsumer, "take_items")

    def after(self, kind, name, then=None, at=1):
        """Await `then` after the call of number `at`."""
        method = getattr(kind, name)

        async def call(*arguments, **more):
            result = await method(*arguments, **more)
            self.count[name] += 1
            if then and self.count[name] == at:
                await then()
            return result

        self.patch.setattr(kind, name, call)

    async def put(self, number, **texts):
        item = {name: {"S": text} for name, text in ({"pk": f"{number:02}"} | texts).items()}
        await self.cluster.execute("PutItem", TableName="Music", Item=item)
        self.items[number] = item

    async def change_all(self, pause=0):
        """Each entry goes, moves, or changes in its place."""
        for number in range(SONGS):
            changes = {}, {"genre": "moved"}, {"genre": str(number), "new": "yes"}
            await self.put(number, **changes[number % 3])
            await asyncio.sleep(pause)

    def led(self, *, of_index=False):
        return next(
            hosted
            for pod in self.cluster.pods
            for hosted in (pod.partitions.values() if pod.node else ())
            if hosted.may_write and hosted.state.is_of_index == of_index
        )

    async def add(self):
        await self.cluster.execute("UpdateTable", **ADD)

    async def check(self):
        """As soon as the index is ACTIVE."""
        await self.cluster.active()
        for _ in range(3):  # Eventual reads go round the replicas.
            found = await self.cluster.execute("Scan", TableName="Music", IndexName="by-genre")
            wanted = [each for each in self.items.values() if "genre" in each]
            assert sorted(found["Items"], key=lambda each: each["pk"]["S"]) == wanted
        await self.cluster.until(lambda: not self.files_left())

    def files_left(self):
        pods = [pod for pod in self.cluster.pods if pod.node]
        kept = [each for pod in pods for each in pod.store.cursor("meta", b"kept/", b"kept0")]
        return kept + [place for pod in pods for place in pod.node.walker.staging.places]


def filling(story):
    def test(monkeypatch):
        async def main():
            async with SmallCluster() as cluster:
                await cluster.create_table()
                fill = Fill(cluster, monkeypatch)
                for number in range(SONGS):
                    await fill.put(number, genre=str(number))
                await story(fill)

        for each in SMALLER:
            monkeypatch.setattr(*each)
        virtual_hosts.run(main())

    return pytest.mark.long(test)


@filling
async def test_writes_go_on_through_a_long_round_and_are_in_the_index_when_it_is_active(fill):
    async def slowly(*arguments, deliver=index_feeder.IndexFeeder.deliver):
        await asyncio.sleep(1)
        return await deliver(*arguments)

    async def write_and_wait():
        await fill.change_all(pause=1)
        fill.patch.setattr(index_feeder.IndexFeeder, "deliver", slowly)

    fill.after(file_sinks._Staging, "stage", write_and_wait)
    await fill.add()
    await asyncio.sleep(SONGS)
    for number in range(SONGS, SONGS + 16):  # None is throttled, though changes wait for 24 s.
        await fill.put(number)
        await asyncio.sleep(1)
    await fill.check()
    assert (fill.count["take_items"], fill.count["ingest"]) == (1, 3)


@filling
async def test_an_index_that_stops_after_a_round_throttles_writes(fill):
    async def stop():
        await fill.change_all()
        fill.patch.setattr(index_feeder.IndexFeeder, "deliver", lambda *_: asyncio.sleep(1, False))

    fill.after(file_sinks._Staging, "stage", stop)
    await fill.add()
    await asyncio.sleep(15)
    with pytest.raises(ThrottlingException):
        await fill.put(0)


def overtaken(kind, name, change):
    """A successor delivers newer entries, by the log, while the former sender is held there."""

    async def story(fill):
        async def overtake():
            fill.patch.setattr(IndexRounds, "is_due", lambda *_: False)
            change(fill.led())
            await asyncio.sleep(0.2)
            await fill.change_all()
            await asyncio.sleep(0.5)
            fill.count["overtaken"] += 1

        # So that the index still takes files when the former sender goes on.
        fill.cluster.supervisor.descriptions.has_filled = lambda *_: False
        fill.after(kind, name, overtake)
        await fill.add()
        await asyncio.sleep(5)
        del fill.cluster.supervisor.descriptions.has_filled
        await fill.check()
        assert fill.count["overtaken"] and not fill.count["ingest"]

    return filling(story)


def hand_over(hosted):
    hosted.hand_over(lambda _: True)


def split(hosted):
    hosted.propose_change(EntryKind.SPLIT, split_body(2**63, 99))


STAGED, READ = (file_sinks._Staging, "stage"), (SpilledItems, "take_run")
test_a_former_leader_does_not_get_its_staged_file_in = overtaken(*STAGED, hand_over)
test_a_former_leader_does_not_stage_what_it_has_read = overtaken(*READ, hand_over)
test_the_left_half_of_a_split_does_not_get_its_staged_file_in = overtaken(*STAGED, split)
test_the_left_half_of_a_split_does_not_stage_what_it_has_read = overtaken(*READ, split)


@filling
async def test_a_split_of_the_index_divides_a_run(fill):
    async def split_index():
        split(fill.led(of_index=True))
        await fill.change_all()

    fill.after(*STAGED, split_index)
    await fill.add()
    await fill.check()
    assert (fill.count["take_items"], fill.count["ingest"]) == (1, 6)


@filling
async def test_a_cut_within_one_partition_key_divides_a_run(fill):
    async def cut_index():
        table = fill.cluster.catalog.tables["Music"]
        key = keys.entry_key(table, table.index("by-genre"), fill.items[SONGS // 2])
        at_hash, rest = bound_of(key)
        fill.led(of_index=True).propose_change(EntryKind.SPLIT, split_body(at_hash, 99, rest))
        for number in (3, SONGS - 3):
            await fill.put(number, genre="jazz", new="yes")

    for number in range(SONGS):
        await fill.put(number, genre="jazz")
    fill.after(*STAGED, cut_index)
    await fill.add()
    await fill.check()
    assert fill.cluster.leader(99).partitions[99].state.descriptor.range.start_rest
    assert (fill.count["take_items"], fill.count["ingest"]) == (1, 6)


@filling
async def test_a_successor_repeats_only_one_round(fill):
    async def change_leader():
        hand_over(fill.led())
        await asyncio.sleep(1)

    fill.patch.setattr(index_reading, "STEP_ITEMS", 1)
    fill.patch.setattr(index_rounds, "PORTION_BYTES", 1)
    fill.patch.setattr(index_rounds, "ROUND_BYTES", 100)
    fill.after(*STAGED, change_leader, at=6)
    fill.after(SpilledItems, "spill_if_due")
    await fill.add()
    await fill.check()
    assert fill.count["spill_if_due"] <= SONGS + 2 and fill.count["stage"] < SONGS - 2


@filling
async def test_when_a_zone_goes_the_rest_goes_through_the_log(fill):
    async def lose_a_zone():
        leads = fill.led(), fill.led(of_index=True)
        await next(p for p in fill.cluster.pods if not {*leads} & {*p.partitions.values()}).kill()
        await fill.change_all()

    fill.patch.setattr(file_sinks, "RUN_BYTES", 200)
    fill.after(file_sinks.ClusterFileSink, "write_entries", lose_a_zone)
    await fill.add()
    await fill.check()
    assert fill.count["take_items"] == 1 and fill.count["ingest"] <= 3


@filling
async def test_a_round_without_files_is_not_tried_again_at_once(fill):
    fill.cluster.pods[1].node.free_bytes = lambda: 0
    fill.after(IndexRounds, "run")
    await fill.add()
    await fill.check()
    assert fill.count == {"run": 1, "take_items": SONGS // 2}


@filling
async def test_no_round_begins_while_a_zone_is_away(fill):
    async def lose_a_zone():
        leads = fill.led(), fill.led(of_index=True)
        await next(p for p in fill.cluster.pods if not {*leads} & {*p.partitions.values()}).kill()
        await asyncio.sleep(0.1)

    fill.after(index_feeder.IndexConsumer, "fill", lose_a_zone)
    fill.after(IndexRounds, "run")
    await fill.add()
    await fill.check()
    assert not fill.count["run"]


@filling
async def test_nothing_stays_of_an_index_that_is_deleted_amid_a_round(fill):
    async def delete():
        await asyncio.sleep(1)
        deleted = [{"Delete": {"IndexName": "by-genre"}}]
        await fill.cluster.execute(
            "UpdateTable", TableName="Music", GlobalSecondaryIndexUpdates=deleted
        )
        await asyncio.sleep(1)

    fill.after(*STAGED, delete)
    await fill.add()
    await fill.cluster.until(lambda: not fill.cluster.catalog.tables["Music"].global_indexes)
    await fill.cluster.until(lambda: not fill.files_left())
    assert not fill.count["ingest"]


def deliver_slowly(fill):
    async def slowly(*arguments, deliver=index_feeder.IndexFeeder.deliver):
        await asyncio.sleep(0.2)
        return await deliver(*arguments)

    fill.patch.setattr(index_feeder.IndexFeeder, "deliver", slowly)


@filling
async def test_changes_that_waited_for_a_failed_round_are_in_the_index_when_it_is_active(fill):
    async def write_and_fail():
        for turn in range(3):
            for number in range(SONGS):
                await fill.put(number, genre=f"turn {turn}")
        deliver_slowly(fill)
        raise OSError("the scratch file cannot be written")

    fill.after(SpilledItems, "spill_if_due", write_and_fail)
    await fill.add()
    await fill.check()


@filling
async def test_an_index_is_not_active_while_it_is_far_behind_a_filled_partition(fill):
    await fill.add()
    await fill.check()
    table, supervisor = fill.cluster.catalog.tables["Music"], fill.cluster.supervisor
    assert supervisor.descriptions.has_filled(table, *table.global_indexes)
    fill.patch.setattr(index_feeder.IndexFeeder, "deliver", lambda *_: asyncio.sleep(1, False))
    await fill.put(0, genre="late")
    await asyncio.sleep(index_feeder.LAG_SECONDS_MAX + 5)

    assert not supervisor.descriptions.has_filled(table, *table.global_indexes)


@filling
async def test_a_round_is_given_up_before_its_scratch_file_reaches_the_reserve(fill):
    async def fill_the_disks():
        for pod in fill.cluster.pods:
            pod.node.free_bytes, pod.node.reserve_bytes = lambda: 1_100 << 20, lambda: 1 << 30

    fill.patch.setattr(index_reading, "STEP_ITEMS", 1)
    fill.patch.setattr(index_rounds, "PORTION_BYTES", 1)
    fill.after(SpilledItems, "spill_if_due", fill_the_disks, at=2)
    await fill.add()
    await fill.check()
    assert fill.count["spill_if_due"] == 2
