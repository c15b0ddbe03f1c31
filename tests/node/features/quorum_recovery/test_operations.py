"""The operations at a gateway. tests/cluster/lost_parts/test_lost_quorum.py has the audit."""

import pytest

from simulation.product.client import Refused
from simulation.quorum_recovery.losing import POOL
from stator_core.engine.system_partition.birth import successor_of
from stator_core.errors import ServiceUnavailable
from stator_node.engine.transport.incarnation import Incarnation
from stator_node.features.quorum_recovery.operations import ClosedWhileProvisional


@pytest.mark.long
def test_bad_requests_are_refused(follow):
    async def story(pool):
        for operation, body, error in [
            ("StatorRecoverQuorum", {}, "'planId' failed to satisfy"),
            ("StatorRecoverQuorum", {"PlanId": 1}, "SerializationException"),
            (
                "StatorRecoverQuorum",
                {"PlanId": "a", "Action": "UNDO"},
                "'action' failed to satisfy",
            ),
            ("StatorRecoverQuorum", {"PlanId": "a", "Action": "ACCEPT"}, "knows of recovery a"),
            ("StatorRecoverQuorum", {"PlanId": "a"}, "none needs recovery"),
            ("StatorDescribeQuorumLoss", {"AcceptEmpty": []}, "SerializationException"),
        ]:
            await pool.ask("ListTables")
            with pytest.raises(Refused, match=error):
                await pool.ask(operation, **body)

    follow(story, POOL)


def test_a_gateway_beside_the_copy_answers_only_of_the_recovery_until_that_serves():
    class Answering:
        def execute(self, operation, body, caller):
            return b"{}"

    incarnation = Incarnation(successor_of("", 0, "0" * 16) + "lost")
    stage = ClosedWhileProvisional(incarnation, ("StatorRecoverQuorum",), Answering())

    assert stage.execute("StatorRecoverQuorum", {}, None) == b"{}"
    with pytest.raises(ServiceUnavailable, match="being recovered"):
        stage.execute("GetItem", {}, None)
    incarnation.note_served()
    assert stage.execute("GetItem", {}, None) == b"{}"
