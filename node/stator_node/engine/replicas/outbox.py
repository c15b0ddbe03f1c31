"""Collects a pod's Raft messages during a loop iteration, and writes to each peer once.

The messages share one frame, or on a compressed link one for each run of the same history.
If all answer appends, they return on the peer's own connection (`transport/return_paths.py`).
Invariants: other messages for one node arrive in order. `lost` is called for each that is not sent.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from stator_core.model.formats.raft_message_format import BATCH, encode_batch, is_append_response
from stator_node.engine.transport.compression import PACKED_BYTES_MAX
from stator_node.engine.transport.connection import FrameConnection
from stator_node.engine.transport.frame_format import COUNTERS, NO_HISTORY, RAFT, partition_header
from stator_node.engine.transport.links import Links

# Larger messages gain nothing from sharing a frame, and together they might not be compressed.
BATCH_BYTES_MAX: Final = PACKED_BYTES_MAX * 3 // 4

# The partition, the receiving replica, the encoded message and its history.
Addressed = tuple[int, int, bytes, int]


class Outbox:
    """The Raft messages that have not been handed to a link yet."""

    def __init__(self, links: Links, lost: Callable[[str, int, int], None]) -> None:
        """`lost` gets the node, the partition and the replica that a dropped message was for."""
        self._links = links
        self._lost = lost
        self.waiting: dict[str, list[Addressed]] = {}  # by node

    def add(
        self, node_id: str, partition_id: int, receiver: int, data: bytes, history: int
    ) -> None:
        if (messages := self.waiting.get(node_id)) is None:
            messages = self.waiting[node_id] = []
        messages.append((partition_id, receiver, data, history))

    def flush(self) -> None:
        """Write all that waits to the peers' sockets."""
        if not self.waiting:
            return
        waiting, self.waiting = self.waiting, {}
        for node_id, messages in waiting.items():
            for partition_id, receiver, _, _ in self._send(node_id, messages):
                self._lost(node_id, partition_id, receiver)

    def _send(self, node_id: str, messages: list[Addressed]) -> list[Addressed]:
        """Send these messages, and return those that were dropped."""
        link = self._links.route(node_id)
        if link is None:
            return messages
        if all(is_append_response(data) for _, _, data, _ in messages):
            connection = self._links.return_paths.to(node_id)
            if connection is not None and _send_responses(connection, messages):
                return []
        link.cork()
        if len(messages) == 1:
            dropped = self._send_each(node_id, messages)
        elif link.is_compressed:
            dropped = self._send_runs(node_id, messages)
        else:
            dropped = self._send_batch(node_id, messages, NO_HISTORY)
        link.flush()
        return dropped

    def _send_runs(self, node_id: str, messages: list[Addressed]) -> list[Addressed]:
        dropped: list[Addressed] = []
        start, history = 0, COUNTERS
        for at, (_, _, _, own) in enumerate(messages):
            if own != COUNTERS and own != history:
                if history != COUNTERS:
                    dropped += self._send_batch(node_id, messages[start:at], history)
                    start = at
                history = own
        return dropped + self._send_batch(node_id, messages[start:], history)

    def _send_batch(self, node_id: str, messages: list[Addressed], history: int) -> list[Addressed]:
        partition_ids, encoded, size = [], [], 0
        for partition_id, _, data, _ in messages:
            partition_ids.append(partition_id)
            encoded.append(data)
            size += len(data)
        if len(messages) == 1 or size > BATCH_BYTES_MAX:
            return self._send_each(node_id, messages)
        batch = encode_batch(partition_ids, encoded)
        return [] if self._links.send_raft(node_id, BATCH, batch, history) else messages

    def _send_each(self, node_id: str, messages: list[Addressed]) -> list[Addressed]:
        dropped = []
        for message in messages:
            partition_id, _, data, history = message
            if not self._links.send_raft(node_id, partition_id, data, history):
                dropped.append(message)
        return dropped


def _send_responses(connection: FrameConnection, messages: list[Addressed]) -> bool:
    """Write one frame, and return whether the connection took it."""
    partition_id, _, data, history = messages[0]
    if len(messages) > 1:
        partition_id = BATCH
        data = encode_batch([each[0] for each in messages], [each[2] for each in messages])
        if any(each[3] != history for each in messages):
            history = NO_HISTORY
    connection.cork()
    is_sent = connection.send(RAFT, partition_header(partition_id), data, history)
    connection.flush()
    return is_sent
