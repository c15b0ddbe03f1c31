"""The stored list of excluded nodes."""

from stator_core.model.formats import log_format
from stator_node.engine.storage import exclusions
from stator_node.memory import MemoryItemStore


def test_it_is_stored_in_version_1_and_read_again():
    store = MemoryItemStore()
    assert exclusions.read(store) == []

    store.write([written := exclusions.operation({"b", "a"})], sync=True)

    assert log_format.without_checksum(*written[1:]) == b'{"version":1,"nodes":["a","b"]}'
    assert exclusions.read(store) == ["a", "b"]
