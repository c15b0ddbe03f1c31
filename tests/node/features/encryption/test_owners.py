"""Which key each table names, as learnt from the descriptors in a store."""

import pytest

from stator_node.engine.tables.catalog import Catalog
from stator_node.features.encryption.owners import Owners
from stator_node.memory import MemoryItemStore
from support.encryption.keyed_folder import OWN, USUAL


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
