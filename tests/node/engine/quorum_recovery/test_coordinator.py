"""When a recovery is refused, and that it can be repeated."""

import pytest

from simulation.quorum_recovery.recovery_world import pool_of
from stator_node.engine.quorum_recovery import coordinator
from stator_node.engine.supervisor import recoveries

RECOVER = "StatorRecoverQuorum"


def test_it_is_refused_while_a_majority_can_be_reached_and_for_any_other_plan():
    with pool_of() as pool:
        pool.lose("n2", "n3")
        shown = pool.plan()["PlanId"]
        assert "is not the current plan" in pool.error_of(RECOVER, PlanId="another")

        pool.start("n2")
        for plan_id in (shown, pool.plan()["PlanId"]):
            assert "can still reach a majority" in pool.error_of(RECOVER, PlanId=plan_id)
        assert not pool.node("n1").links.hello.excluded


@pytest.mark.long
def test_it_is_refused_while_another_process_reaches_the_majority():
    with pool_of() as pool:
        for near in ("n1", "c1"):
            for far in ("n2", "n3"):
                pool.world.network.cut(near, far)
        pool.run(6)

        assert "still reaches it" in pool.error_of(RECOVER, PlanId=pool.plan()["PlanId"])


@pytest.mark.long
def test_the_same_confirmation_continues_after_a_crash_and_a_second_loss_is_recovered_too():
    with pool_of() as pool:
        pool.put("a")
        pool.lose("n2", "n3")
        shown, loop = pool.plan()["PlanId"], pool.world.nodes["c1"].loop
        loop.call_soon(lambda: loop.create_task(pool.execute(RECOVER, PlanId=shown)))
        assert pool.run(9, until=lambda: pool.node("n1").host.partitions[0].replica_id > 3)
        pool.stop("n1", "c1", "s1", "s2")
        pool.start("n1", "c1", "s1", "s2")
        pool.run(9)
        assert pool.plan()["LastRecovery"]["State"] == "INTERRUPTED"
        assert pool.leader is None
        stored = pool.do("c1", lambda gateway: recoveries.on_nodes(gateway.view))
        assert recoveries.unfinished(pool.node("c1").view, stored)
        pool.stop("n1")
        assert pool.do("c1", lambda gateway: coordinator.is_under_way(gateway.view))
        pool.start("n1")
        pool.run(9)

        assert (
            pool.ask(RECOVER, PlanId=shown)["Tables"] == pool.ask(RECOVER, PlanId=shown)["Tables"]
        )
        for name in ("n2", "n3"):
            pool.lose_volume(name)
        pool.until_whole()
        pool.lose("n1", "n2")
        pool.recover()

        assert pool.scan() == ["a"]
        assert list(pool.node("n3").links.hello.excluded) == ["n1.1", "n2.1", "n2.2", "n3.1"]
