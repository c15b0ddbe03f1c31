"""Load as the planner gets it: rates, medians, hot keys, sizes; bounded, and current."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from stator_core.engine.partitions.state import PartitionState, place_key
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Fill, Index, IndexProjection
from stator_node.engine.replicas.scrub_sums.scan import summing_job
from stator_node.engine.storage.worker.range_walks import (
    SLICE_ENTRIES,
    Walker,
)
from stator_node.engine.storage_node.kept_sizes import KeptSizes
from stator_node.engine.storage_node.load import SAMPLES_MAX
from stator_node.engine.storage_node.partition_load import (
    FOLLOWER_SECONDS,
    FREE_BYTES_UNKNOWN,
    RESAMPLE_SECONDS_MIN,
    ROUND_SECONDS,
    WALK_RESTS,
    WINDOW_SECONDS,
    PartitionLoads,
)
from stator_node.engine.tables.range_count import SAMPLE_ENTRIES
from stator_node.memory import ManualClock, MemoryItemStore
from support.engine.scripted_links import music, partition
from support.storage.counted_reads import CountedReads
from support.virtual_time import run

HALF = HASH_SPACE // 2


class Held:
    """As much of a `HostedReplica` as is measured."""

    def __init__(self, start: int = 0, end: int = HASH_SPACE) -> None:
        table = music()
        self.partition_id = 1
        self.replica_id = 1
        self.stopped = self.rebuilding = False
        self.received = None
        self.range_since: int | None = 0
        self.state: PartitionState | None = PartitionState(partition(table, 1, start, end), table)
        self.log = SimpleNamespace(applied=1, newest_timestamp=0)
        self.applying = SimpleNamespace(sizes=SimpleNamespace(total=0))
        self.raft = SimpleNamespace(leads=True)
        self.on_stored: dict[str, Any] = {}


class SlowWalker(Walker):
    """Its next walk takes `seconds`."""

    def __init__(self, store: MemoryItemStore, clock: ManualClock) -> None:
        super().__init__(store)
        self.clock, self.seconds = clock, 0.0

    async def recent(self, job):
        self.clock.advance(self.seconds)
        self.seconds = 0.0
        return await super().recent(job)


class Measured:
    """The metrics of one partition."""

    def __init__(self) -> None:
        self.clock = ManualClock()
        self.store = MemoryItemStore()
        self.held = Held()
        self.walker = SlowWalker(self.store, self.clock)
        self.loads = PartitionLoads(self.walker, self.clock, None)
        self.loads.of(self.held)  # type: ignore[arg-type]

    @property
    def report(self) -> dict[str, Any]:
        return self.loads.of(self.held)  # type: ignore[arg-type]

    def operate(self, *places: int) -> None:
        for place in places:
            self.loads.note(1, place)

    def put(self, place: int, size: int) -> None:
        key = place_key(1, place) + b"k"
        self.store.write([("items", key, bytes(size - len(key)))], sync=True)

    def measure(self, held: Held | None = None, seconds: float = ROUND_SECONDS * 1.5) -> None:
        """Let one round of the walk pass."""

        async def main() -> None:
            walk = asyncio.ensure_future(
                self.loads.run({} if held is None else {1: held})  # type: ignore[arg-type]
            )
            await asyncio.sleep(seconds)
            walk.cancel()

        run(main())


@pytest.fixture
def measured() -> Measured:
    return Measured()


def test_the_rate_is_that_of_the_last_whole_window(measured: Measured) -> None:
    measured.operate(*range(50))
    assert measured.report["operations_per_second"] == 0.0

    measured.clock.advance(WINDOW_SECONDS)
    assert measured.report["operations_per_second"] == 50 / WINDOW_SECONDS
    measured.operate(1, 2, 3)
    assert measured.report["operations_per_second"] == 50 / WINDOW_SECONDS

    measured.clock.advance(2 * WINDOW_SECONDS)
    assert measured.report["operations_per_second"] == 3 / (2 * WINDOW_SECONDS)
    measured.clock.advance(WINDOW_SECONDS)
    assert measured.report["operations_per_second"] == 0.0


def test_the_median_of_traffic_cuts_it_in_two_halves(measured: Measured) -> None:
    measured.operate(*(place * 1000 for place in range(SAMPLES_MAX)))

    median = int(measured.report["traffic_median"], 16)

    assert median == SAMPLES_MAX // 2 * 1000


def test_few_operations_say_nothing_of_where_traffic_is(measured: Measured) -> None:
    measured.operate(*range(SAMPLES_MAX // 4 - 1))

    assert measured.report["traffic_median"] is None
    assert measured.report["hot_key_share"] == 0.0


@pytest.mark.parametrize("every", [1, 2, 4])
def test_the_share_of_the_hottest_key_is_known(measured: Measured, every: int) -> None:
    measured.operate(*(7 if n % every == 0 else 1000 + n for n in range(SAMPLES_MAX)))

    assert measured.report["hot_key_share"] == pytest.approx(1 / every)


def test_old_samples_give_way_to_new_ones(measured: Measured) -> None:
    measured.operate(*[7] * SAMPLES_MAX)
    measured.operate(*range(1000, 1000 + SAMPLES_MAX))

    assert measured.report["hot_key_share"] == pytest.approx(1 / SAMPLES_MAX)


def test_the_hottest_key_follows_the_traffic_with_each_window(measured: Measured) -> None:
    measured.operate(*[7] * SAMPLES_MAX)
    assert measured.report["hot_key_share"] == 1

    measured.operate(*range(1000, 1000 + SAMPLES_MAX))
    measured.clock.advance(WINDOW_SECONDS)
    assert measured.report["hot_key_share"] == pytest.approx(1 / SAMPLES_MAX)


def test_places_are_told_as_text_since_json_stops_short_of_them(measured: Measured) -> None:
    measured.operate(*[HASH_SPACE - 1] * SAMPLES_MAX)

    assert measured.report["traffic_median"] == f"{HASH_SPACE - 1:017x}"


def test_items_are_counted_and_the_middle_of_their_bytes_is_found(measured: Measured) -> None:
    count = 4 * SLICE_ENTRIES
    for number in range(count):
        measured.put(number << 48, 100)

    measured.measure(measured.held)

    report = measured.report
    assert (report["item_count"], report["size_bytes"]) == (count, count * 100)
    slices_off = SLICE_ENTRIES << 48
    assert abs(int(report["byte_median"], 16) - (count // 2 << 48)) <= slices_off


def test_a_pod_that_starts_has_sizes_long_before_its_first_walk(measured: Measured) -> None:
    measured.put(1, 100)

    measured.measure(measured.held, seconds=0.02)

    assert (measured.report["item_count"], measured.report["size_bytes"]) == (1, 100)
    assert measured.report["byte_median"] is None


def test_only_what_has_changed_is_walked_again(measured: Measured) -> None:
    measured.put(1, 100)
    measured.measure(measured.held)
    measured.put(2, 100)

    measured.measure(measured.held)
    assert measured.report["item_count"] == 1, "nothing was applied, as far as it knows"

    measured.held.log.applied += 1
    measured.measure(measured.held)
    assert measured.report["item_count"] == 2


def test_a_follower_is_counted_seldom_until_it_leads(measured: Measured) -> None:
    def count_after_a_write(place):
        measured.put(place, 100)
        measured.held.log.applied += 1
        measured.measure(measured.held)
        return measured.report["item_count"]

    measured.held.raft.leads = False
    assert [count_after_a_write(1), count_after_a_write(2)] == [1, 1]
    measured.clock.advance(FOLLOWER_SECONDS)
    assert [count_after_a_write(3), count_after_a_write(4)] == [3, 3]
    measured.held.raft.leads = True
    assert count_after_a_write(5) == 5


def test_a_walk_that_takes_long_is_seldom(measured: Measured) -> None:
    """Else the walks over a big partition that is written to would never end."""
    took, count = 100.0, SAMPLE_ENTRIES + 1
    measured.walker.seconds = took
    for place in range(count):
        measured.put(place * (HASH_SPACE // count), 100)
    measured.measure(measured.held)
    for place in range(count):
        measured.put(place * (HASH_SPACE // count) + 1, 100)
    measured.held.log.applied += 1

    measured.clock.advance(WALK_RESTS * took - 1)
    measured.measure(measured.held)
    assert measured.report["item_count"] == pytest.approx(2 * count, rel=0.01)
    assert measured.report["size_bytes"] == count * 100
    measured.clock.advance(1)
    measured.measure(measured.held)
    assert measured.report["size_bytes"] == 2 * count * 100


def test_a_partition_that_one_sample_covers_is_not_walked_too(measured: Measured) -> None:
    measured.walker.recent = lambda _job: pytest.fail("it was walked")
    for count in (1, 2):
        measured.put(count << 60, 100)
        measured.held.log.applied += 1
        measured.measure(measured.held)
        assert measured.report["size_bytes"] == count * 100

    assert 1 << 60 < int(measured.report["byte_median"], 16) <= 2 << 60


@pytest.mark.parametrize("is_index", [False, True])
def test_what_is_filled_is_walked_seldom_and_then_at_once(measured, is_index):
    served = measured.held.state
    table = served.table.changed(fill=Fill(None))
    if is_index:
        added = Index("new", "GLOBAL", table.identifier, table.key_schema, IndexProjection("ALL"))
        served = replace(served, table=served.table.changed(identifier=9, global_indexes=(added,)))
        added = replace(added, status="CREATING", backfilling=True)
        table = served.table.changed(global_indexes=(added,))
    measured.held.state = replace(served, table=table)
    measured.walker.seconds = 1.0
    measured.put(1, 100)
    measured.measure(measured.held)
    measured.put(2, 100)
    measured.held.log.applied += 1
    measured.clock.advance(2 * WALK_RESTS)
    measured.measure(measured.held)
    assert measured.report["size_bytes"] == 100

    measured.held.state = served
    measured.measure(measured.held)
    assert measured.report["size_bytes"] == 200


def test_a_large_partition_that_grows_a_little_is_carried_on_without_a_walk(
    measured: Measured,
) -> None:
    for count, offset in ((3_000, 0), (300, 1)):
        for number in range(count):
            key = place_key(1, number * HASH_SPACE // count + offset)
            measured.store.write([("items", key, item_format.encode(key, b"{}", 7, 0))], sync=True)
        measured.held.log.applied += count
        measured.measure(measured.held)

    assert measured.report["size_bytes"] == 3_000 * (12 + 24 + 2)
    assert measured.report["item_count"] == pytest.approx(3_300, rel=0.01)
    assert measured.report["item_bytes"] == pytest.approx(7 * 3_300, rel=0.01)


def test_a_large_partition_is_counted_again_when_its_writes_have_paused(measured):
    def size_after_adding(count, offset):
        for number in range(count):
            measured.put(number * HASH_SPACE // count + offset, 30)
        measured.held.log.applied += count
        measured.clock.advance(60)
        measured.measure(measured.held)
        return measured.report["size_bytes"]

    sizes = [size_after_adding(count, at) for at, count in enumerate((3_000, 10, 10, 0))]

    assert sizes == [90_000, 90_000, 90_000, 90_600]


def test_a_large_partition_is_not_sampled_after_each_write(measured: Measured) -> None:
    def count_after_adding(count, offset):
        for number in range(count):
            measured.put(number * HASH_SPACE // count + offset, 30)
        measured.held.log.applied += count
        measured.held.state = replace(measured.held.state, trimmed=offset)  # Its feed moves on.
        measured.measure(measured.held, 2.5)
        return measured.report["item_count"]

    first = count_after_adding(3_000, 0)
    assert count_after_adding(300, 1) == first
    measured.clock.advance(RESAMPLE_SECONDS_MIN)
    assert count_after_adding(300, 2) == pytest.approx(3_600, rel=0.01)


def test_what_lies_outside_the_range_is_not_counted(measured: Measured) -> None:
    measured.put(HALF - 1, 100)
    measured.put(HALF, 100)
    measured.held = Held(HALF, HASH_SPACE)

    measured.measure(measured.held)

    assert measured.report["item_count"] == 1


def test_the_counts_of_a_partition_that_has_left_are_forgotten(measured: Measured) -> None:
    measured.put(1, 100)
    measured.measure(measured.held)

    measured.measure(None)

    assert measured.report["item_count"] == 0


def test_a_replica_without_a_state_is_not_measured(measured: Measured) -> None:
    measured.held.state = None

    measured.measure(measured.held)

    assert measured.report["size_bytes"] == 0


def test_free_space_is_that_of_the_folders_disk(tmp_path: Path) -> None:
    loads = PartitionLoads(Walker(MemoryItemStore()), ManualClock(), tmp_path)

    assert 0 < loads.free_bytes() < FREE_BYTES_UNKNOWN * 1024
    unknown = PartitionLoads(Walker(MemoryItemStore()), ManualClock(), None)
    assert unknown.free_bytes() == FREE_BYTES_UNKNOWN


def test_writes_between_a_sample_and_its_walk_leave_the_count_exact(measured, monkeypatch) -> None:
    step, sample = HASH_SPACE // 3_000, measured.loads._sample
    batches = [range(1, 3_000, 2), range(0, 3_000, 2)]

    async def sample_and_rest(*of) -> None:
        await sample(*of)
        if batches:
            for number in batches.pop():
                measured.put(number * step, 30)
            measured.held.log.applied += 1

    async def main() -> None:
        for _ in range(3):
            await measured.loads._walk(measured.held, measured.loads._present(measured.held))
            measured.clock.advance(ROUND_SECONDS)

    monkeypatch.setattr(measured.loads, "_sample", sample_and_rest)
    run(main())

    assert measured.report["item_count"] == 3_000


def apply(measured, keys, family="items", size=7):
    """Store these keys as one entry of the log."""
    stored = [(family, key, item_format.encode(key, bytes(size), size, 0)) for key in keys]
    measured.store.write(stored, sync=True)
    if measured.held.raft.leads:
        measured.held.on_stored["load"](stored)
    measured.held.log.applied += 1


def collection(place, numbers, index=b""):
    return [place_key(1, place) + index + b"%06d" % number for number in numbers]


@pytest.mark.parametrize("small_keys", [0, 1_500])
def test_a_growing_collection_that_no_sample_sees_is_counted_amid_writes(measured, small_keys):
    apply(measured, [place_key(1, each * HASH_SPACE // small_keys) for each in range(small_keys)])
    for count in (2_000, 3_000, 4_000):
        apply(measured, collection(HASH_SPACE - 1, range(count)))
        measured.clock.advance(ROUND_SECONDS)
        measured.measure(measured.held)
        assert measured.report["item_count"] == small_keys + count


def test_a_local_index_of_one_collection_is_counted_and_its_count_is_stored(measured):
    state = measured.held.state
    local = Index("local", "LOCAL", 1, state.table.key_schema, IndexProjection("ALL"))
    measured.held.state = replace(state, table=state.table.changed(local_indexes=(local,)))
    apply(measured, collection(5, range(3_000)))
    apply(measured, collection(5, range(3_000), b"\0\0\0\1"), "indexes")

    measured.measure(measured.held)

    assert measured.report["local_indexes"] == {"local": [3_000, 21_000]}
    assert KeptSizes(measured.store).of(measured.held).local_walks["local"].found == (3_000, 21_000)


@pytest.mark.parametrize("others, cut", [([90], 51), ([10], 50), ([10, 80, 90], 51), ([], None)])
def test_a_split_cuts_right_beside_a_huge_collection_and_leaves_no_half_empty(
    measured, others, cut
):
    apply(measured, collection(50, range(450)) + [place_key(1, each) for each in others])

    measured.measure(measured.held)

    assert measured.report["byte_median"] == (cut and f"{cut:017x}")


def test_heat_and_the_hot_key_count_the_units_of_large_items(measured):
    measured.operate(*range(100, 298), 7, 7)
    apply(measured, [place_key(1, 7)], size=301 * 1_024)
    measured.loads.note_large_read(1, place_key(1, 7), 101)
    measured.clock.advance(WINDOW_SECONDS)

    assert measured.report["extra_units_per_second"] == pytest.approx([10, 30])
    assert measured.report["hot_key_share"] == pytest.approx(402 / 600)


def test_one_write_a_second_reads_few_entries_and_is_counted_within_half_a_minute(measured):
    for place in range(500):
        measured.put(place, 100)
    reads = CountedReads(measured.store)

    async def story():
        measuring = asyncio.create_task(measured.loads.run({1: measured.held}))
        for second in range(232):
            if second < 200:
                measured.put(500 + second, 100)
                measured.held.log.applied += 1
            measured.clock.advance(1)
            await asyncio.sleep(1)
        measuring.cancel()

    run(story())

    assert reads.entries < 30_000
    assert measured.report["item_count"] == 700


def spread(count, offset=0):
    return [place_key(1, number * HASH_SPACE // count + offset) for number in range(count)]


def write_each_second(measured, batches):
    async def story():
        measuring = asyncio.create_task(measured.loads.run({1: measured.held}))
        for keys in batches:
            apply(measured, keys)
            measured.clock.advance(1)
            await asyncio.sleep(1)
        measuring.cancel()

    run(story())


@pytest.mark.parametrize("leads", [True, False])
def test_writes_to_under_a_twentieth_of_the_items_are_sampled_once_a_minute(measured, leads):
    measured.held.raft.leads = leads
    write_each_second(measured, [keys := spread(6_000), *[keys[:1]] * 11])
    reads = CountedReads(measured.store)

    write_each_second(measured, [*[keys[:1]] * 120, spread(100, 1), *[keys[:1]] * 59])

    assert reads.entries < 5_000, "four samples"
    assert measured.report["item_count"] == pytest.approx(6_100, rel=0.005)


@pytest.mark.parametrize("added", [spread(300, 1), collection(HASH_SPACE - 1, range(3_000))])
def test_a_burst_amid_steady_writes_is_counted_at_once(measured, added):
    """Storage quotas and splits need that, and no sample sees the collection."""
    write_each_second(measured, [keys := spread(1_500), *[keys[:1]] * 11, added, *[keys[:1]] * 11])

    assert measured.report["item_count"] == 1_500 + len(added)


@pytest.mark.parametrize("is_split, count", [(False, 3_001), (True, 0)])
def test_a_scrub_counts_items_and_local_indexes_unless_they_were_split(measured, is_split, count):
    held, state = measured.held, measured.held.state
    local = Index("local", "LOCAL", 1, state.table.key_schema, IndexProjection("ALL"))
    held.state = replace(state, table=state.table.changed(local_indexes=(local,)))
    for numbers in (range(3_000), [3_000]):
        measured.measure(held)
        apply(measured, collection(5, numbers))
        apply(measured, collection(5, numbers, b"\0\0\0\1"), "indexes")
    assert measured.loads.recount(held, held.log.applied + 100) is None, "its sample is too old"
    recount = measured.loads.recount(held, held.log.applied + 1)
    job = summing_job(state.content_ranges(), 0, recount.folds, b"")
    if is_split:
        held.state = replace(held.state, descriptor=Held(HALF).state.descriptor)
        measured.measure(held)

    recount.take(run(measured.walker.recent(job))[1])

    assert measured.report["item_count"] == measured.report["local_indexes"]["local"][0] == count
    assert bool(measured.report["size_bytes"]) != is_split
