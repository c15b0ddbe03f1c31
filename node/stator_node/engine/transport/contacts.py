"""Watches both directions between this node and each other one.

A node calls on the connections that it has made, and only responds on those of its peers. So
a link that is up shows only one direction. `Contacts` combines links and server: it calls back when
either direction is lost or made, and knows when both last worked (`replicas/peer_contact.py`).

A connection that is never silent may still be far behind, if more is sent than it carries. A peer's
PINGs wait in the same queue as its Raft messages, and its PONGs do not. Both carry its clock, so
their difference shows how far behind that queue is.
"""

from __future__ import annotations

import math
from collections.abc import Callable

from stator_node import periodic
from stator_node.engine.transport.frame_format import Hello
from stator_node.engine.transport.links import Link, Links
from stator_node.engine.transport.server import SWEEP_SECONDS, FrameServer

# A peer sends a PING at least every second. This limit is longer than a link's own for silence.
SILENT_SWEEPS_MAX = 3


class Contacts:
    """Takes over the callbacks of links and server. Its own may be called twice for one event."""

    _server: FrameServer

    def __init__(self, links: Links) -> None:
        self.heard: set[str] = set()  # the nodes whose calls arrive here
        self.on_lost: Callable[[str, str], None] = lambda _node, _reason: None
        # Called when a direction works again, or uses another connection. The flag is true if the
        # other node notices that too, and may have sent something that was lost.
        self.on_made: Callable[[str, bool], None] = lambda _node, _is_new: None
        self._links = links
        self._seen: dict[str, float] = {}  # by the latest look
        self._confirmed: dict[str, float] = {}  # by the look before it
        self.on_busy: Callable[[str], None] = lambda _node: None
        links.on_busy = lambda node_id: self.on_busy(node_id)
        links.on_up = lambda node_id: self.on_made(node_id, True)
        links.on_rerouted = lambda node_id: self.on_made(node_id, False)
        links.on_down = lambda node_id, reason: self.on_lost(node_id, reason)

    def listen_to(self, server: FrameServer) -> None:
        """Watch the server's connections. Call this before `run`."""
        self._server = server
        server.on_greeted, server.on_left = self._greeted, self._left

    def confirmed_at(self, node_id: str) -> float:
        """Return the latest monotonic time at which both directions are known to have worked.

        The time lags by one look. So a process that was frozen first notices the connections that
        its peers have closed, and only then trusts their new answers.
        """
        return self._confirmed.get(node_id, -math.inf)

    async def run(self) -> None:
        """Check the connections at every sweep of the server, until cancelled."""
        try:
            await periodic.restarting(self._run_rounds)
        finally:
            self._server.on_left = lambda _: None  # The pod ends, and closes its connections.

    async def _run_rounds(self) -> None:
        while True:
            await periodic.tick(SWEEP_SECONDS)  # Unlike `every`, this follows the server's sweep.
            self._look()

    def _look(self) -> None:
        now, silences = self._links.clock.monotonic(), self._server.silences()
        sweeps_max = SILENT_SWEEPS_MAX + self._links.grace_seconds / SWEEP_SECONDS
        heard = {node_id for node_id, sweeps in silences.items() if sweeps <= sweeps_max}
        before, self.heard = self.heard, heard
        self._confirmed |= self._seen
        self._seen = {
            node_id: min(self._arrived_until(link), now - (silences[node_id] + 1) * SWEEP_SECONDS)
            for node_id in heard
            if (link := self._links.route(node_id)) is not None
        }
        for node_id in sorted(before - heard):
            self.on_lost(node_id, "it does not call this node")
        for node_id in sorted(heard - before):
            self.on_made(node_id, False)

    def _arrived_until(self, link: Link) -> float:
        """Return a time at which the node answered, and before which all it sent has arrived."""
        pinged_at = self._server.pinged_at.get(link.node_id, link.peer_clock)
        return link.answered_at - max(0, link.peer_clock - pinged_at) / 1000

    def _greeted(self, hello: Hello) -> None:
        self._links.wake(hello)
        if hello.role == "node" and hello.receiver_id is not None:
            self.heard.add(hello.sender_id)
            self.on_made(hello.sender_id, True)

    def _left(self, hello: Hello) -> None:
        node_id = hello.sender_id
        if node_id in self.heard and node_id not in self._server.silences():
            self.heard.remove(node_id)
            self.on_lost(node_id, "it has closed its connection")
