"""Which nodes have room for a move, by zone."""

from __future__ import annotations

from stator_core.engine.partitions.descriptor import Epochs
from stator_core.engine.placement.ledger import Ledger
from stator_core.engine.placement.receivers import Receivers
from stator_core.engine.placement.types import AddLearner, Configuration
from stator_core.engine.placement.view import ClusterView
from support.engine.placement_world import GIB, PlannedCluster


def ledger_with_c2_busy() -> Ledger:
    machines = {"a1": "a", "b1": "b", "b2": "b", "c1": "c", "c2": "c"}
    world = PlannedCluster(machines, Configuration(moves_per_node_max=1))
    world.table(*["a1 b1 c1"] * 4)
    world.machines["b2"].ballast_bytes = 900 * GIB
    world.start((AddLearner(1, 1, Epochs(1, 1), "c2"),))
    return Ledger(ClusterView(world.specification(), world.observation(), world.now))


def test_a_busy_node_is_worth_waiting_for_and_a_full_one_is_not() -> None:
    receivers = Receivers(ledger_with_c2_busy(), of_choice=False)

    assert [node.node_id for node in receivers.free_outside({"a"})] == ["b1", "c1"]
    assert receivers.is_any_busy_outside({"a", "b"})
    assert not receivers.is_any_busy_outside({"a", "c"})


def test_evening_out_leaves_out_the_nodes_above_the_mean_of_their_zone() -> None:
    ledger = ledger_with_c2_busy()
    receivers = Receivers(ledger, of_choice=True, count=ledger.replica_count.__getitem__)

    assert receivers.fewest == {"a": 4, "b": 4}
    assert receivers.free_outside({"a", "b"}) == []
