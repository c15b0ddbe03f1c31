"""A table that 0.4.0 deleted gets the record that today's code expects beside its feed."""

from released.releases import FIFTH
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.tables.catalog import Catalog
from stator_node.migrations import control_records, deleted_feeds
from support.storage.earlier_folders import recorded


def test_the_deleted_table_is_recorded_and_no_other(tmp_path):
    store = RocksItemStore(recorded(tmp_path, release=FIFTH) / "rocksdb")
    before = Catalog(store)
    assert before.deleted == {}

    control_records.migrate(store)

    deleted = {table.name: table.status for table in Catalog(store).deleted.values()}
    assert deleted == {"Gone1": "DELETED", "Gone2": "DELETED"}
    assert Catalog(store).tables.keys() == before.tables.keys()
    assert list(deleted_feeds.changes(store)) == []
    store.close()
