"""Polls the storage pods on demand, for requests that need reports from after their own arrival.

Shards are facts of partitions and not of the catalog, so readers of streams need this.
"""

from __future__ import annotations

from typing import Final

from stator_node.engine.cluster_client.shared_rounds import SharedRounds
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.pending import Pending, Tasks

REPORTS_PER_SECOND_MAX: Final = 200


class FreshPolls:
    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._rounds = SharedRounds(self._poll, lambda: len(view.nodes) / REPORTS_PER_SECOND_MAX)
        self._tasks = Tasks()

    def next(self) -> Pending[None]:
        """Resolve when each pod has reported since this call, or has missed its latest poll."""
        return self._rounds.next()

    async def _poll(self) -> None:
        """A pod that is known to be silent is asked, but delays nobody unless all are silent."""
        nodes = list(self._view.nodes.values())
        polls = {node.node_id: self._tasks.start(self._view.poll_node(node)) for node in nodes}
        for node in [node for node in nodes if not node.has_missed_poll] or nodes:
            await polls[node.node_id]
