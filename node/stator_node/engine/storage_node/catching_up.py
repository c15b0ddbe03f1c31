"""Waits until the replicas on a pod's volume have caught up with their leaders.

Only then does the pod report that it serves. `stator_core.engine.partitions.catch_up` decides what
is waited for. Invariant: nothing that pods need of each other waits for this. Replicas vote,
follow, lead and are read meanwhile. A deleted table is not waited for, as its key may be gone.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Iterator
from typing import Any

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions.catch_up import CatchUp, HeldReplica, LeaderReport
from stator_core.engine.partitions.state import table_of
from stator_core.model.tables.deletion_stage import Stage, stage_of
from stator_core.model.tables.revisions import newest
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.reports import identifiers_of, replicas_in
from stator_node.engine.cluster_client.view import REPORT_SECONDS_MAX, ClusterView
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost

logger = logging.getLogger(__name__)

LOOK_SECONDS = 0.25


async def until_caught_up(host: ReplicaHost, view: ClusterView) -> None:
    """Return when no replica is waited for any more."""
    begun_at = host.clock.monotonic()
    catch_up = CatchUp(begun_at)
    described: dict[int, Table] = {}
    keyless: set[int] = set()
    begun_with = waited_for = catch_up.look(begun_at, _held(host, described, None), ())
    while waited_for:
        await asyncio.sleep(LOOK_SECONDS)
        nodes = {node_id for each in waited_for for node_id in _peers_of(each, host, view)}
        reports = await asyncio.gather(
            *(view.ask(it, OperationCode.REPORT, b"", REPORT_SECONDS_MAX) for it in sorted(nodes))
        )
        said = tuple(each for report in reports for each in leaders_of(report or {}))
        for partition_id, table in (it for report in reports for it in _deletions_in(report or {})):
            described[partition_id] = newest([table, described.get(partition_id, table)])
        for hosted in host.partitions.values():
            if host.keys is not None and hosted.state and _stage(hosted, described) >= Stage.KEPT:
                host.keys.note_deleted(hosted.state.descriptor.table_identifier)
        led = {each.partition_id for each in said}
        keyless = keyless.union(_without_key(host, [*filter(None, reports)])) - led
        held = [it for it in _held(host, described, led) if it.partition_id not in keyless]
        waited_for = catch_up.look(host.clock.monotonic(), held, said)
    if begun_with:
        seconds = host.clock.monotonic() - begun_at
        logger.info("%d replicas had caught up after %.1f s", len(begun_with), seconds)


def _peers_of(replica: HeldReplica, host: ReplicaHost, view: ClusterView) -> set[str]:
    """Return the nodes that may lead a replica: all, if it has no state to name its peers."""
    hosted = host.partitions.get(replica.partition_id)
    if hosted is None or hosted.state is None:
        return view.nodes.keys() - {host.node_id}
    return {member.node_id for member in hosted.state.descriptor.replicas} - {host.node_id}


def leaders_of(report: dict[str, Any]) -> Iterator[LeaderReport]:
    """Yield what a node says of the partitions that it leads."""
    for replica in replicas_in(report):
        try:
            if replica["leads"]:
                descriptor = partition_descriptor.from_json(replica["descriptor"])
                members = frozenset(each.replica_id for each in descriptor.replicas)
                partition_id = descriptor.partition_id
                yield LeaderReport(partition_id, replica["term"], replica["last"], members)
        except (ValueError, KeyError, TypeError) as error:
            logger.error("node %s reports what cannot be read: %r", report.get("node_id"), error)


def _deletions_in(report: dict[str, Any]) -> Iterator[tuple[int, Table]]:
    """Yield a node's partitions of deleted and of undeleted tables, with their descriptions."""
    for replica in replicas_in(report):
        stored = replica.get("table", {})
        if stored.get("status") == DELETED or stored.get("undeletion"):
            yield replica["descriptor"]["partition_id"], table_of(stored)


def _without_key(host: ReplicaHost, reports: list[dict[str, Any]]) -> Iterator[int]:
    """Yield the partitions whose key is gone at so many voters that nobody can lead.

    Such a partition cannot even hear of its table's deletion.
    """
    locked = {it.get("node_id"): (it.get("encryption") or {}).get("locked", ()) for it in reports}
    for hosted in host.partitions.values():
        if hosted.state is not None:
            identifier = hosted.state.descriptor.table_identifier
            voters = {it.node_id for it in hosted.state.descriptor.voters}
            lacking = {it for it in voters if identifier in locked.get(it, ())}
            if hosted.stopped:
                lacking.add(host.node_id)
            if 2 * len(lacking & voters) >= len(voters):
                yield hosted.partition_id


def _stage(hosted: HostedReplica, described: dict[int, Table]) -> Stage:
    """`described` is what peers have said: this node may have missed a deletion or undeletion."""
    own = None if hosted.state is None else hosted.state.table
    known = [each for each in (own, described.get(hosted.partition_id)) if each is not None]
    return stage_of(newest(known)) if known else Stage.LIVING


def _held(
    host: ReplicaHost, described: dict[int, Table], led: set[int] | None
) -> list[HeldReplica]:
    """`led` has the partitions that peers lead, or is None before they were asked."""

    def is_awaited(hosted: HostedReplica) -> bool:
        if (stage := _stage(hosted, described)) is not Stage.KEPT:
            return stage is not Stage.PURGED
        # A kept table's key may be gone for good, here or at the peers.
        return led is None or (hosted.partition_id in led and not lacks_key(hosted))

    def lacks_key(hosted: HostedReplica) -> bool:
        if hosted.state is not None or host.keys is None:
            return hosted.stopped
        # An empty replica does not stop, but it can take no snapshot.
        return any(map(host.keys.is_locked, identifiers_of(described[hosted.partition_id])))

    return [
        HeldReplica(
            hosted.partition_id,
            hosted.replica_id,
            hosted.state is not None and not hosted.rebuilding and not hosted.stopped,
            hosted.may_propose,
            hosted.raft.term,
            hosted.log.applied,
        )
        for hosted in host.partitions.values()
        if is_awaited(hosted)
    ]
