"""Three live logs, and a column that is flushed beyond them: whichever goes is missed."""

import os
import shutil
from contextlib import closing

import pytest

from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.storage.log_holes import LOST
from stator_node.engine.storage.losses import accepted_loss, sync_mark
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.interfaces import StorageDamaged
from stator_node.processes.verify import verify
from support.storage.damaged_files import copy_of


def write(store, number, *, sync=True):
    key = bytes([number])
    store.write([("log", key, b"x"), ("indexes", b"applied", key)], sync=sync)


def held(database):
    with closing(RocksItemStore(database)) as store:
        return [key[0] for key, _ in store.cursor("log", b"", b"\xff")]


@pytest.fixture(scope="module")
def made(tmp_path_factory):
    """0 is in a table file, and 1, 2 and 3 are each in a log of their own."""
    folder = tmp_path_factory.mktemp("three-logs")
    DataFolder(folder / "running", create=True, now=0.0).close()
    with closing(RocksItemStore(folder / "running" / "rocksdb")) as store:
        write(store, 0)
        store.reopen()
        for number in (1, 2):
            write(store, number)
            store.flush(["indexes"])
        write(store, 3)
        return copy_of(folder / "running", folder / "crashed")


@pytest.fixture
def database(made, tmp_path):
    return copy_of(made, tmp_path / "data") / "rocksdb"


def assert_lost(database):
    with pytest.raises(StorageDamaged, match=LOST):
        RocksItemStore(database)
    assert verify(database).lacks_writes


def test_what_a_kill_leaves_is_whole(database):
    assert len(list(database.glob("*.log"))) == 3
    assert held(database) == [0, 1, 2, 3]


@pytest.mark.parametrize("harm", [os.unlink, lambda log: os.truncate(log, 0)])
@pytest.mark.parametrize("number", [1, 2, 3])
def test_each_of_several_logs_is_missed_until_a_person_accepts_that(database, harm, number):
    harm(sorted(database.glob("*.log"))[number - 1])
    assert_lost(database)

    accepted_loss.accept(database, encrypted=False)
    assert held(database) == [each for each in range(4) if each != number]


def test_the_database_of_another_directory_is_refused_though_it_has_more_writes(database, tmp_path):
    with closing(RocksItemStore(tmp_path / "other")) as other:
        for number in range(9):
            write(other, number, sync=False)
    copy_of(other.path, database)

    assert_lost(database)


def test_a_person_may_go_on_without_the_whole_database(database):
    shutil.rmtree(database)
    assert_lost(database)

    accepted_loss.accept(database, encrypted=False)
    assert held(database) == []


@pytest.mark.parametrize("pattern", ["*.log", "*"])
def test_a_directory_without_a_mark_misses_its_files_too(database, pattern):
    sync_mark.path_of(database).unlink()
    for each in database.glob(pattern):
        each.unlink()

    assert_lost(database)


def test_the_first_log_of_a_database_that_never_flushed_is_missed_without_a_mark(tmp_path):
    with closing(RocksItemStore(tmp_path / "running")) as store:
        write(store, 0, sync=False)
        database = copy_of(store.path, tmp_path / "crashed")
    next(database.glob("*.log")).unlink()

    assert_lost(database)


def test_a_crash_before_the_database_is_made_is_no_loss(tmp_path):
    DataFolder(tmp_path, create=True, now=0.0).close()

    assert held(tmp_path / "rocksdb") == []


@pytest.mark.parametrize("left", [b"", bytes(49)])
def test_a_power_cut_may_take_the_mark(database, left):
    sync_mark.path_of(database).write_bytes(left)

    assert held(database) == [0, 1, 2, 3]


def test_a_power_cut_may_take_writes_that_were_not_synced(tmp_path):
    with closing(RocksItemStore(tmp_path / "running" / "rocksdb")) as store:
        write(store, 0, sync=False)
        store.sync()
        synced_bytes = next(store.path.glob("*.log")).stat().st_size
        write(store, 1, sync=False)
        database = copy_of(store.path.parent, tmp_path / "crashed") / "rocksdb"
    cut = copy_of(database.parent, tmp_path / "cut") / "rocksdb"
    os.truncate(next(database.glob("*.log")), synced_bytes)
    os.truncate(next(cut.glob("*.log")), synced_bytes - 1)

    assert held(database) == [0]
    assert_lost(cut)


def test_the_deletion_of_an_empty_range_is_not_missed_after_a_flush(tmp_path):
    with closing(RocksItemStore(tmp_path / "rocksdb")) as store:
        write(store, 0)
        store.delete_range("log", b"a", b"a")
        store.flush()

    assert held(store.path) == [0]
