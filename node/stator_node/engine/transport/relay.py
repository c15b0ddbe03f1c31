"""The middle of a detour: a storage node passes frames on between two pods whose link is cut.

For a connection whose HELLO names this node as `via` (`server.py`), the relay connects to the
receiver and copies all frames both ways, unread. The receiver sees an ordinary peer.
Invariants: frames go only to a member of the cluster to which this node's direct link is up;
no frame is left out; when one connection ends, so does the other.
"""

from __future__ import annotations

import asyncio
from dataclasses import replace

from stator_node.engine.transport.connection import FrameConnection
from stator_node.engine.transport.frame_format import FrameRefused, Hello, Kind, encode_hello
from stator_node.engine.transport.link import CONNECT_SECONDS
from stator_node.engine.transport.links import Address, Link, Links


def relayed_link(links: Links, node_id: str) -> Link | None:
    """Return the direct link to a node, if a detour may lead there."""
    link = links.link(node_id)
    return link if link is not None and link.is_up else None


class Relay:
    """One detour that leads through this node. It owns the connection to the receiver."""

    def __init__(self, links: Links, asker: FrameConnection, hello: Hello) -> None:
        self._asker = asker
        self._hello = replace(hello, via=None, origin=asker.peer_host)
        self._receiver = FrameConnection(self)
        asker.is_greeted = self._receiver.is_greeted = True
        self._connecting: asyncio.Task[None] | None = None
        link = relayed_link(links, hello.receiver_id or "")
        if link is None:
            asker.close()  # The link has ended since this node's PONG.
        else:
            self._connecting = asyncio.create_task(self._connect(links, link.address))

    async def _connect(self, links: Links, address: Address) -> None:
        try:
            async with asyncio.timeout(CONNECT_SECONDS):
                await asyncio.get_running_loop().create_connection(
                    lambda: self._receiver, address.host, address.port, ssl=links.tls
                )
        except OSError:
            self._receiver.abort("not connected")
            self._asker.close()

    def from_asker(self, kind: int, payload: bytes) -> None:
        """Pass a frame on to the receiver. Raises FrameRefused."""
        if not self._receiver.is_open:
            raise FrameRefused("a frame came before the receiver's HELLO")
        self._pass_on(self._receiver, kind, payload)

    def asker_left(self) -> None:
        self._receiver.close()

    def _pass_on(self, to: FrameConnection, kind: int, payload: bytes) -> None:
        # Both ends rely on a connection without gaps, so end it instead of dropping a frame.
        if not to.send(Kind(kind), payload):
            self._asker.abort("the detour is full")
            self._receiver.abort("the detour is full")

    # What the connection to the receiver calls.

    def connected(self, connection: FrameConnection) -> None:
        connection.send(Kind.HELLO, encode_hello(self._hello))

    def frame_received(self, connection: FrameConnection, kind: int, payload: bytes) -> None:
        self._pass_on(self._asker, kind, payload)

    def disconnected(self, connection: FrameConnection, reason: str) -> None:
        self._asker.close()
