"""Handles the supervisor's requests that change a partition's members or its leader.

Invariant: members change only if a majority of the resulting voters answers and has caught up.
"""

from __future__ import annotations

from functools import partial

import orjson

from stator_core.engine.partitions import changes as partition_changes
from stator_core.model.formats.entry_format import EntryKind
from stator_core.raft.membership import Change, ChangeKind, MembershipChange
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.requests.control_requests import (
    OK,
    Handler,
    led,
    open_to_change,
)
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request

CAUGHT_UP_ENTRIES = 1_000  # a learner this close behind its leader may be promoted


def handlers(host: ReplicaHost) -> dict[int, Handler]:
    """For `NodeRequests.register`."""
    return {
        OperationCode.TRANSFER_LEADER: partial(_transfer_leader, host),
        OperationCode.ADD_LEARNER: partial(_add_learner, host),
        OperationCode.CHANGE_MEMBERS: partial(_change_members, host),
    }


def _transfer_leader(host: ReplicaHost, request: Request) -> None:
    members = orjson.loads(request.body)
    node_id = members["node_id"]
    hosted = led(host, request, members)
    assert hosted.state is not None
    member = hosted.state.descriptor.replica_on(node_id)
    if member is None:
        raise ValueError(f"node {node_id} holds no replica of the partition")
    hosted.raft.transfer_leadership(host.now(), member.replica_id)
    host.process_soon(hosted)
    request.answer(Status.RESULT, OK)


def _add_learner(host: ReplicaHost, request: Request) -> None:
    """Add a replica to the descriptor. Once that is applied, the leader makes it a learner."""
    members = orjson.loads(request.body)
    node_id = members["node_id"]
    hosted = open_to_change(host, request, members)
    assert hosted.state is not None
    if hosted.state.descriptor.replica_on(node_id) is None:
        hosted.propose_change(EntryKind.CONFIGURE, partition_changes.learner_body(node_id))
    request.answer(Status.RESULT, OK)


def _change_members(host: ReplicaHost, request: Request) -> None:
    """Promote a learner, remove a replica, or both at once, if a good majority is left.

    The request must name its epochs, because what was a learner may be the third voter by now.
    """
    members = orjson.loads(request.body)
    if "epochs" not in members:
        raise ValueError("a change of members says which epochs it was planned for")
    hosted = open_to_change(host, request, members)
    promoted, removed = members.get("promote"), members.get("remove")
    if promoted is not None and not _has_caught_up(hosted, promoted):
        raise ValueError(f"replica {promoted} has not caught up")
    changes: list[Change] = []
    if promoted is not None:
        changes.append(Change(ChangeKind.ADD_VOTER, promoted))
    if removed is not None:
        changes.append(Change(ChangeKind.REMOVE, removed))
    change, now = MembershipChange(tuple(changes)), host.now()
    is_kept = hosted.raft.keeps_quorum(now, change, CAUGHT_UP_ENTRIES)
    if is_kept:
        hosted.raft.propose_change(now, change)
    host.process_soon(hosted)  # `keeps_quorum` may have woken the group.
    if not is_kept:
        raise ValueError("most of the voters that were left do not answer, or are far behind")
    request.answer(Status.RESULT, OK)


def _has_caught_up(hosted: HostedReplica, replica_id: int) -> bool:
    """Return whether a learner is close enough behind to be given a vote."""
    behind = [
        hosted.raft.last_index - peer.match
        for peer in hosted.raft.state.others
        if peer.replica == replica_id
    ]
    return bool(behind) and behind[0] <= CAUGHT_UP_ENTRIES
