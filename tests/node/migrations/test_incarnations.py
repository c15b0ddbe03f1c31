"""A node of a release belongs to the migrated pool only if it has held a replica."""

from stator_core.engine.partitions.changes import first_configuration
from stator_core.engine.system_partition.birth import incarnation_of_migrated
from stator_core.engine.system_partition.records import first_state
from stator_node.engine.storage.log_store import ReplicaRecord, first_records
from stator_node.engine.storage_node.requests.birth_requests import stored_incarnation
from stator_node.memory import MemoryItemStore
from stator_node.migrations import incarnations


def hold_replica(store):
    state = first_state(("a", "b", "c"))
    record = ReplicaRecord(1, state, first_configuration(state.descriptor))
    store.write(first_records(0, record), sync=True)


def test_a_node_with_a_replica_gets_the_incarnation_of_its_cluster():
    hold_replica(store := MemoryItemStore())
    incarnations.migrate(store, "cluster")
    assert stored_incarnation(store).name == incarnation_of_migrated("cluster")


def test_an_empty_node_gets_none_at_this_start_or_a_later_one():
    incarnations.migrate(store := MemoryItemStore(), "cluster")
    hold_replica(store)
    incarnations.migrate(store, "cluster")
    assert stored_incarnation(store).name == ""
