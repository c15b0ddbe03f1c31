"""Requests a snapshot from peers for a rebuilding replica, until the leader sends one.

A rebuilding replica takes no part in Raft, so its leader would not know that it needs one. It asks
all its peers, at most once in REQUEST_MILLISECONDS. Those that do not lead refuse.
"""

from __future__ import annotations

import orjson

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.transport.links import Links

REQUEST_MILLISECONDS = 1_000


class SnapshotRequests:
    """Which replicas have asked, and when."""

    def __init__(self, links: Links, peer_nodes: dict[tuple[int, int], str]) -> None:
        """`peer_nodes`: who has sent messages, by partition and replica; kept by the caller."""
        self._links = links
        self._peer_nodes = peer_nodes
        self._ask_at: dict[int, int] = {}  # partition: when to ask for its state again

    def ask(self, hosted: HostedReplica, now: int) -> None:
        """Ask the peers if a request is due. `now` is in milliseconds."""
        partition_id = hosted.partition_id
        if now < self._ask_at.get(partition_id, 0):
            return
        self._ask_at[partition_id] = now + REQUEST_MILLISECONDS
        # Its state may be missing, or too old to name the leader. So nodes that have sent it
        # messages are asked too.
        asked = {node for (of, _), node in self._peer_nodes.items() if of == partition_id}
        if hosted.state is not None:
            asked |= {member.node_id for member in hosted.state.descriptor.replicas}
        asked.discard(self._links.hello.sender_id)
        has_files = {"has_files": True} if hosted.received is not None else {}
        body = orjson.dumps({"replica_id": hosted.replica_id} | has_files)
        seconds = REQUEST_MILLISECONDS / 1000
        for node_id in sorted(asked):
            self._links.request(node_id, partition_id, OperationCode.SEND_STATE, 0, body, seconds)
