"""The minutes of all samples: exact, bounded, and no burden to the store or the loop."""

import asyncio
from contextlib import closing

from hypothesis import given
from hypothesis import strategies as st

from stator_core.features.monitoring.cloudwatch import history_format
from stator_core.model.samples import Point, events, of_table, to_json, value
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.features.monitoring.usage.history import HOUR, SLICE, Bounds, History
from stator_node.memory import ManualClock, MemoryItemStore
from support.virtual_time import run

BEGIN = 1_800_000_000  # of an hour
DAY = 24 * HOUR
A, B, C = (of_table("Reads", name) for name in "abc")


class WatchedStore(MemoryItemStore):
    is_behind = False
    offered = syncs = 0

    def offer(self, operations, *, sync):
        self.offered += len(operations)
        return not self.is_behind and super().offer(operations, sync=sync)

    def sync(self):
        self.syncs += 1
        super().sync()


class StoredHistory:
    def __init__(self, store=None, **bounds):
        self.store, self.clock, self.failures = store or WatchedStore(), ManualClock(BEGIN), []
        self.bounds = Bounds(**bounds)
        self.start()

    def start(self):
        self.history = History(self.store, self.clock, self.failures.append, self.bounds)

    def tell(self, *series, point=None, then=0):
        self.history.take([to_json((each, point or events(1))) for each in series])
        self.clock.set_now(self.clock.now() + then)
        run(self.history.settle())

    def times(self, series):
        return [at - BEGIN for at, _ in self.history.minutes(series, 0, 1e12)]

    def listed(self, since=0, **how):
        async def collect():
            return [series async for _, series in self.history.listed(since, **how)]

        return run(collect())


@given(
    st.lists(
        st.tuples(
            st.sampled_from([A, B]),
            st.integers(0, 9),
            st.sampled_from([0, 7, 60, 3_590, -61, -HOUR]),
            st.booleans(),
        ),
        max_size=25,
    )
)
def test_every_minute_is_the_sum_of_its_samples_through_restarts_and_jumps(steps):
    world, plain = StoredHistory(), {}
    for series, number, seconds, restarts in steps:
        plain.setdefault((series, int(world.clock.now() // 60 * 60)), []).append(number)
        world.tell(series, point=value(number), then=seconds)
        if restarts:
            world.history.close()
            world.start()

    for series in (A, B):
        assert world.history.minutes(series, 0, 1e12) == [
            (at, Point(len(told), sum(told), min(told), max(told)))
            for (its, at), told in sorted(plain.items())
            if its == series
        ]
    assert world.listed() == sorted({series for series, _ in plain})


def test_the_start_counts_and_the_end_does_not():
    world = StoredHistory()
    for _ in range(3):
        world.tell(A, then=60)
    world.tell(A)

    found = world.history.minutes(A, BEGIN + 60, BEGIN + 180)

    assert [at - BEGIN for at, _ in found] == [60, 120]


def test_a_crash_loses_the_present_minute_alone(tmp_path):
    with closing(RocksItemStore(tmp_path / "rocksdb")) as store:
        world = StoredHistory(store)
        world.tell(A, B, then=60)
        world.tell(A, C)
        assert (world.times(A), world.listed()) == ([0, 60], [A, B, C])

        store.reopen()
        world.start()

        assert (world.times(A), world.listed()) == ([0], [A, B])


def test_old_hours_go_with_all_their_rows():
    world = StoredHistory(hours=3)
    world.tell(A, B, then=HOUR)
    for _ in range(3):
        world.tell(A, then=HOUR)

    keys = [key for key, _ in world.store.cursor("meta", b"", b"\xff")]
    assert [key for key in keys if b'"b"' in key or b"%08x" % (BEGIN // HOUR) in key] == []
    assert (len(keys), world.listed()) == (3 + 3 + 1, [A])


def test_the_oldest_hours_go_when_the_bytes_are_used_up():
    world = StoredHistory(stored_bytes=1_000)
    for _ in range(9):
        world.tell(A, then=HOUR)
        world.start()

    rows = world.store.cursor("meta", b"past/points/", b"past/sizes/")
    assert sum(len(key) + len(row) for key, row in rows) <= world.history.stored_bytes <= 1_000
    assert world.times(A) == [hour * HOUR for hour in range(5, 9)]


def test_one_hour_cannot_outgrow_the_bound():
    world = StoredHistory(stored_bytes=300)
    for _ in range(59):
        world.tell(A, then=60)

    assert world.history.stored_bytes < 320
    assert world.history.dropped == 59 - len(world.times(A)) > 0


def test_a_clock_that_jumps_by_a_year_and_back_removes_nothing():
    world = StoredHistory(hours=3)
    world.tell(A, then=365 * DAY)
    world.tell(A, then=60)
    assert world.times(A) == [365 * DAY]

    world.clock.set_now(BEGIN + HOUR)
    world.tell(A, then=HOUR)
    world.tell(A, then=-60)

    assert world.times(A) == [0, HOUR, 2 * HOUR]


def test_minutes_wait_in_bounded_memory_while_the_store_is_behind_or_refuses():
    world = StoredHistory(unstored_minutes=2)
    world.store.is_behind = True
    for _ in range(4):
        world.tell(A, then=60)
    world.store.is_behind, world.store.fail_with = False, "no space"
    world.tell()
    assert (world.times(A), world.history.dropped, len(world.failures)) == ([120, 180], 2, 1)

    world.store.fail_with = None
    world.tell()
    world.start()

    assert world.times(A) == [120, 180]


def test_what_is_no_sample_or_one_series_too_many_is_counted_and_dropped():
    world = StoredHistory(series=2)
    world.history.take([[], ["Reads", {}, 1, None, 1, 1, []], 7])

    world.tell(A, B, C, A, then=60)

    assert (world.listed(), world.history.dropped) == ([A, B], 4)


def test_a_damaged_row_costs_its_hour_of_one_series():
    world = StoredHistory()
    world.tell(A, B, then=60)
    key = history_format.points_prefix(BEGIN // HOUR) + history_format.name_of(A)
    world.store.write([("meta", key, b"x" * 50)], sync=False)
    assert (world.times(A), world.times(B)) == ([], [0])

    world.tell(A, then=60)

    assert (world.times(A), world.failures) == ([60], [])


def test_ten_thousand_series_are_stored_in_slices_and_without_a_sync():
    world = StoredHistory()
    many = [of_table("Reads", f"table-{number:05}") for number in range(10_000)]

    async def most_in_one_turn():
        settling, most = asyncio.create_task(world.history.settle()), 0
        while not settling.done():
            world.store.offered = 0
            await asyncio.sleep(0)
            most = max(most, world.store.offered)
        return most

    world.history.take([to_json((series, events(1))) for series in many])
    world.clock.advance(60)

    assert (run(most_in_one_turn()), world.store.syncs) == (2 * SLICE + 1, 0)
    assert world.listed(after=history_format.name_of(many[9_000])) == many[9_001:]


def test_series_are_listed_by_metric_and_by_their_last_hour():
    world, other = StoredHistory(), of_table("ReadsToo", "a")
    world.tell(A, other, then=4 * HOUR)
    world.tell(C, then=60)
    world.tell(B, other)

    assert world.listed(prefix=history_format.metric_prefix("Reads")) == [A, B, C]
    assert world.listed(since=BEGIN + HOUR) == [B, C, other]
