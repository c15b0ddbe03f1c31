"""Which changes of a table drop an index."""

from dataclasses import replace

import pytest

from stator_core.model.evidence.indexes import dropped_indexes
from support.table_bodies import with_two_indexes

TABLE = with_two_indexes()
FIRST, *REST = TABLE.global_indexes


@pytest.mark.parametrize(
    "instead", [[], [replace(FIRST, status="DELETING")], [replace(FIRST, identifier=99)]]
)
def test_an_index_is_dropped_by_its_status_its_absence_or_a_namesake(instead):
    after = TABLE.changed(global_indexes=(*instead, *REST))
    assert dropped_indexes(TABLE, after) == {FIRST.name}
    assert dropped_indexes(after, after) == set()
