"""The supervisor destroys a replica without a state only when its group cannot need it."""

from types import SimpleNamespace

import pytest

from stator_node.engine.supervisor.maintenance import clear_empty
from support import virtual_time


class Actions:
    def __init__(self):
        self.destroyed = []

    async def destroy(self, *replica):
        self.destroyed.append(replica)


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
    descriptor = SimpleNamespace(partition_id=1, replica={3: "member"}.get, next_replica_id=5)
    leader = SimpleNamespace(descriptor=descriptor, said={"absorbed": [2]})
    empty = {"partition_id": partition_id, "replica_id": replica_id}
    node = SimpleNamespace(node_id="n4", report={"empty": [empty]})
    view = SimpleNamespace(fresh=lambda: [node], leaders_of=lambda _: [leader])
    catalog, actions = SimpleNamespace(tables={}, deleted={}), Actions()

    virtual_time.run(clear_empty(catalog, view, actions))

    assert actions.destroyed == [("n4", partition_id, replica_id)] * is_destroyed
