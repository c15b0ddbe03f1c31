"""Collects a pod's Raft messages during a loop iteration, and sends one frame to each peer.

A peer whose HELLO lacks `knows_batches` gets a frame for each message, as releases expect.
Invariants: the messages for one node leave in order. `lost` is called for each that cannot be sent.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from stator_core.model.formats.raft_message_format import BATCH, encode_batch
from stator_node.engine.transport.links import Links

# Larger messages gain nothing from sharing a frame, and together they might not fit into one.
BATCH_BYTES_MAX: Final = 1024 * 1024

Addressed = tuple[int, int, bytes]  # the partition, the receiving replica, and the encoded message


class Outbox:
    """The Raft messages that have not been handed to a link yet."""

    def __init__(self, links: Links, lost: Callable[[str, int, int], None]) -> None:
        """`lost` gets the node, the partition and the replica that a dropped message was for."""
        self._links = links
        self._lost = lost
        self.waiting: dict[str, list[Addressed]] = {}  # by node

    def add(self, node_id: str, partition_id: int, receiver: int, data: bytes) -> None:
        if (messages := self.waiting.get(node_id)) is None:
            messages = self.waiting[node_id] = []
        messages.append((partition_id, receiver, data))

    def flush(self) -> None:
        """Write all that waits to the peers' sockets."""
        if not self.waiting:
            return
        waiting, self.waiting = self.waiting, {}
        for node_id, messages in waiting.items():
            for partition_id, receiver, _ in self._send(node_id, messages):
                self._lost(node_id, partition_id, receiver)

    def _send(self, node_id: str, messages: list[Addressed]) -> list[Addressed]:
        """Send these messages, and return those that were dropped."""
        link = self._links.route(node_id)
        if link is None:
            return messages
        links, size = self._links, 0
        partition_ids, encoded = [], []
        for partition_id, _, data in messages:
            partition_ids.append(partition_id)
            encoded.append(data)
            size += len(data)
        may_batch = len(messages) > 1 and link.peer is not None and link.peer.knows_batches
        if may_batch and size <= BATCH_BYTES_MAX:
            is_sent = links.send_raft(node_id, BATCH, encode_batch(partition_ids, encoded))
            dropped = [] if is_sent else messages
        else:
            dropped = [each for each in messages if not links.send_raft(node_id, each[0], each[2])]
        link.flush()
        return dropped
