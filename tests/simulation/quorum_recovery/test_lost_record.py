"""A recovery is interrupted, and the only node that was told of it forgets it."""

import pytest

from simulation.quorum_recovery.recovery_world import TABLE, pool_of
from stator_core.errors import ServiceUnavailable
from stator_node.engine.quorum_recovery.coordinator import Coordinator
from stator_node.engine.quorum_recovery.requests import RecoveryRequests

pytestmark = pytest.mark.long


def lose_power_before_the_record_is_written(pool, monkeypatch, name):
    only_id, send = pool.node(name).host.node_id, Coordinator._ask

    async def ask(coordinator, node_id, question, *rest):
        if question == "store" and node_id != only_id:
            raise ServiceUnavailable("interrupted")
        return await send(coordinator, node_id, question, *rest)

    with monkeypatch.context() as faulty:
        faulty.setattr(Coordinator, "_ask", ask)
        faulty.setattr(RecoveryRequests, "_write", lambda _: None)
        assert "interrupted" in pool.error_of("StatorRecoverQuorum", PlanId=pool.plan()["PlanId"])
        pool.run(3)
        pool.stop(name)
    pool.start(name)
    pool.run(8)


def test_the_next_recovery_tells_every_node_whom_the_first_has_excluded(monkeypatch):
    with pool_of(nodes=6) as pool:
        pool.put("before")
        held = (node.name for node, it in pool.hosted() if it.state.descriptor.table_name == TABLE)
        *lost, survivor = held
        lost_ids = {pool.node(name).host.node_id for name in lost}
        kept = [name for name in pool.identities if name not in lost]
        pool.lose(*lost)
        lose_power_before_the_record_is_written(pool, monkeypatch, min({*kept} - {survivor}))
        assert set(pool.clients["c1"].view.links.hello.excluded) == lost_ids
        pool.stop("s1", "s2")  # They would spread the exclusion when they take over.

        done = pool.recover()

        assert {each["NodeId"] for each in done["LostNodes"]} == lost_ids
        assert all(set(pool.node(name).links.hello.excluded) == lost_ids for name in kept)
        assert pool.scan() == ["before"]
