"""Which key each table names, as learnt from the descriptors in a store."""

import pytest

from stator_core.model.tables.deleted import table_purged, table_undeleted
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.encryption.owners import Owners
from stator_node.memory import MemoryItemStore
from support.encryption.keyed_folder import OWN, USUAL, Folder
from support.storage.kept_tables import kept


@pytest.fixture
def owners():
    store, found = MemoryItemStore(), Owners()
    for table in (OWN, USUAL):
        Catalog(store).save(table)
    found.read(store, [])
    return found


def test_a_damaged_descriptor_leaves_the_keys_of_a_table_and_its_index_in_use(owners):
    owners.note("meta", b"table/Own", b"rubbish")

    assert owners.names() == {3: {"own"}, 4: {"own"}, 9: {""}}


def test_a_deleted_table_names_no_key_but_still_owns_its_stream(owners):
    owners.note("meta", b"table/Own", None)

    assert (owners.names(), owners.of_partition[3]) == ({9: {""}}, 3)


def test_a_kept_table_is_encrypted_under_its_own_key_by_a_migration():
    folder = Folder(is_plain=True)
    Catalog(folder.store).save_deleted(kept(OWN))
    folder.start()

    while folder.store.plain:
        folder.store.move()
    folder.round()

    assert (folder.wrappers()[3], folder.wrappers()[4]) == ("own", "own")
    assert folder.start().has_all()


def test_an_undeleted_table_needs_its_key_again():
    store = Folder().store
    Catalog(store).save_deleted(kept(OWN))
    assert store.owners.living().keys() == {9}

    Catalog(store).save(table_undeleted(kept(OWN), "Back", "id", 2.0))

    assert store.owners.living().keys() == {3, 4, 9}


def test_a_purged_table_gives_up_the_keys_of_its_indexes():
    store = Folder().store

    Catalog(store).save_deleted(table_purged(kept(OWN)))

    assert store.owners.names().keys() == {3, 9}
