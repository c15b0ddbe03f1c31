"""The garbage of a real database is estimated from its buffers and from its files."""

from contextlib import closing

import pytest

from stator_node.engine.storage.housekeeping.survey import Surveyor
from stator_node.engine.storage.rocksdb import RocksItemStore
from support.storage.garbage import delete, key, put


@pytest.fixture
def store(tmp_path):
    with closing(RocksItemStore(tmp_path / "rocksdb")) as opened:
        yield opened


@pytest.mark.parametrize("is_range", [False, True])
def test_a_deleted_quarter_is_found_before_and_after_its_flush(store, is_range):
    put(store, 1, range(1_000), 1_000)
    store.flush()
    if is_range:
        store.delete_range("items", key(1, 500), key(1, 750))
    else:
        delete(store, 1, range(0, 1_000, 4))
    surveyor, quarter = Surveyor(store), pytest.approx(250_000, rel=0.1)

    before = surveyor.survey().columns["items"]
    store.flush()
    after = surveyor.survey().columns["items"]

    assert (before.buffered_garbage_bytes, before.garbage_bytes) == (quarter, 0)
    assert (after.buffered_garbage_bytes, after.garbage_bytes) == (0, quarter)
