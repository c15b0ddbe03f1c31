"""What follows from the reports of several replicas."""

from dataclasses import replace

from stator_core.model.tables import table
from stator_node.engine.cluster_client.reports import identifiers_of
from support.engine.partition_states import INDEXED


def test_a_table_is_its_items_and_its_indexes_but_those_that_go() -> None:
    (index,) = INDEXED.global_indexes
    going = replace(INDEXED, global_indexes=(replace(index, status="DELETING"),))

    assert identifiers_of(INDEXED) == [INDEXED.identifier, index.identifier]
    assert identifiers_of(going) == [INDEXED.identifier]
    assert table.to_json(INDEXED)["name"] == INDEXED.name
