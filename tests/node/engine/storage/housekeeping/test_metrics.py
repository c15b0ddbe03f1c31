"""The store's metrics follow a real database."""

from contextlib import closing

import pytest

from stator_core.engine.housekeeping import Mode
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.housekeeping.metrics import families
from stator_node.engine.storage.rocksdb import RocksItemStore
from support import virtual_hosts
from support.storage.garbage import delete, put


@pytest.fixture
def store(tmp_path):
    with closing(RocksItemStore(tmp_path / "rocksdb")) as opened:
        yield opened


def test_garbage_shows_as_stored_but_not_live_and_as_skipped_keys(store):
    put(store, 1, range(100), 5_000)
    store.flush()
    delete(store, 1, range(50))
    store.cursor("items", b"", b"z").take(1)
    housekeeper = Housekeeper(store)
    virtual_hosts.run(housekeeper.round(Mode.CALM))  # It is too little to be compacted.

    totals = {it.name: sum(value for _, value in it.samples) for it in families(housekeeper)}

    assert totals["stator_store_stored_bytes"] == pytest.approx(500_000, rel=0.05)
    assert totals["stator_store_live_bytes"] == pytest.approx(250_000, rel=0.05)
    assert totals["stator_store_skipped_tombstones_total"] >= 100
    assert totals["stator_store_write_stalled"] == totals["stator_store_write_stalls_total"] == 0


def test_a_closed_database_has_no_metrics(store):
    store.close()

    assert families(Housekeeper(store)) == []
