"""Two logs, the older one cut: what opens is a beginning of the writes, never one with a hole."""

from __future__ import annotations

import os
import shutil
from contextlib import closing

import pytest

from stator_node.engine.storage.log_holes import SET_ASIDE, behind_hole
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.interfaces import StorageDamaged
from stator_node.processes.verify import verify
from support.storage.damaged_files import copy_of, log_of


def write(store, numbers):
    """As a replica applies; some batches span two blocks of the log."""
    for number in numbers:
        key = bytes([number])
        store.write([("items", key, b"x" * 7_000), ("meta", b"applied", key)], sync=False)


def held(database):
    with closing(RocksItemStore(database)) as store:
        numbers = [key[0] for key, _ in store.cursor("items", b"", b"\xff")]
        assert store.get_from("meta", b"applied") == bytes(numbers[-1:])
        return numbers


@pytest.fixture(scope="module")
def made(tmp_path_factory):
    """0 is in a table file, 1 to 10 in one log, 11 and 12 in the next; its flush has not ended."""
    folder = tmp_path_factory.mktemp("two-logs")
    with closing(RocksItemStore(folder / "running")) as store:
        write(store, [0])
        store.reopen()
        write(store, range(1, 11))
        copy_of(store.path, folder / "crashed")
        store.flush()
        write(store, [11, 12])
        shutil.copy(max(store.path.glob("*.log")), folder / "crashed")
    return folder / "crashed"


@pytest.fixture
def database(made, tmp_path):
    return copy_of(made, tmp_path / "rocksdb")


@pytest.mark.parametrize("short,last", [(0, 12), (1, 9), (33_000, 5), (1_000_000, 0)])
def test_nothing_behind_a_hole_is_replayed(database, short, last):
    older = min(database.glob("*.log"))
    os.truncate(older, max(0, older.stat().st_size - short))

    assert held(database) == list(range(last + 1))
    assert len(list(database.glob(f"*{SET_ASIDE}"))) == bool(short)
    with closing(RocksItemStore(database)) as store:
        write(store, [20])
    assert held(database) == [*range(last + 1), 20]


def test_verify_tells_of_a_hole_and_changes_nothing(database):
    older, newer = sorted(database.glob("*.log"))
    os.truncate(older, 20_000)
    before = {path: path.read_bytes() for path in database.iterdir()}
    findings = verify(database)

    assert findings.damage == []
    assert findings.notes[0].startswith(f"the log before {newer.name} has lost its end")
    assert {path: path.read_bytes() for path in database.iterdir()} == before


@pytest.mark.parametrize("how", ["flush", "reopen"])
def test_a_log_that_was_about_to_be_deleted_makes_no_hole(tmp_path, how):
    with closing(RocksItemStore(tmp_path / "running")) as store:
        write(store, [0])
        obsolete = shutil.copy(log_of(store.path), tmp_path)
        for number in (1, 2):
            getattr(store, how)()
            write(store, [number])
        assert not (store.path / obsolete.rpartition("/")[2]).exists()
        shutil.copy(obsolete, store.path)

        assert behind_hole(store.path) == []


def test_a_hole_in_a_log_that_a_flush_has_synced_is_damage(tmp_path):
    with closing(RocksItemStore(tmp_path / "running")) as store:
        write(store, range(5))
        store._families["meta"].flush(True)
        write(store, [5])
        database = copy_of(store.path, tmp_path / "crashed")
    assert behind_hole(database) == []
    older = min(database.glob("*.log"))
    os.truncate(older, 20_000)
    with pytest.raises(StorageDamaged, match=f"file {older.name}: "):
        RocksItemStore(database)
    assert verify(database).damage[0].startswith(f"file {older.name}: ")
