"""The supervisor destroys a replica without a state only when its group cannot need it."""

from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.descriptor import HashRange
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.cluster_client.node_report import EmptyReplica, NodeReport
from stator_node.engine.supervisor.empty_replicas import UNKNOWN_SECONDS, EmptyReplicas
from support import virtual_time


class Actions:
    def __init__(self):
        self.destroyed = []

    async def destroy(self, node_id, evidence):
        self.destroyed.append((node_id, evidence.partition_id, evidence.replica_id))


def destroyed(partition_id, replica_id, times=(0,), led_to=HASH_SPACE):
    descriptor = SimpleNamespace(partition_id=1, replica={3: "member"}.get, next_replica_id=5)
    descriptor.range = HashRange(0, led_to)
    leader = SimpleNamespace(descriptor=descriptor, absorbed={2})
    empty = EmptyReplica(partition_id, replica_id)
    nodes = [
        SimpleNamespace(node_id="n1", report=NodeReport(), replicas={1: leader}),
        SimpleNamespace(node_id="n4", report=NodeReport(empty=(empty,)), replicas={}),
    ]
    view, actions = SimpleNamespace(fresh=lambda: nodes, leaders_of=lambda _: [leader]), Actions()
    replicas = EmptyReplicas(SimpleNamespace(tables={}, deleted={}), view, actions)
    for now in times:
        virtual_time.run(replicas.clear(now))
    return actions.destroyed


@pytest.mark.parametrize(
    "partition_id, replica_id, is_destroyed",
    [
        pytest.param(1, 3, False, id="a member"),
        pytest.param(1, 4, True, id="removed"),
        pytest.param(1, 5, False, id="newer than the leader's report"),
        pytest.param(2, 4, True, id="of a partition that was merged away"),
        pytest.param(3, 4, False, id="of a partition without a leader"),
    ],
)
def test_which_empty_replicas_are_destroyed(partition_id, replica_id, is_destroyed):
    assert destroyed(partition_id, replica_id) == [("n4", partition_id, replica_id)] * is_destroyed


def test_one_whose_table_was_deleted_while_its_node_was_away_is_destroyed():
    late = UNKNOWN_SECONDS + 1

    assert destroyed(3, 4, times=(0, late)) == [("n4", 3, 4)]
    assert not destroyed(3, 4, times=(late, late + 1)), "a split may have just created it"
    assert not destroyed(3, 4, times=(0, late), led_to=HASH_SPACE // 2), "it may hold the rest"
    assert not destroyed(1, 3, times=(0, late))
