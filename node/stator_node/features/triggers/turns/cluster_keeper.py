"""The keeper of a cluster: both sides of its two requests to the system partition.

TURN_ASK    to the leader    [target, name, limit]; answers {"is_granted"} and a redirect's members
TURN_TELL   to each replica  [[target, name, limit], seconds]; answers {"leads"}
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Final

import orjson

from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, SYSTEM_PARTITION
from stator_core.errors import DynamoDBError
from stator_core.features.triggers.turn_ledger import Ticket
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage_node.node import Node
from stator_node.engine.storage_node.requests.partition_requests import (
    OfBytes,
    RequestKinds,
    redirect,
)
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.features.triggers.turns.keeper import ASK_SECONDS, MemoryKeeper
from stator_node.pending import Pending, Tasks, when_cancelled

ANSWER_SECONDS: Final = 1.0


class ClusterKeeper:
    """A `Keeper` for any process of a cluster."""

    def __init__(self, calls: PartitionCalls) -> None:
        self._calls = calls

    async def ask(self, ticket: Ticket) -> bool | None:
        code, body, seconds = OperationCode.TURN_ASK, orjson.dumps([*ticket]), 3 * ASK_SECONDS
        try:
            answer = await self._calls.send(SYSTEM_IDENTIFIER, [0], code, body, seconds=seconds)
        except DynamoDBError:
            return None
        self._calls.view.learn(answer)  # `tell` needs the present replicas.
        return bool(orjson.loads(answer)["is_granted"])

    async def tell(self, ticket: Ticket, seconds: float) -> bool:
        """Tell the replicas how long a call may run, and return whether that is safely known.

        It is once the leader and a majority of the voters have answered.
        """
        view = self._calls.view
        if (partition := view.partition_of(SYSTEM_IDENTIFIER, 0)) is None:
            return False
        voters = {each.node_id for each in partition.voters}
        unanswered = {each.node_id for each in partition.replicas}
        leads: dict[str, bool] = {}  # by the nodes that have heard it
        known: Pending[bool] = Pending()

        def answered(node_id: str, status: Status, answer: bytes) -> None:
            unanswered.discard(node_id)
            if status is Status.RESULT:
                leads[node_id] = orjson.loads(answer)["leads"]
            is_known = any(leads.values()) and 2 * len(voters & leads.keys()) > len(voters)
            if not known.done and (is_known or not unanswered):
                known.resolve(is_known)

        asked = SYSTEM_PARTITION, OperationCode.TURN_TELL, 0, orjson.dumps([[*ticket], seconds])
        for node_id in sorted(unanswered):
            view.links.ask(node_id, *asked, ANSWER_SECONDS, partial(answered, node_id))
        return await known


def serve(node: Node) -> None:
    """Have a storage node answer both requests. Call it before the node starts."""
    keeper, tasks = MemoryKeeper(), Tasks()

    async def ask(hosted: HostedReplica, term: int, body: bytes) -> bytes:
        keeper.lead(term)
        replicas = orjson.loads(redirect(hosted))
        is_granted = await keeper.ask(Ticket(*orjson.loads(body)))
        return orjson.dumps(replicas | {"is_granted": is_granted})

    def of(hosted: HostedReplica, *_: object) -> Mapping[int, OfBytes]:
        return {OperationCode.TURN_ASK: lambda it: tasks.start(ask(hosted, hosted.raft.term, it))}

    def tell(request: Request) -> None:
        ticket, seconds = orjson.loads(request.body)
        keeper.hold(Ticket(*ticket), seconds)
        hosted = node.host.partitions.get(SYSTEM_PARTITION)
        leads = hosted is not None and hosted.raft.leads
        request.answer(Status.RESULT, orjson.dumps({"leads": leads}))

    # As a strong read, an ask reaches only a leader that is sure to lead.
    node.items.register(RequestKinds(of, reads=(OperationCode.TURN_ASK,)))
    node.requests.register({OperationCode.TURN_TELL: tell})
    node.background.append(when_cancelled(tasks.cancel))
