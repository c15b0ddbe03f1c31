"""A second view of an open database: whole, still, and refused where it might not be whole."""

import contextlib
import os

import pytest

from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.worker.still_view import StillView
from stator_node.interfaces import StorageFailed


@pytest.fixture
def store(tmp_path):
    made = RocksItemStore(tmp_path / "rocksdb")
    made.write([("items", b"flushed", b"1"), ("items", b"gone", b"1")], sync=False)
    made.flush()
    made.write([("items", b"logged", b"1")], sync=False)
    made.delete_range("items", b"g", b"h")
    yield made
    made.close()


def test_a_view_outlives_the_files_that_it_was_opened_on(store, tmp_path):
    view, files = StillView(store.path, tmp_path / "scratch"), store.table_files().keys()
    store.write([("items", b"flushed", None), ("items", b"logged", b"2")], sync=True)
    store.flush()
    store.compact(b"", b"\xff")

    assert not any((store.path / name).exists() for name in files)
    assert list(view.cursor("items", b"", b"\xff")) == [(b"flushed", b"1"), (b"logged", b"1")]
    assert not (tmp_path / "scratch").exists()
    view.close()


def test_a_view_is_refused_if_a_log_goes_while_it_is_opened(store, tmp_path):
    class Overtaken(StillView):
        def _access(self):
            store.flush()
            store.compact(b"", b"\xff")
            return super()._access()

    with pytest.raises(StorageFailed, match="was deleted while"):
        Overtaken(store.path, tmp_path / "scratch")


@pytest.mark.parametrize("length", [0, 10])
def test_a_database_opens_whatever_a_killed_view_leaves_of_the_file_of_rocksdict(store, length):
    store.close()
    os.truncate(store.path / "rocksdict-config.json", length)

    with contextlib.closing(RocksItemStore(store.path)) as again:
        assert again.get(b"flushed") == b"1"
