"""Says what is wrong in a pool now, for `incidents.py`, and logs when a node goes and returns."""

from __future__ import annotations

import logging

from stator_core.engine.placement.types import NodeState
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.membership import DEAD_SECONDS, Membership
from stator_node.engine.supervisor.pool_problems import pool_problems
from stator_node.interfaces import Clock

logger = logging.getLogger(__name__)


class PoolWatch:
    def __init__(self, view: ClusterView, membership: Membership, clock: Clock) -> None:
        self._view = view
        self._membership = membership
        self._clock = clock
        self._met_at: dict[str, float] = {}  # by node
        self._silent: dict[str, str] = {}  # the names of the silent nodes, by id

    def present(self) -> list[tuple[str, str]]:
        before, self._silent = self._silent, self._silent_nodes()
        for node_id in sorted(self._silent.keys() - before.keys()):
            logger.info("%s does not answer", self._silent[node_id])
        for node_id in sorted(before.keys() - self._silent.keys()):
            if self._is_expected(node_id):
                logger.info("%s answers again", before[node_id])
        problems = pool_problems(self._view, self._membership.replaced)
        silent = [("NodeSilent", name) for name in self._silent.values()]
        return silent + [(problem.cause, problem.where) for problem in problems]

    def _silent_nodes(self) -> dict[str, str]:
        now, nodes, silent = self._clock.monotonic(), self._view.nodes, {}
        self._met_at = {node_id: self._met_at.get(node_id, now) for node_id in nodes}
        for node_id, state in self._membership.states().items():
            node = nodes[node_id]
            is_new = node.heard_at is None and now - self._met_at[node_id] < DEAD_SECONDS
            # A broken link tells of a killed process before its silence does.
            answers = state is NodeState.ALIVE and self._view.links.is_up(node_id)
            if not answers and not is_new and self._is_expected(node_id):
                pod = f" ({node.pod})" if node.pod else ""
                silent[node_id] = f"node {node_id[:8]} in {node.zone}{pod}"
        return silent

    def _is_expected(self, node_id: str) -> bool:
        """A node that is drained or given up is meant to go."""
        leaving = self._membership.draining | self._membership.replaced
        return node_id in self._view.nodes and node_id not in leaving
