"""RocksDB's write slowdown slows batches down, and is not taken for a hanging disk."""

import time
from contextlib import closing

import pytest

from stator_node.engine.commit.sync_pace import stall_pauses
from stator_node.engine.commit.sync_times import SyncTimes
from stator_node.engine.storage.rocksdb import RocksItemStore


@pytest.fixture
def slowed(tmp_path):
    """A store that RocksDB limits to under 4 MB/s, and that rate."""
    with closing(RocksItemStore(tmp_path / "db", buffered_log=True)) as store:
        items = store._families["items"]
        store.write([("items", b"a", b"")], sync=False)
        store.flush()
        # One file is too many, and no compaction is due. Each change of options lowers the rate.
        options = {"level0_slowdown_writes_trigger": "1", "level0_stop_writes_trigger": "3"}
        for _ in range(20):
            items.set_options(options)
            if 0 < (rate := items.property_int_value("rocksdb.actual-delayed-write-rate")) < 4e6:
                break
        assert 0 < rate < 4e6
        yield store, rate


def test_batches_pass_at_the_rate_of_the_slowdown_however_often_they_are_offered(slowed, caplog):
    (store, rate), began = slowed, time.monotonic()
    for _ in range(4):
        pauses = stall_pauses()
        while not any(
            store.offer([("items", b"a", bytes(rate // 10))], sync=False) for _ in range(5)
        ):
            assert time.monotonic() - began < 10
            time.sleep(next(pauses))

    assert time.monotonic() - began > 0.25
    assert 0 < store.throttle.stalls <= 4
    assert caplog.text.count("RocksDB slows writes to") == 1


def test_a_sync_that_waits_for_the_slowdown_is_not_the_disks_time(slowed):
    (store, rate), times = slowed, SyncTimes()
    times.throttled = lambda: store.throttle.refusals
    store.write([("items", b"a", bytes(5 * rate))], sync=False)
    times.begin()
    for _ in range(12):
        assert not store.offer((), sync=False)
        times.look()
    assert times.slowest_seconds == 0 and times.is_overdue

    times.look()
    assert times.waited_seconds > 0
