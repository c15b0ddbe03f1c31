"""A node is silent as soon as its link breaks, unless it is new or meant to go."""

from stator_node.features.monitoring.pool_watch import PoolWatch
from support.monitoring.surveyed_pool import SurveyedPool


def test_only_a_node_that_should_answer_is_silent(caplog):
    caplog.set_level("INFO")
    pool, down = SurveyedPool(0, 0), {"z1-0", "z2-0", "z3-0"}
    pool.links.is_up = lambda node_id: node_id not in down
    pool.supervisor.membership.replaced, pool.supervisor.membership.draining = set(), {"z2-0"}
    pool.view.nodes["z3-0"].heard_at = None
    watch = PoolWatch(pool.view, pool.supervisor.membership, pool.clock)

    assert watch.present() == [("NodeSilent", "node z1-0 in z1 (pod-z1-0)")]
    down.remove("z1-0")
    pool.clock.advance(6)
    assert watch.present() == [("NodeSilent", "node z3-0 in z3 (pod-z3-0)")]
    assert caplog.text.count("does not answer") == 2 and "(pod-z1-0) answers again" in caplog.text
