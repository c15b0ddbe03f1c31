"""A step leaves no tombstone in its range, and the database is not closed under it."""

import threading
from contextlib import closing

import pytest

from stator_node.engine.storage.housekeeping import steps
from stator_node.engine.storage.rocksdb import RocksItemStore
from support import virtual_hosts
from support.storage.garbage import delete, key, put


@pytest.fixture
def store(tmp_path):
    with closing(RocksItemStore(tmp_path / "rocksdb")) as opened:
        yield opened


def test_a_file_of_tombstones_that_overlaps_no_other_is_removed(store):
    put(store, 1, range(10))
    store.compact(b"", b"z")
    kept = store.live_files()
    delete(store, 2, range(10))

    virtual_hosts.run(steps.compact(store, "items", key(2, 0), key(3, 0)))

    assert store.live_files() == kept


def test_closing_waits_for_a_step(store):
    closer = threading.Thread(target=store.close)

    def work():
        closer.start()
        closer.join(0.05)
        return store.live_files()

    assert virtual_hosts.run(steps.in_thread(store, work)) == []
    closer.join()
