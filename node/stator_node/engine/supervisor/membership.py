"""Tracks which nodes belong to the cluster, and the state of each.

A node's state follows from when it last reported, and from requests to drain it or give it up.
Invariant: a drain or a removal is recorded before anything follows from it.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from typing import Any

from stator_core import problems
from stator_core.engine.placement.types import Node, NodeState
from stator_node.engine.cluster_client.reports import NodeView
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.transport.links import Address
from stator_node.interfaces import Clock, ItemStore

logger = logging.getLogger(__name__)

SUSPECT_SECONDS = 1.5
DEAD_SECONDS = 5.0


class Membership:
    """The nodes of one cluster."""

    def __init__(
        self,
        record: SupervisorRecord,
        store: ItemStore,
        view: ClusterView,
        actions: ClusterActions,
        clock: Clock,
    ) -> None:
        """Add the recorded members to the view, so that an absent one is waited for."""
        self._record = record
        self._store = store
        self._view = view
        self._actions = actions
        self._clock = clock
        self._node_since: dict[str, tuple[NodeState, float]] = {}
        self._unheard_since: dict[str, float] = {}
        self.peers_with_store: dict[str, frozenset[str]] = {}
        view.meet(record.members)

    @property
    def members(self) -> dict[str, dict[str, Any]]:
        """Each member's address, zone and pod, as they are sent to nodes."""
        return self._record.members

    @property
    def draining(self) -> set[str]:
        return self._record.draining

    @property
    def replaced(self) -> set[str]:
        """The nodes that were given up, by a person or because another has taken their place."""
        return self._record.replaced

    def give_up(self, node_id: str) -> None:
        """Record that the node is lost, so that its replicas are replaced at once."""
        self._save(replaced=self.replaced | {node_id})

    def give_up_all_but(self, node_id: str, zone: str, address: Address) -> None:
        """Record that this node has taken the one place of its zone. Raises StorageFailed.

        It counts again if it was given up itself, and is then like any node after a long absence.
        """
        in_zone = {node.node_id for node in self._view.nodes.values() if node.zone == zone}
        if displaced := in_zone - {node_id} - self.replaced:
            self._save(replaced=(self.replaced | displaced) - {node_id})
            self._view.join(node_id, zone, address)  # It may have been let go again meanwhile.

    def drain(self, node_id: str) -> None:
        """Move everything off a node."""
        self._save(draining=self.draining | {node_id})

    def stay(self, node_id: str) -> None:
        """Cancel a drain, so that the node may be given leaders and replicas again."""
        self._save(draining=self.draining - {node_id})

    def states(self) -> dict[str, NodeState]:
        """Return each node's state, as the planner sees it."""
        return {node.node_id: self._state_of(node) for node in self._view.nodes.values()}

    def note_peers_with_store(self, peers: dict[str, frozenset[str]]) -> None:
        """Note for each node that fails to reach the object store which others do reach it."""
        self.peers_with_store = peers

    def observed(self, now: float, settled_seconds: float) -> tuple[Node, ...]:
        """Return the nodes for the planner, each with the time since which it is in its state."""
        return tuple(self._node(node, now, settled_seconds) for node in self._view.nodes.values())

    def _node(self, node: NodeView, now: float, settled_seconds: float) -> Node:
        state = self._state_of(node)
        before = self._node_since.get(node.node_id)
        if before is None or before[0] is not state:
            # A node that is seen for the first time counts as settled.
            since = now if before is not None else now - settled_seconds
            before = self._node_since[node.node_id] = state, since
        used = sum(each.size_bytes for each in node.replicas.values())
        free = node.report.free_bytes
        replaced = node.node_id in self.replaced
        causes = {each.cause for each in node.problems}
        is_full = problems.Cause.DISK_FULL in causes
        unfit = is_full or problems.forbid_leading(node.problems)
        if unfit and state is NodeState.ALIVE:  # When it is well again, it must settle first.
            self._node_since[node.node_id] = state, now
        return Node(
            node.node_id,
            node.zone,
            state,
            before[1],
            free + used,
            free,
            replaced,
            # A damaged replica would resign again, and each election fails some writes.
            is_unfit=unfit or problems.Cause.FILE_DAMAGED in causes,
            has_unfit_disk=is_full or node.has_hanging_disk,
            has_hanging_disk=node.has_hanging_disk,
            lacks_store=node.lacks_store,
            peers_with_store=self.peers_with_store.get(node.node_id, frozenset()),
            is_leaving=node.node_id in self.draining,
        )

    def _state_of(self, node: NodeView) -> NodeState:
        if node.node_id in self.replaced:
            return NodeState.DEAD
        silent = float("inf") if node.heard_at is None else self._clock.monotonic() - node.heard_at
        if node.holds_report and (link := self._view.links.route(node.node_id)) is not None:
            silent = min(silent, self._clock.monotonic() - link.answered_at)
        silent -= self._view.links.grace_seconds
        if silent > DEAD_SECONDS:
            return NodeState.DEAD
        if silent > SUSPECT_SECONDS or node.report.ending:
            return NodeState.SUSPECT  # A node that is shutting down must be given nothing.
        return NodeState.DRAINING if node.node_id in self.draining else NodeState.ALIVE

    async def introduce(self, epoch: int = 0) -> None:
        """Notify the nodes of each other and of the epoch, whenever those have changed.

        This goes on while the control store is unavailable, because its replicas may need the
        addresses. A new node is left out then, so that it stays free to join another pool.
        """
        members = self._view.members(without=self.replaced)
        with suppress(StoreAway):
            self._save(members=members)
        recorded = {key: member for key, member in members.items() if key in self._record.members}
        await self._actions.introduce(recorded, epoch)

    def _save(self, **changes: Any) -> None:
        """Store the changes, and only then make them in memory. Raises StorageFailed."""
        if any(getattr(self._record, name) != value for name, value in changes.items()):
            replace(self._record, **changes).write(self._store)
            for name, value in changes.items():
                setattr(self._record, name, value)

    def forget_emptied(self, identifiers: Callable[[], Iterable[int]]) -> None:
        """Forget drained nodes that hold nothing and are gone. One that returns is met again.

        One that this supervisor has never heard gets time to report. It may have the only copy of
        a partition, so it also stays until others report all of the tables with `identifiers`.
        """
        now, nodes = self._clock.monotonic(), self._view.nodes
        drained = (self.draining - self.replaced) & nodes.keys()
        dead = [it for it in sorted(drained) if self._state_of(nodes[it]) is NodeState.DEAD]
        silent = [it for it in dead if nodes[it].heard_at is not None]
        since = self._unheard_since
        self._unheard_since = {it: since.get(it, now) for it in dead if it not in silent}
        overdue = [it for it, at in self._unheard_since.items() if now - at > DEAD_SECONDS]
        if overdue and not any(self._view.map_of(it).gaps() for it in identifiers()):
            silent += overdue
        if not silent:
            return
        named = {
            node_id
            for node in self._view.nodes.values()
            for each in node.replicas.values()
            for node_id in each.descriptor.node_ids
        }
        for node_id in silent:
            if node_id not in named and not self._view.nodes[node_id].replicas:
                logger.info("node %s was drained, holds nothing and has gone", node_id)
                self._view.leave(node_id)
                self._node_since.pop(node_id, None)

    def let_go(self, node_id: str) -> None:
        """Forget an empty node if it was given up. A drained one stays, idle."""
        if node_id in self.replaced:
            logger.info("node %s was given up and holds nothing any more", node_id)
            self._view.leave(node_id)
            self._node_since.pop(node_id, None)
