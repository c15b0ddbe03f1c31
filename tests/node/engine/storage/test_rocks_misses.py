"""On a real database: after its misses are loaded, a read finds all that it needs in memory."""

from __future__ import annotations

import ctypes
import os
import random

import pytest
from rocksdict import Cache, SstFileWriter

from stator_node.engine.disk_reads.misses import Walk
from stator_node.engine.storage import rocks_misses
from stator_node.engine.storage.memory_budget import DEFAULT_BYTES, MemoryBudget
from stator_node.engine.storage.rocks_misses import RocksMisses
from stator_node.engine.storage.rocksdb import RocksItemStore, family_options
from support.storage.damaged_files import copy_of

COUNT = 3_000


def key(number):
    return b"key%06d" % number


def value(number):
    return random.Random(number).randbytes(1_000)


@pytest.fixture(scope="module")
def database(tmp_path_factory):
    """Items in the last level, a few newer ones above it, and the same keys in another family."""
    store = RocksItemStore(tmp_path_factory.mktemp("filled") / "rocksdb")
    store.write([("items", key(number), value(number)) for number in range(COUNT)], sync=False)
    store.compact(b"", b"\xff")
    store.write([("items", key(number), value(number)) for number in range(0, 999, 9)], sync=False)
    store.write([("indexes", key(number), b"entry") for number in range(COUNT)], sync=False)
    store.flush()
    store.close()
    return store.path


@pytest.fixture
def store(database, tmp_path):
    store = RocksItemStore(copy_of(database, tmp_path / "rocksdb"))
    yield store
    store.close()


@pytest.fixture(autouse=True)
def can_ask_the_kernel(monkeypatch):
    """Without RWF_NOWAIT, as on macOS and in conda-forge's Python, every file counts as cached."""
    if not rocks_misses.NO_WAIT:
        preadv = os.preadv
        monkeypatch.setattr(rocks_misses, "NO_WAIT", 8)
        monkeypatch.setattr(os, "preadv", lambda *arguments: preadv(*arguments[:3]))


def listed(store):
    misses = RocksMisses(store)
    misses.lister.join()
    return misses


def load(misses):
    for miss in misses:
        miss.load(*miss.arguments)


class PageCache:
    """Stands in for the kernel's, which a test cannot empty on every file system."""

    def __init__(self, monkeypatch):
        self.read = {}  # the ranges of bytes by file
        self._pread = os.pread
        monkeypatch.setattr(os, "pread", self._load)
        monkeypatch.setattr(os, "preadv", self._without_waiting)

    def _load(self, descriptor, size, offset):
        self.read.setdefault(os.fstat(descriptor).st_ino, []).append(range(offset, offset + size))
        return self._pread(descriptor, size, offset)

    def _without_waiting(self, descriptor, buffers, offset, flags):
        assert flags == rocks_misses.NO_WAIT
        if not any(offset in each for each in self.read.get(os.fstat(descriptor).st_ino, ())):
            raise BlockingIOError
        buffers[0][:] = self._pread(descriptor, len(buffers[0]), offset)
        return len(buffers[0])

    def content(self, folder):
        found = b""
        for path in folder.glob("*.sst"):
            for each in self.read.get(path.stat().st_ino, ()):
                found += path.read_bytes()[each.start : each.stop]
        return found


def test_a_key_misses_until_it_is_loaded(store):
    misses, reads = listed(store), [("items", key(number)) for number in (9, 1_500, 2_999)]

    missing = misses.of_keys(reads)
    assert len(missing) == 3
    load(missing)
    assert misses.of_keys(reads) == []


def test_a_key_whose_filter_is_in_memory_and_whose_index_is_not_misses(store):
    misses = listed(store)
    store.get(key(1_500) + b"absent")

    assert len(misses.of_keys([("items", key(1_500))])) == 1


def test_what_was_just_written_or_deleted_and_what_a_closed_store_has_never_misses(store):
    misses = listed(store)
    store.write([("items", key(1), b"new"), ("items", key(2), None)], sync=False)
    assert misses.of_keys([("items", key(1)), ("items", key(2))]) == []

    store.close()
    assert misses.of_keys([("items", key(3))]) == []


