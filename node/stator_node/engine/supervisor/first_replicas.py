"""Has the nodes agree by Paxos on the system partition's first replicas, and creates them.

This is the proposer, and `stator_core.engine.system_partition.creation` has the rules. Any
supervisor may repeat it at any time, because a node creates its replica only once.
"""

from __future__ import annotations

import asyncio
from typing import Final

import orjson

from stator_core.engine.partitions import state as partition_state
from stator_core.engine.system_partition import creation, records
from stator_core.engine.system_partition.creation import Acceptor, Ballot, Proposal
from stator_core.engine.system_partition.records import SYSTEM_PARTITION
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import SUPERVISORS, ClusterView
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.transport.frame_format import Status

ANSWER_SECONDS: Final = 2.0


def reported(view: ClusterView) -> dict[str, Acceptor]:
    """Return the Paxos state of each node that can hold the system partition and has no epoch."""
    said = {node.node_id: node.report.get(SUPERVISORS, {}) for node in view.fresh()}
    return {
        node_id: creation.from_json(each["acceptor"])
        for node_id, each in said.items()
        if "acceptor" in each
    }


async def create(
    view: ClusterView, nodes: int, attempt: int, *, is_new: bool | None
) -> Proposal | None:
    """Run one ballot, and return the chosen proposal or None. `nodes` counts silent ones too.

    `attempt` must differ in each call with this view's links.
    With `is_new` None it proposes nothing new, and only completes an accepted proposal.
    """
    acceptors = reported(view)
    number = max((each.promised.number for each in acceptors.values()), default=0)
    # Reports may be stale, so the number may have been used already, even before a restart under
    # this name. The rest makes the ballot unique.
    hello = view.links.hello
    ballot = Ballot(number + 1, f"{hello.sender_id} {hello.instance} {attempt}")
    promised = await _ask(view, [*acceptors], ballot, None)
    # An accepted proposal may have been chosen already, so it must be proposed again.
    proposal = creation.latest(promised.values())
    if proposal is None and is_new is not None:
        zones = {key: node.zone for key, node in view.nodes.items() if key in promised}
        proposal = Proposal(creation.first_nodes(zones), is_new)
    if proposal is None or not creation.is_quorum(len(promised), nodes):
        return None
    if not creation.is_quorum(len(await _ask(view, [*promised], ballot, proposal)), nodes):
        return None
    actions = ClusterActions(view)
    await actions.tell_addresses(proposal.node_ids)
    state = partition_state.to_json(records.first_state(proposal.node_ids))
    code = OperationCode.CREATE_PARTITION
    await asyncio.gather(
        *(actions.ask(node_id, SYSTEM_PARTITION, code, state) for node_id in proposal.node_ids)
    )
    return proposal


async def _ask(
    view: ClusterView, node_ids: list[str], ballot: Ballot, proposal: Proposal | None
) -> dict[str, Acceptor]:
    """Run phase one, or with a proposal phase two. Return the acceptors that hold the ballot."""
    body = orjson.dumps({"ballot": ballot, "proposal": proposal}, default=list)
    code = OperationCode.PROPOSE_SYSTEM
    asked = [view.links.request(each, 0, code, 0, body, ANSWER_SECONDS) for each in node_ids]
    acceptors = {
        node_id: creation.from_json(orjson.loads(answer.body))
        for node_id, answer in zip(node_ids, await asyncio.gather(*asked), strict=True)
        if answer.status is Status.RESULT
    }
    return {node_id: each for node_id, each in acceptors.items() if each.promised == ballot}
