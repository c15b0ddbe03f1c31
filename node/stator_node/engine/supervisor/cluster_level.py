"""Keeps a cluster's format level (`stator_core.format_level`), and brings the nodes up to it.

The supervisor's record decides. Each node stores the level in its directory too, so that an older
release refuses to open it, and gateways learn it from the nodes' reports. A new directory begins at
the oldest level, so a disk that is replaced before the upgrade is finalized can be rolled back too.

Invariant: the level is committed before any node hears of it, because commands wait for the control
store (`system_partition/epochs.py`). So finalizing is one write, and a successor finishes the rest.
"""

from __future__ import annotations

import asyncio
import logging
from dataclasses import replace
from typing import Final

from stator_core import format_level
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.reports import NodeView
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.membership import SUSPECT_SECONDS
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.transport.frame_format import Status
from stator_node.interfaces import ItemStore

logger = logging.getLogger(__name__)

ANSWER_SECONDS: Final = 2.0
RETRY_SECONDS: Final = 10.0


def first_level(view: ClusterView) -> int:
    """Return the level of a new cluster: the newest that all of its processes support."""
    return min([format_level.NEWEST, *_supported(view.fresh()).values()])


class ClusterLevel:
    """The `FormatLevel` of a cluster's control role."""

    def __init__(self, record: SupervisorRecord, store: ItemStore, view: ClusterView) -> None:
        self._record = record
        self._store = store
        self._view = view
        self._retry_at: dict[str, float] = {}  # by node that is behind

    @property
    def number(self) -> int:
        """The record is behind the nodes only after a migration."""
        return max(self._record.format_level, self._view.links.format_level)

    async def obstacles(self, wanted: int) -> list[str]:
        """Ask all nodes, and return why the level cannot rise to `wanted` now."""
        view = self._view
        await view.poll()
        since = view.links.clock.monotonic() - SUSPECT_SECONDS
        heard, silent = [], []
        for node in view.nodes.values():
            if view.links.is_up(node.node_id) and (node.heard_at or since) > since:
                heard.append(node)
            elif node.node_id not in self._record.replaced:
                silent.append(_name(node))
        return format_level.obstacles(wanted, _supported(heard), silent)

    async def raise_to(self, level: int) -> None:
        """Record the level, and notify the nodes. Raises StorageFailed."""
        replace(self._record, format_level=level).write(self._store)
        self._record.format_level = level
        await self.tell(self.due())

    def due(self) -> list[str]:
        """Return the nodes that are behind the level, and have not been notified of it lately."""
        now, level = self._view.links.clock.monotonic(), self.number
        behind = (it for it in self._view.fresh() if it.report.stored_format_level < level)
        self._retry_at = {it.node_id: self._retry_at.get(it.node_id, now) for it in behind}
        due = [node_id for node_id, retry_at in self._retry_at.items() if retry_at <= now]
        self._retry_at |= dict.fromkeys(due, now + RETRY_SECONDS)
        return due

    async def tell(self, node_ids: list[str]) -> None:
        await asyncio.gather(*map(self._tell, node_ids))

    async def _tell(self, node_id: str) -> None:
        asked = OperationCode.RAISE_FORMAT_LEVEL, 0, b"%d" % self.number, ANSWER_SECONDS
        answer = await self._view.links.request(node_id, 0, *asked)
        if answer.status is not Status.RESULT and answer.body:
            logger.warning(
                "node %s has not stored the format level: %s", node_id, answer.body.decode()
            )


def _supported(nodes: list[NodeView]) -> dict[str, int]:
    """Return by name the newest level of these nodes, and of the older processes that they see."""
    found = {_name(node): node.report.format_level for node in nodes}
    for node in nodes:
        found |= node.report.older_processes
    return found


def _name(node: NodeView) -> str:
    return f"node {node.node_id} in {node.zone}" + (f" on {node.pod}" if node.pod else "")
