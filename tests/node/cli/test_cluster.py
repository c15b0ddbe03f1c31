"""What `stator cluster status` shows of a cluster in trouble."""

import pytest

from stator_node.cli.cluster import status_tables
from stator_node.printing import size

NODE = {
    "zone": "a",
    "node_id": "n1",
    "state": "UP",
    "leads": 0,
    "replicas": 2,
    "rebuilding": 0,
    "silent_seconds": None,
    "size_bytes": 0,
    "free_bytes": 0,
    "address": "host:1",
}
MEMBERS = [
    {"zone": "a", "node_id": "n1", "lag": 0, "role": "VOTER"},
    {"zone": "", "node_id": "n2", "lag": None, "role": "LEARNER"},
]
MOVE = {"table": "", "partition_id": 1, "from_node_id": None, "to_node_id": "n2", "bytes": None}


def shown(**members):
    status = {"cluster_id": "c", "nodes": [NODE], "partitions": [], "reasons": []}
    return " ".join(status_tables(status | {"problems": [], "moves": []} | members).split())


@pytest.mark.parametrize(
    "node, words",
    [
        ({"state": "DEAD", "silent_seconds": 61.2}, "n1 DEAD 61 s 0 2"),
        ({"state": "DEAD"}, "n1 DEAD 0 2"),
        ({"rebuilding": 1}, "2 (+1 being made)"),
        (
            {"state": "DRAINING", "replicas": 0, "holds_control_store": True},
            "0 (+ the control store)",
        ),
    ],
)
def test_a_node_shows_what_it_still_holds_and_how_long_it_is_silent(node, words):
    assert words in shown(nodes=[NODE | node])


@pytest.mark.parametrize(
    "members, words",
    [
        (
            {"epoch": 3, "system": {"leader": None, "replicas": MEMBERS}},
            "epoch 3, led by nobody; replicas (lag): a (0), n2 (silent, learning)",
        ),
        ({"under_replicated_seconds": 0}, "lacked a copy"),
        ({"moves": [MOVE]}, "the control store 1 - n2 - - -"),
    ],
)
def test_a_missing_leader_or_copy_is_shown(members, words):
    assert words in shown(**members)
    assert words not in shown()


def test_a_size_has_the_largest_unit_that_fits():
    assert [*map(size, (1_023, 1_536, 2**20, 2**70))] == ["1023 B", "1.5 KB", "1.0 MB", "1024.0 EB"]
