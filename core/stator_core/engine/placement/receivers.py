"""The nodes that have room for one more move, by zone, at one moment of a planning.

`replicas.py` asks this for each partition that wants to move. When a zone is lost all of them do,
and few may. So the nodes are examined once after each action, and not once for each partition.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Container

from stator_core.engine.placement.ledger import Ledger
from stator_core.engine.placement.types import Node, NodeState


def is_open(node: Node, size_bytes: int, ledger: Ledger, *, of_choice: bool) -> bool:
    """Return whether the node could take a replica of this size, now or after its moves."""
    limits = ledger.view.configuration
    fraction = limits.filled_fraction_max if of_choice else limits.full_fraction
    return (
        node.state is NodeState.ALIVE
        and not (node.is_unfit if of_choice else node.has_unfit_disk)
        and (ledger.view.is_settled(node) or not of_choice)
        and node.node_id not in ledger.leaving
        and ledger.has_space_for(node, size_bytes, fraction)
    )


class Receivers:
    """The nodes that can receive a replica now. Valid until the ledger's next action."""

    def __init__(
        self, ledger: Ledger, *, of_choice: bool, count: Callable[[str], int] | None = None
    ) -> None:
        """`count`, when evening out, returns a node's number of the replicas in question.

        A node above its zone's mean then gets none, even while the emptier ones are busy, because
        it would have to pass them on.
        """
        by_zone: defaultdict[str, list[Node]] = defaultdict(list)
        for node in ledger.view.nodes.values():
            if is_open(node, 0, ledger, of_choice=of_choice):
                by_zone[node.zone].append(node)
        self._free: dict[str, list[Node]] = {}
        self._busy_zones: set[str] = set()
        self.fewest: dict[str, int] = {}  # by zone: the least `count` of its free nodes
        for zone, nodes in by_zone.items():
            free = [node for node in nodes if ledger.may_receive(node, of_choice=of_choice)]
            if len(free) < len(nodes):
                self._busy_zones.add(zone)
            if count is not None:
                mean = sum(count(node.node_id) for node in nodes) / len(nodes)
                free = [node for node in free if count(node.node_id) <= mean]
                if free:
                    self.fewest[zone] = min(count(node.node_id) for node in free)
            self._free[zone] = free

    def free_outside(self, zones: Container[str]) -> list[Node]:
        return [node for zone, free in self._free.items() if zone not in zones for node in free]

    def is_any_busy_outside(self, zones: Container[str]) -> bool:
        return any(zone not in zones for zone in self._busy_zones)
