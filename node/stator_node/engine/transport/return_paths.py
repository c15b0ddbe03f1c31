"""Lets a node acknowledge Raft's appends on the connection that brought them.

TCP's own acknowledgements then ride on data, which nearly halves the packets of an append. Raft
tolerates that such a response overtakes the messages on the node's own link, or is overtaken.
Heartbeats are answered on the node's own link, so a leader that nobody can call steps down in time.

Invariant: a response counts only while the server has accepted a connection of the same process.
So an excluded node, or a second process with one identity, gains no way in.

Switching `TCP_QUICKACK` off instead saves fewer packets, and costs a system call for each read.
"""

from __future__ import annotations

from stator_node.engine.transport.connection import FrameConnection
from stator_node.engine.transport.frame_format import Hello


class ReturnPaths:
    """The connections that other processes have made to this one. Its server keeps them current."""

    def __init__(self) -> None:
        self._accepted: dict[str, list[FrameConnection]] = {}  # by the sender's instance
        self._latest: dict[str, FrameConnection] = {}  # by node

    def add(self, sender: Hello, connection: FrameConnection) -> None:
        self._accepted.setdefault(sender.instance, []).append(connection)

    def remove(self, sender: Hello, connection: FrameConnection) -> None:
        if others := [it for it in self._accepted.pop(sender.instance, []) if it is not connection]:
            self._accepted[sender.instance] = others
        if self._latest.get(sender.sender_id) is connection:
            del self._latest[sender.sender_id]

    def is_accepted(self, sender: Hello) -> bool:
        return any(each.is_open for each in self._accepted.get(sender.instance, []))

    def note_message(self, sender: Hello, connection: FrameConnection) -> None:
        self._latest[sender.sender_id] = connection

    def to(self, node_id: str) -> FrameConnection | None:
        """Return the connection of the node's latest Raft message, unless answers fill it."""
        connection = self._latest.get(node_id)
        return connection if connection is not None and connection.is_writable else None
