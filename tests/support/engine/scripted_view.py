"""A view whose pods report what a test gives them."""

from __future__ import annotations

from stator_node.engine.cluster_client.view import (
    ClusterView,
)
from stator_node.engine.transport.links import Address
from stator_node.memory import ManualClock
from support.engine.scripted_links import (
    NODES,
    ScriptedLinks,
    reports,
)
from support.virtual_time import run


class Seen:
    """A view of three pods, each in a zone of its own; the gateway stands in z2."""

    def __init__(self) -> None:
        self.links = ScriptedLinks()
        self.clock = ManualClock()
        self.view = ClusterView(self.links, self.clock, "z2")
        for number, node_id in enumerate(NODES, 1):
            self.view.join(node_id, f"z{number}", Address("127.0.0.1", number))

    def receive(self, **by_node: list) -> ClusterView:
        self.links.answer = reports(by_node)
        run(self.view.poll())
        return self.view
