"""Checks that a supervisor's request reaches the leader, and was planned for its present state.

A request may be late or repeated, so it names the partition's epochs or term that it was planned
for. `node_requests.py` turns the exceptions raised here into answers.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from stator_core.raft.refusals import NotLeader
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.transport.server import Request

OK = b"{}"
# Answers a request, now or later. Raises Refusal, ValueError or KeyError to refuse it.
Handler = Callable[[Request], None]


def led(host: ReplicaHost, request: Request, asked: dict[str, Any] | None = None) -> HostedReplica:
    """Return the partition if it is led here and has the epochs and term that `asked` names.

    Raises NotLeader, KeyError, or ValueError for an outdated plan.
    """
    hosted = host.partitions[request.partition_id]
    if not hosted.may_propose:
        raise NotLeader(hosted.raft.leader)
    assert hosted.state is not None
    epochs = hosted.state.descriptor.epochs
    present = [epochs.range_epoch, epochs.members_epoch]
    if asked is not None and asked.get("epochs", present) != present:
        raise ValueError(f"planned for epochs {asked['epochs']}, these are {present}")
    if asked is not None and asked.get("term", hosted.raft.term) != hosted.raft.term:
        raise ValueError(f"planned for term {asked['term']}, this is {hosted.raft.term}")
    return hosted


def open_to_change(
    host: ReplicaHost, request: Request, asked: dict[str, Any] | None = None
) -> HostedReplica:
    """Like `led`, but also raise ValueError while the partition is splitting or frozen."""
    hosted = led(host, request, asked)
    if hosted.is_closed:
        raise ValueError("it is being split, or frozen for a merge")
    return hosted
