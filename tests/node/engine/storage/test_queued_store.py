"""A pod's store: no write waits, reads show all, and the database gets everything in order."""

from __future__ import annotations

import random
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from stator_node.engine.storage.queued_store import QueuedStore
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.interfaces import StorageFailed
from stator_node.memory import MemoryItemStore
from support.storage.damaged_files import copy_of

KEYS = [bytes([number]) for number in range(12)]
USED = ("items", "log")


class Stalling(MemoryItemStore):
    """Takes an offer when `takes()` says so."""

    def __init__(self, takes):
        super().__init__()
        self.takes = takes

    def offer(self, operations, *, sync):
        return self.takes() and super().offer(operations, sync=sync)

    def offer_deletion(self, family, start, end):
        gone = [(family, key, None) for key, _ in self.cursor(family, start, end)]
        return self.offer(gone, sync=False)


def content(store):
    return [list(store.cursor(family, b"", b"\xff")) for family in USED]


def change_and_compare(chance, store, model):
    """One write to both, amid a walk that must not show it."""
    family, reverse = chance.choice(USED), chance.random() < 0.5
    walked, deleted = sorted(chance.sample(KEYS, 2)), sorted(chance.sample(KEYS, 2))
    walk, due = (each.cursor(family, *walked, reverse=reverse) for each in (store, model))
    assert walk.take(1) == due.take(1)
    values = (None, b"", chance.randbytes(4), chance.randbytes(4))
    batch = [(chance.choice(USED), chance.choice(KEYS), value) for value in values]
    deletes = chance.random() < 0.2
    for each in (store, model):
        if deletes:
            each.delete_range(family, *deleted)
        else:
            each.write(batch, sync=False)
    assert list(walk) == list(due)
    for key in KEYS:
        assert store.get(key) == model.get(key)
        assert store.get_from("log", key) == model.get_from("log", key)


@pytest.mark.parametrize("willing", [0.0, 0.3, 0.6, 0.9])
def test_reads_show_all_writes_and_the_database_a_beginning_of_them(willing):
    chance = random.Random(willing)
    database, model = Stalling(lambda: chance.random() < willing), MemoryItemStore()
    store, past = QueuedStore(database), [content(model)]
    for _ in range(300):
        change_and_compare(chance, store, model)
        past.append(content(model))
        assert content(database) in past
    assert store.has_unsynced
    answers = iter([False, True, False])
    database.takes = lambda: next(answers, True)
    store.sync()
    database.lose_power()

    assert content(database) == content(model)
    assert not store.has_unsynced


def test_the_same_on_rocksdb_beside_a_thread_that_syncs(tmp_path):
    chance, model = random.Random(1), MemoryItemStore()
    store = QueuedStore(RocksItemStore(tmp_path, buffered_log=True))
    with closing(store), ThreadPoolExecutor(1) as thread:
        syncing = thread.submit(store.sync)
        for _ in range(1_500):
            change_and_compare(chance, store, model)
            if syncing.done():
                syncing.result()
                syncing = thread.submit(store.sync)
    with closing(RocksItemStore(tmp_path)) as again:
        assert content(again) == content(model)


def test_the_log_file_is_written_by_the_sync_alone(tmp_path):
    path = tmp_path / "running"
    with closing(QueuedStore(RocksItemStore(path, buffered_log=True))) as store:
        store.write([("items", b"a", b"x" * 3_000_000)], sync=False)
        assert [log.stat().st_size for log in path.glob("*.log")] == [0]
        store.write([("items", b"b", b"synced")], sync=True)
        with closing(RocksItemStore(copy_of(path, tmp_path / "killed"))) as found:
            assert content(found) == content(store)


def test_no_sync_succeeds_past_a_queued_write_that_the_disk_refuses():
    database = Stalling(lambda: False)
    store = QueuedStore(database)
    store.write([("items", b"a", b"1")], sync=False)
    database.takes, database.fail_with = lambda: True, "no space left"
    with pytest.raises(StorageFailed, match="no space"):
        store.sync()
    database.fail_with = None
    store.sync()
    assert database.get(b"a") == b"1"
