"""The catalog of a release is written anew once, and says the same afterwards."""

from pathlib import Path

import orjson

from stator_core.model.formats import item_format
from stator_node.engine.tables.catalog import Catalog
from stator_node.memory import MemoryItemStore
from stator_node.migrations import catalog, control_records

RECORDS = Path(__file__).parent / "records"


def store_with(contents):
    store = MemoryItemStore()
    records = [("meta", key, item_format.encode_record(key, it)) for key, it in contents.items()]
    store.write(records, sync=True)
    return store


def test_living_and_deleted_tables_are_stored_in_version_2():
    contents = {
        b"table/Music": (RECORDS / "table-0.1.0.json").read_bytes(),
        b"deleted/1": (RECORDS / "table-0.5.0.json").read_bytes(),
    }
    store = store_with(contents)
    before = Catalog(store)

    for operations in catalog.changes(store):
        store.write(operations, sync=True)

    for key in contents:
        stored = orjson.loads(item_format.payload_of(key, store.get_from("meta", key)))
        assert stored["descriptor_version"] == 2
    after = Catalog(store)
    assert (after.tables, after.deleted) == (before.tables, before.deleted)
    assert list(catalog.changes(store)) == []


def test_what_cannot_be_read_is_left_as_it_is():
    store = store_with({b"table/Newer": b'{"descriptor_version":3}', b"table/Odd": b"[]"})
    store.write([("meta", b"table/Damaged", b"rubbish")], sync=True)

    assert list(catalog.changes(store)) == []


def test_records_and_all_later_saves_are_above_every_migrated_copy():
    store = store_with({b"table/Music": (RECORDS / "table-0.5.0.json").read_bytes()})

    control_records.migrate(store)

    migrated = Catalog(store)
    record = migrated.tables["Music"]
    migrated.remove_deleted(migrated.save_deleted(record))
    assert catalog.MIGRATED_REVISIONS < record.revision < Catalog(store).save(record).revision
