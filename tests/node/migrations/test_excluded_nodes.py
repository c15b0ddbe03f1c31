"""Records of recoveries that were made in place."""

import orjson
import pytest

from stator_core.model.formats import log_format
from stator_node.engine.storage import exclusions
from stator_node.memory import MemoryItemStore
from stator_node.migrations import excluded_nodes

RECOVERY = {"version": 1, "lost_nodes": [{"node_id": key, "zone": "", "pod": ""} for key in "ab"]}


@pytest.mark.parametrize(
    "content",
    [{"excluded": ["a", "b"], "recoveries": [RECOVERY]}, {"entries": [[RECOVERY, {}, True]]}],
    ids=["of a node", "of the control store"],
)
def test_only_the_excluded_nodes_stay(content):
    store, text = MemoryItemStore(), orjson.dumps({"version": 1} | content)
    store.write([("meta", b"recoveries", log_format.with_checksum(b"recoveries", text))], sync=True)

    for _ in range(2):
        excluded_nodes.migrate(store)

    assert exclusions.read(store) == ["a", "b"] and store.get_from("meta", b"recoveries") is None
