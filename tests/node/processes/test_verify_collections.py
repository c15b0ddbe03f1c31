"""Which kept tables must have the sizes of their item collections."""

from dataclasses import replace

import pytest

from stator_node.memory import MemoryItemStore
from stator_node.processes.verify_collections import Collections
from support.one_node import item, table_body
from support.storage.kept_tables import kept
from support.table_bodies import active, index

KEPT = kept(active(table_body(LocalSecondaryIndexes=[index("by-a", "pk", "a")])))


@pytest.mark.parametrize("is_unfinished, faults", [(False, 1), (True, 0)])
def test_only_an_unfinished_table_may_lack_them(is_unfinished, faults):
    table, found = KEPT.changed(deletion=replace(KEPT.deletion, is_unfinished=is_unfinished)), []
    collections = Collections(MemoryItemStore(), table, found.append)

    collections.add(item(), 10)
    collections.end()

    assert len(found) == faults
