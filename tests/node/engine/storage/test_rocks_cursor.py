"""Deleted keys cost a range read little, and skipping them never hides a live one."""

import random
from contextlib import closing

import pytest
from rocksdict import Options, SstFileWriter

from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.memory import MemoryItemStore
from support.storage.garbage import counted, delete, key, put


@pytest.fixture
def store(tmp_path):
    with closing(RocksItemStore(tmp_path / "rocksdb")) as opened:
        yield opened


def watch(store, start):
    """Do what a slow read from this key would cause."""
    store._readers["items"].empty.extend(start, start)


@pytest.mark.parametrize("items", [0, 5])
@pytest.mark.parametrize("is_flushed", [False, True])
def test_a_reverse_read_does_not_run_through_what_was_deleted_below_it(store, items, is_flushed):
    delete(store, 1, range(5_000))
    put(store, 2, range(items))
    if is_flushed:
        store.flush()

    found = store.cursor("items", b"\2", b"\3", reverse=True).take(100)

    assert [each for each, _ in found] == [key(2, each) for each in reversed(range(items))]
    assert counted(store) < 300


def test_a_poll_of_a_queue_skips_only_the_jobs_since_the_last_one(store):
    def work(jobs):
        for job in jobs:
            put(store, 1, [job])
            assert store.cursor("items", key(1, 0), key(2, 0)).take(1)[0][0] == key(1, job)
            delete(store, 1, [job])

    delete(store, 1, range(5_000))
    work(range(5_000, 5_100))
    before = counted(store)
    work(range(5_100, 5_200))

    assert counted(store) - before < 5 * 100


def test_an_ingested_key_is_found_in_a_range_that_was_empty(store, tmp_path):
    watch(store, key(1, 0))
    assert list(store.cursor("items", key(1, 0), key(2, 0))) == []
    writer = SstFileWriter(Options(raw_mode=True))
    writer.open(str(tmp_path / "file"))
    writer[key(1, 5)] = b"new"
    writer.finish()

    store.ingest("items", tmp_path / "file")

    assert list(store.cursor("items", key(1, 0), key(2, 0))) == [(key(1, 5), b"new")]


@pytest.mark.parametrize("seed", range(4))
def test_cursors_show_their_moment_whatever_is_deleted_and_remembered(store, seed):
    chance, model, cursors = random.Random(seed), MemoryItemStore(), []
    for _ in range(1_200):
        low, high = sorted(chance.randrange(0, 300, 5) for _ in range(2))
        start, end, action = key(1, low), key(1, high), chance.randrange(20)
        for each in (store, model):
            if action < 4:
                put(each, 1, [low, high + action])
            elif action == 4:
                delete(each, 1, range(low, high))
            elif action == 5 and low < high:
                each.delete_range("items", start, end)
        if action in (6, 7):
            watch(store, start)
        elif action == 8 and seed % 2:
            store.forget_empty_ranges()
        both = [it.cursor("items", start, end, reverse=action % 2 == 0) for it in (store, model)]
        cursors = [*cursors[-3:], both]
        real, expected = chance.choice(cursors)
        if action > 16:
            real.seek(start)
            expected.seek(start)
        assert real.take(count := chance.choice((1, 2, 50))) == expected.take(count)
