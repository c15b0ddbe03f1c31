"""Which facts allow a partition's replicas to be destroyed."""

from dataclasses import replace

import pytest

from stator_core.model.evidence.replicas import deletion_recorded, replica_replaced
from stator_core.model.tables.deleted import table_purged
from stator_core.model.tables.deletion import Deletion
from support.table_bodies import NOW, with_two_indexes

TABLE = with_two_indexes()
INDEX = TABLE.global_indexes[0]
KEPT = Deletion(NOW, "REQUESTED", "", NOW + 60)


@pytest.mark.parametrize(
    "table, own_go, those_of_index_go",
    [
        (TABLE, False, False),
        (table_purged(TABLE.changed(status="DELETED", deletion=KEPT)), False, True),
        (TABLE.changed(status="DELETING", deletion=KEPT), False, False),
        (TABLE.changed(status="DELETED", deletion=KEPT), False, False),
        (TABLE.changed(global_indexes=(replace(INDEX, status="DELETING"),)), False, True),
    ],
)
def test_the_catalog_outweighs_an_earlier_deletion(table, own_go, those_of_index_go):
    assert bool(deletion_recorded(TABLE.identifier, table, range(9))) == own_go
    assert bool(deletion_recorded(INDEX.identifier, table, range(9))) == those_of_index_go


def test_an_unknown_table_is_not_a_deleted_one():
    assert deletion_recorded(7, None, ()) is None
    assert deletion_recorded(7, None, [7]).identifier == 7


def test_only_a_later_replica_replaces_one():
    assert [bool(replica_replaced(1, 5, each)) for each in (4, 5, 6)] == [False, False, True]
