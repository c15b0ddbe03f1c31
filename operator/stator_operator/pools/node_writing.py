"""Carries out a plan's actions on storage nodes, through their supervisor.

In: an action of `plan.py` that names a node, from `apply.py`, and where that supervisor is.
Out: requests, each of which may be repeated; for what it refuses, the reason, as a plan has it.
Invariant: a node that the supervisor does not know is as it should be: it was forgotten.
"""

from __future__ import annotations

from http import HTTPStatus

from stator_core.json_types import Members
from stator_operator.pools.leaders import Leaders
from stator_operator.pools.planning.actions import (
    DrainNode,
    GiveBirth,
    GiveUpNode,
    KeepNode,
    NodeAction,
    Reason,
    Waiting,
)
from stator_operator.pools.supervisor_client import (
    SupervisorAddress,
    SupervisorAway,
    SupervisorRefused,
    path_of,
)


async def request_node_change(
    supervisors: Leaders, address: SupervisorAddress | None, action: NodeAction
) -> Waiting | None:
    """Ask the supervisor for the change. Return why it is not done, or None if it is."""
    method, members, text = _request(action)
    if address is None:
        return Waiting(Reason.SUPERVISOR_AWAY, f"nobody can be asked: {text}")
    try:
        await supervisors.ask(address, method, path_of("nodes", action.node_id), members)
    except SupervisorAway as error:
        return Waiting(Reason.SUPERVISOR_AWAY, f"the supervisor does not answer: {error}")
    except SupervisorRefused as refused:
        if refused.status == HTTPStatus.NOT_FOUND:
            return None
        return Waiting(Reason.SUPERVISOR_REFUSES, f"{text}: {refused.message}")
    return None


async def request_birth(
    supervisors: Leaders, address: SupervisorAddress | None, birth: GiveBirth
) -> Waiting | None:
    """Ask for the birth. Return why it may not have been given; the next look shows that."""
    assert address is not None  # Only an unborn supervisor's answer leads to a birth.
    members = {"incarnation": birth.incarnation, "nodes": list(birth.node_ids)}
    try:
        await supervisors.ask(address, "PUT", "/v1/birth", members)
    except SupervisorAway:
        return Waiting(Reason.BIRTH_WAITS, "the supervisor has not confirmed the birth")
    except SupervisorRefused as refused:
        return Waiting(Reason.BIRTH_WAITS, refused.message)
    return None


def _request(action: NodeAction) -> tuple[str, Members | None, str]:
    """Return the method and members of an action's request, and what it means for people."""
    match action:
        case DrainNode(node_id):
            return "PUT", {"drain": True}, f"node {node_id} is to be drained"
        case KeepNode(node_id):
            return "PUT", {"drain": False}, f"node {node_id} is to be drained no longer"
        case GiveUpNode(node_id):
            return "DELETE", None, f"node {node_id} is to be given up"