@pytest.mark.parametrize(
    "first, end, reverse, size, read, files",
    [
        (500, 510, False, 1 << 20, range(500, 510), 2),
        (1_500, 1_510, True, 1 << 20, range(1_500, 1_510), 1),
        (1_000, 2_999, False, 20_000, range(1_000, 1_018), 1),
        (0, 9_999, True, 20_000, range(2_982, 3_000), 2),
        (1_000, 9_999, False, 1_500_000, range(1_000, 2_400), 1),
        (5_000, 6_000, True, 20_000, range(0), 0),
    ],
)
def test_a_walk_loads_its_own_blocks_and_little_more(
    store, monkeypatch, first, end, reverse, size, read, files
):
    misses, walk = listed(store), Walk("items", key(first), key(end), reverse, size)
    cache = PageCache(monkeypatch)

    missing = misses.of_walk(walk)
    assert len(missing) == files
    load(missing)

    content = cache.content(store.path)
    assert all(value(number)[100:900] in content for number in (*read[:20], *read[-20:]))
    assert len(content) <= 1_100 * len(read) + 45_000 * files
    assert misses.of_walk(walk) == []


def test_the_files_are_listed_again_when_they_have_changed(store, monkeypatch):
    monkeypatch.setattr(rocks_misses, "LISTING_SECONDS_MIN", 0)
    monkeypatch.setattr(rocks_misses, "LISTING_SHARE", float("inf"))
    misses, walk = listed(store), Walk("items", key(0), key(10), False, 1_000)
    store.compact(b"", b"\xff")

    misses.of_walk(walk)  # The files that it knows are gone.
    misses.lister.join()
    PageCache(monkeypatch)
    assert len(misses.of_walk(walk)) == 1


def test_a_damaged_index_is_left_to_the_read_itself(store):
    (path,) = (each for each in store.path.glob("*.sst") if each.stat().st_size > 1_000_000)
    content, chance = path.read_bytes(), random.Random(1)
    for _ in range(40):
        tail = bytearray(content[-24_000:])
        for _ in range(chance.choice((3, 30, 300))):
            tail[chance.randrange(len(tail))] = chance.randrange(256)
        with path.open("r+b") as file:
            file.seek(-len(tail), os.SEEK_END)
            file.write(tail)
        misses = listed(store)
        for start in range(0, COUNT, 100):
            assert len(misses.of_walk(Walk("items", key(start), key(start + 9), False, 99))) <= 2


def test_an_ingested_file_is_known_by_its_family(store, tmp_path):
    budget, path = MemoryBudget.of(DEFAULT_BYTES), str(tmp_path / "made.sst")
    writer = SstFileWriter(family_options(Cache(budget.cache_bytes), budget, 1 << 26))
    writer.open(path)
    writer[key(0)] = value(0)
    writer.finish()

    store.ingest("expiries", path)
    (name,) = (name for name, of in store.columns_of_files().items() if of == "expiries")
    runs = listed(store)._runs

    assert [file.path for run in runs["expiries"] for file in run.files] == [str(store.path / name)]
    assert not any(file.path.endswith(name) for run in runs["items"] for file in run.files)


def test_threads_check_what_follows_the_first_megabytes_of_a_read(store):
    store.write([("items", key(number), bytes(400_000)) for number in range(9)], sync=False)

    assert len(listed(store).of_keys(("items", key(number)) for number in range(9))) == 3


@pytest.mark.skipif(not hasattr(ctypes.CDLL(None), "mallinfo2"), reason="needs glibc's counts")
def test_checking_absent_and_deleted_keys_leaks_no_memory(tmp_path):
    class Counts(ctypes.Structure):
        _fields_ = [(name, ctypes.c_size_t) for name in [*"abcdefg", "used", *"ij"]]

    counts = ctypes.CDLL(None).mallinfo2
    counts.restype = Counts
    store = RocksItemStore(tmp_path / "leak")
    store.write([("items", b"deleted", None)], sync=False)

    def growth():
        before = counts().used
        assert not any(store.bytes_in_memory("items", key) for key in keys)
        return counts().used - before

    keys = [b"absent", b"deleted"] * 2_000
    least = min(growth() for _ in range(5))  # Other threads allocate too.
    store.close()
    assert least < len(keys)
