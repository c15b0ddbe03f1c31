"""The proposer of the first start. `simulation/control/` runs it between processes."""

from dataclasses import replace
from types import SimpleNamespace

import orjson
import pytest

from stator_core.engine.system_partition import creation
from stator_core.engine.system_partition.creation import Acceptor, Ballot
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import SUPERVISORS
from stator_node.engine.supervisor import first_replicas
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.pending import as_pending
from support import virtual_hosts

HELLO = Hello("cluster", "supervisor", "gateway", "", instance="first")


class StaleView:
    """A view of three nodes, and its links. The nodes' reports never show a promise."""

    def __init__(self):
        self.acceptors = dict.fromkeys(("n1", "n2", "n3"), Acceptor())
        report = {SUPERVISORS: {"acceptor": Acceptor().to_json()}}
        self.nodes = {
            n: SimpleNamespace(node_id=n, zone=n, report=report, replicas={})
            for n in self.acceptors
        }
        self.links, self.fresh = self, self.nodes.values

    def members(self, without):
        return {}

    def request(self, node_id, _partition_id, code, _flags, body, _seconds):
        if code is not OperationCode.PROPOSE_SYSTEM:
            return as_pending(SimpleNamespace(status=Status.RESULT))
        asked = orjson.loads(body)
        proposal = creation.proposal_of(asked["proposal"])
        if node_id not in (self.promising if proposal is None else self.accepting):
            return as_pending(SimpleNamespace(status=Status.UNAVAILABLE))
        self.acceptors[node_id] = self.acceptors[node_id].asked(Ballot(*asked["ballot"]), proposal)
        body = orjson.dumps(self.acceptors[node_id].to_json())
        return as_pending(SimpleNamespace(status=Status.RESULT, body=body))

    async def create(self, hello, attempt, promising, accepting):
        self.hello, self.promising, self.accepting = hello, promising, accepting
        return await first_replicas.create(self, 3, attempt, is_new=True)


@pytest.mark.parametrize(
    "hello, attempt",
    [(HELLO, 2), (replace(HELLO, instance="second"), 1)],
    ids=["it tries again", "it has restarted under its name"],
)
def test_stale_reports_do_not_let_a_supervisor_use_a_ballot_twice(hello, attempt):
    async def run():
        view = StaleView()
        assert await view.create(HELLO, 1, {"n1", "n2"}, {"n1"}) is None
        chosen = await view.create(hello, attempt, {"n2", "n3"}, {"n2", "n3"})
        assert chosen.node_ids == ("n2", "n3")

        third = replace(HELLO, sender_id="third")
        assert await view.create(third, 1, {"n1", "n2"}, {"n1", "n2"}) == chosen

    virtual_hosts.run(run())
