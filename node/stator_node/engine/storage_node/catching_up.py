"""Waits until the replicas on a pod's volume have caught up with their leaders.

Only then does the pod report that it serves. `stator_core.engine.partitions.catch_up` decides what
is waited for. Invariant: nothing that pods need of each other waits for this. Replicas vote,
follow, lead and are read meanwhile.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterable, Iterator
from typing import Any

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions.catch_up import CatchUp, HeldReplica, LeaderReport
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.reports import replicas_in
from stator_node.engine.cluster_client.view import REPORT_SECONDS_MAX, ClusterView
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost

logger = logging.getLogger(__name__)

LOOK_SECONDS = 0.25


class CatchingUp:
    """One pod's wait after its start."""

    def __init__(self, host: ReplicaHost, view: ClusterView) -> None:
        """`view`: the nodes that the pod knows."""
        self._host = host
        self._view = view

    async def run(self) -> None:
        """Return when no replica is waited for any more."""
        clock = self._host.clock
        begun_at = clock.monotonic()
        catch_up = CatchUp(begun_at)
        said: tuple[LeaderReport, ...] = ()
        begun_with = waited_for = catch_up.look(begun_at, self._held(), said)
        while waited_for:
            await asyncio.sleep(LOOK_SECONDS)
            said = tuple(await self._ask(waited_for))
            waited_for = catch_up.look(clock.monotonic(), self._held(), said)
        if begun_with:
            seconds = clock.monotonic() - begun_at
            logger.info("%d replicas had caught up after %.1f s", len(begun_with), seconds)

    def _held(self) -> list[HeldReplica]:
        return [_held_replica(hosted) for hosted in tuple(self._host.partitions.values())]

    async def _ask(self, waited_for: Iterable[HeldReplica]) -> Iterator[LeaderReport]:
        """Ask the nodes that hold these replicas' peers which partitions they lead."""
        nodes = {node_id for replica in waited_for for node_id in self._peers_of(replica)}
        reports = await asyncio.gather(*(self._report_of(node_id) for node_id in sorted(nodes)))
        return (said for report in reports for said in leaders_of(report))

    def _peers_of(self, replica: HeldReplica) -> set[str]:
        """Return the nodes that may lead a replica: all, if it has no state to name its peers."""
        hosted = self._host.partitions.get(replica.partition_id)
        if hosted is None or hosted.state is None:
            known = set(self._view.nodes)
        else:
            known = {member.node_id for member in hosted.state.descriptor.replicas}
        return known - {self._host.node_id}

    async def _report_of(self, node_id: str) -> dict[str, Any]:
        """Return a node's report, or an empty one if the node does not answer."""
        return await self._view.ask(node_id, OperationCode.REPORT, b"", REPORT_SECONDS_MAX) or {}


def leaders_of(report: dict[str, Any]) -> Iterator[LeaderReport]:
    """What a node says of the partitions that it leads."""
    for replica in replicas_in(report):
        try:
            if replica["leads"]:
                descriptor = partition_descriptor.from_json(replica["descriptor"])
                members = frozenset(each.replica_id for each in descriptor.replicas)
                partition_id = descriptor.partition_id
                yield LeaderReport(partition_id, replica["term"], replica["last"], members)
        except (ValueError, KeyError, TypeError) as error:
            logger.error("node %s reports what cannot be read: %r", report.get("node_id"), error)


def _held_replica(hosted: HostedReplica) -> HeldReplica:
    is_whole = hosted.state is not None and not hosted.rebuilding and not hosted.stopped
    return HeldReplica(
        hosted.partition_id,
        hosted.replica_id,
        is_whole,
        hosted.may_propose,
        hosted.raft.term,
        hosted.log.applied,
    )
