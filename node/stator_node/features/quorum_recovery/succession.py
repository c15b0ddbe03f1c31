"""Gives birth to the incarnation that takes over from a sealed pool. Any supervisor does it.

A person has confirmed the seal, so that is the explicit act which a birth needs. The first sealed
node stores the birth before it is given, so two supervisors give the same.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection
from contextlib import closing
from dataclasses import replace
from typing import Final

import orjson

from stator_core.engine.system_partition import birth
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, SYSTEM_PARTITION
from stator_core.errors import ServiceUnavailable
from stator_core.features.quorum_recovery import answers, recovery, succession
from stator_core.features.quorum_recovery.answers import State
from stator_core.features.quorum_recovery.recovery import Recovery, Scope, Seal
from stator_core.features.quorum_recovery.survey import Survey
from stator_node import machine, periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.features.quorum_recovery.reach import Pool, Reach

logger = logging.getLogger(__name__)

LOOK_SECONDS: Final = 1.0

NodeIds = Callable[[], Collection[str | None]]


async def run(view: ClusterView, pool: Pool, nodes_aside: NodeIds) -> None:
    """Run until cancelled. No successor is born on `nodes_aside`, which go with the sources."""
    while True:
        await periodic.tick(LOOK_SECONDS)
        if _may_be_sealed(view):
            with closing(Reach(pool)) as reach:
                giving = _Succession(reach, nodes_aside)
                while _may_be_sealed(view):
                    await giving.round()
                    await periodic.tick(LOOK_SECONDS)


def _may_be_sealed(view: ClusterView) -> bool:
    """A rewound node gives no report, and a supervisor of new nodes gets none of the old ones."""
    leaders = view.leaders_of(SYSTEM_IDENTIFIER)
    if any(leader.descriptor.partition_id == SYSTEM_PARTITION for leader in leaders):
        return False
    incarnation = view.links.hello.incarnation
    if incarnation.is_provisional or not incarnation.name:
        return True
    fresh = {node.node_id: node for node in view.fresh()}
    is_mute = any(map(view.links.is_up, view.nodes.keys() - fresh.keys()))
    return is_mute or any(node.report.sources_of for node in fresh.values())


class _Succession:
    def __init__(self, reach: Reach, nodes_aside: NodeIds) -> None:
        self._reach = reach
        self._nodes_aside = nodes_aside
        self._empty: tuple[list[str], float] = [], 0.0  # their ids, and since when
        self._said = ""

    async def round(self) -> None:
        briefs = await self._reach.exchange()
        stored = recovery.furthest(each for brief in briefs for each in brief.recoveries)
        for sealed in stored.values():
            if sealed.scope is not Scope.POOL or sealed.seal is not Seal.SEALED:
                continue
            try:
                why = await self._give_birth(sealed, briefs)
            except ServiceUnavailable as error:
                why = str(error)
            if why is not None:
                if why != self._said:
                    logger.warning("recovery %s waits: %s", sealed.plan_id, why)
                self._said = why
                await self._reach.exchange(statuses=[answers.status(sealed, State.COPYING, why)])

    async def _give_birth(self, sealed: Recovery, briefs: list[Survey]) -> str | None:
        """Return what it waits for, or None once the successor is born."""
        if succession.is_outdated(sealed, briefs):
            return succession.OUTDATED
        aside = self._nodes_aside()
        empty = {it.node_id: it for it in briefs if not it.incarnation and it.node_id not in aside}
        if not sealed.successor:
            now = machine.clock().monotonic()
            if self._empty[0] != list(empty):
                self._empty = list(empty), now
            if why := succession.why_not_born(sealed, list(empty.values()), now - self._empty[1]):
                return why
            random_hex = machine.new_uuid().hex + sealed.plan_id
            sealed = replace(
                sealed,
                successor=birth.successor_of(sealed.incarnation, machine.clock().now(), random_hex),
                first_nodes=birth.first_nodes({key: brief.zone for key, brief in empty.items()}),
            )
        elif any(brief.incarnation == sealed.successor for brief in briefs):
            return None
        for node_id in sealed.source_nodes:
            sealed = await self._reach.store(node_id, sealed)
            if sealed.seal is not Seal.SEALED:
                return None
        if missing := sorted(set(sealed.first_nodes) - empty.keys()):
            return f"its new node {missing[0]} does not answer: start it, or cancel and begin again"
        await self._tell(sealed, empty)
        return None

    async def _tell(self, sealed: Recovery, empty: dict[str, Survey]) -> None:
        members = {}
        for node_id in sealed.first_nodes:
            address, zone = self._reach.addresses[node_id], empty[node_id].zone
            members[node_id] = {"host": address.host, "port": address.port, "zone": zone, "pod": ""}
        asked = {"incarnation": sealed.successor, "nodes": sealed.first_nodes, "members": members}
        for node_id in sealed.first_nodes:
            await self._reach.request(node_id, OperationCode.BIRTH, orjson.dumps(asked))
