"""Builds the JSON of `stator cluster status` from the pods' reports, for `requests.py`.

Invariant: a silent pod's last report is not shown as current. Its replicas show no lag figure, and
it leads nothing.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import Any

from stator_core.clock import milliseconds_of
from stator_core.engine.partitions.descriptor import HashRange, PartitionDescriptor, Role
from stator_core.engine.partitions.state import index_consumer
from stator_core.engine.placement.types import NodeState, Receiving
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER, SYSTEM_PARTITION
from stator_core.model.keys import key_format
from stator_core.model.keys.bounds import Bound
from stator_core.model.tables.status import DELETED, DELETED_MARK, table_in
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.printing import host_and_port

Report = dict[str, Any]


def nodes_of(view: ClusterView, states: dict[str, NodeState], now: float) -> list[Report]:
    """Return a line for each node, by zone, counting tables' replicas. `now` is monotonic."""
    fresh = {node.node_id for node in view.fresh()}
    lines = []
    for node in sorted(view.nodes.values(), key=lambda each: (each.zone, each.node_id)):
        replicas = [each for each in node.replicas.values() if _is_of_table(each)]
        silent = None if node.heard_at is None else round(now - node.heard_at, 1)
        leads = [each for each in replicas if each.leads and node.node_id in fresh]
        lines.append(
            {
                "node_id": node.node_id,
                "zone": node.zone,
                "pod": node.pod,
                "address": host_and_port(node.address.host, node.address.port),
                "state": states[node.node_id].name,
                "silent_seconds": silent,
                "leads": len(leads),
                "replicas": len(replicas),
                "holds_control_store": SYSTEM_PARTITION in node.replicas,
                "rebuilding": len(node.report.rebuilding),
                "size_bytes": sum(each.size_bytes for each in replicas),
                "free_bytes": node.report.free_bytes,
                "operations_per_second": round(
                    sum(each.operations_per_second for each in replicas), 1
                ),
                **node.report.resources,
            }
        )
    return lines


def partitions_of(view: ClusterView, now: float, table: str | None = None) -> list[Report]:
    """Return a line for each partition of a table, by table and range. `now`: epoch seconds.

    `table`: only those of this table and of its global indexes.
    """
    named = () if table is None else _ever_named(view, table.removesuffix(DELETED_MARK))
    replicas = (
        replica
        for node in view.nodes.values()
        for replica in node.replicas.values()
        if replica.table.identifier in named or (table is None and _is_of_table(replica))
    )
    lines = [it for it in _lines(view, now, replicas) if table in (None, table_in(it["table"]))]
    return sorted(lines, key=lambda line: (line["table"], line["range"], line.get("cuts", [])))


def _is_of_table(replica: ReportedReplica) -> bool:
    return replica.descriptor.table_identifier != SYSTEM_IDENTIFIER


def _ever_named(view: ClusterView, name: str) -> set[int]:
    """A replica that has missed an undeletion has another name than its peers."""
    tables = (each.table for node in view.nodes.values() for each in node.replicas.values())
    return {each.identifier for each in tables if each.name == name}


def partitions_with(view: ClusterView, now: float, identifiers: Iterable[int]) -> list[Report]:
    """Return the lines of these tables and global indexes. Other tables add no cost."""
    return _lines(view, now, (each for it in identifiers for each in view.replicas_of(it)))


def _lines(view: ClusterView, now: float, replicas: Iterable[ReportedReplica]) -> list[Report]:
    fresh = {node.node_id for node in view.fresh()}
    reports: dict[int, list[ReportedReplica]] = {}
    # By identifier: a lost node's last report may have a name that its table has given up since.
    named_by: dict[int, ReportedReplica] = {}
    for each in replicas:
        reports.setdefault(each.descriptor.partition_id, []).append(each)
        known = named_by.setdefault(each.descriptor.table_identifier, each).table
        if each.table.revision > known.revision:
            named_by[each.descriptor.table_identifier] = each
    cuts = _numbered_cuts(it.descriptor for each in reports.values() for it in each)
    return [
        _partition(
            some, _name(named_by[some[0].descriptor.table_identifier]), view, fresh, now, cuts
        )
        for some in reports.values()
    ]


def _numbered_cuts(descriptors: Iterable[PartitionDescriptor]) -> dict[tuple[int, Bound], int]:
    """Number each index's cuts at keys from 1. Their keys are users' data, and are not shown."""
    cuts: dict[int, set[Bound]] = {}
    for each in descriptors:
        if each.range.is_cut_at_keys:
            bounds = each.range.low, each.range.high
            cuts.setdefault(each.table_identifier, set()).update(it for it in bounds if it[1])
    return {
        (identifier, cut): number
        for identifier, of_index in cuts.items()
        for number, cut in enumerate(sorted(of_index), 1)
    }


def system_of(view: ClusterView, now: float) -> list[Report]:
    """Return the lines of the system partition and of the tokens' own, as far as reported.

    A silent node's last report may have one whose hashes have gone to another since.
    """
    current = {each.descriptor.partition_id for each in view.map_of(SYSTEM_IDENTIFIER).segments}
    lines = partitions_with(view, now, (SYSTEM_IDENTIFIER,))
    return [line for line in lines if line["partition_id"] in current]


def moves_of(view: ClusterView) -> list[Report]:
    """Return a line for each replica that gets or awaits a snapshot, by table and partition.

    A line's figures are None until bytes arrive.
    """
    lines = []
    for node in view.fresh():
        for partition_id in node.report.rebuilding:
            own = node.replicas.get(partition_id)
            hint = view.hints.leader_of(partition_id)
            leader = None if hint is None else view.nodes.get(hint.node_id)
            known = own or (None if leader is None else leader.replicas.get(partition_id))
            if known is None:
                continue  # It never had a state, and its partition is gone or has no leader.
            receiving = None if own is None else own.receiving
            sender = "" if receiving is None else receiving.sender
            lines.append(
                {
                    "partition_id": partition_id,
                    "table": "" if partition_id == SYSTEM_PARTITION else _name(known),
                    "from_node_id": sender or (None if leader is None else leader.node_id),
                    "to_node_id": node.node_id,
                    **_progress(receiving),
                }
            )
    return sorted(lines, key=lambda line: (line["table"], line["partition_id"]))


def _progress(receiving: Receiving | None) -> Report:
    """`seconds_left` is None while nothing arrives, and once the sender's estimate is passed."""
    if receiving is None:
        return dict.fromkeys(("bytes", "expected_bytes", "bytes_per_second", "seconds_left"))
    left, rate = receiving.expected_bytes - receiving.bytes, receiving.bytes_per_second
    return {
        "bytes": receiving.bytes,
        "expected_bytes": receiving.expected_bytes,
        "bytes_per_second": rate,
        "seconds_left": math.ceil(left / rate) if left > 0 and rate else None,
    }


def _name(replica: ReportedReplica) -> str:
    """Return the table's or global index's name, marked if the table is deleted."""
    name = replica.descriptor.table_name
    return name + DELETED_MARK if replica.table.status == DELETED else name


def _partition(
    reports: list[ReportedReplica],
    name: str,
    view: ClusterView,
    fresh: set[str],
    now: float,
    cuts: dict[tuple[int, Bound], int],
) -> Report:
    """`range` has the hashes of which it holds any key. Where it begins or ends among the keys of
    one hash, `cuts` has that cut's number, and else 0.
    """
    leading = (each for each in reports if each.leads and each.node_id in fresh)
    leader = max(leading, key=lambda each: each.term, default=None)
    descriptor = (leader or max(reports, key=lambda each: each.descriptor.seniority)).descriptor
    newest = leader or max(reports, key=lambda each: each.applied)
    by_node = {each.node_id: each for each in reports if each.node_id in fresh}
    held = descriptor.range
    numbers = [cuts.get((descriptor.table_identifier, it), 0) for it in (held.low, held.high)]
    return {
        "partition_id": descriptor.partition_id,
        "table": name,
        "range": [f"{held.start:017x}", f"{held.last_hash + 1:017x}"],
        **({"cuts": numbers} if held.is_cut_at_keys else {}),
        "range_epoch": descriptor.range_epoch,
        "members_epoch": descriptor.members_epoch,
        "leader": None if leader is None else leader.node_id,
        "term": newest.term,
        "items": newest.item_count,
        "size_bytes": newest.size_bytes,
        "operations_per_second": round(newest.operations_per_second, 1),
        "indexes": {} if leader is None else _indexes(leader),
        "stream": _stream(newest, leader, by_node.values(), now),
        "time_to_live": None if leader is None else leader.time_to_live,
        "replicas": _members(descriptor, leader, by_node, view),
    }


def _stream(
    newest: ReportedReplica,
    led: ReportedReplica | None,
    heard: Iterable[ReportedReplica],
    now: float,
) -> Report:
    """Return a partition's shard counts, the age of its oldest record, and its iterator age.

    The first age is None if there is no record, the second if nobody has read any.
    """
    oldest = None if led is None else led.oldest_change
    return {
        "shards": len(newest.shards),
        "open_shards": sum(shard.end is None for shard in newest.shards),
        "oldest_record_seconds": None if oldest is None else round(_age(oldest, now) / 1000, 1),
        "iterator_age_milliseconds": _iterator_age(heard, now) if newest.shards else None,
    }


def _iterator_age(heard: Iterable[ReportedReplica], now: float) -> int | None:
    """Return the age of the oldest record after the furthest reader (IteratorAgeMilliseconds).

    0: all is read. None: nobody has read the partition's stream.
    """
    read = [replica.read for replica in heard if replica.read is not None]
    if not read:
        return None
    furthest = max(read, key=lambda each: (each.label, each.until))
    return 0 if furthest.oldest_unread is None else _age(furthest.oldest_unread, now)


def _age(stamp: int, now: float) -> int:
    """Return a timestamp's age in milliseconds."""
    return max(0, int(now * 1000) - milliseconds_of(stamp))


def _indexes(led: ReportedReplica) -> dict[str, Report]:
    """Return how far each global index lags behind a partition, and how far it is filled."""
    cursors = {each.name: each.filled for each in led.followers}
    return {
        index.name: {
            "lag_seconds": round(lag.seconds, 3),
            "lag_records": lag.records,
            "filled": _filled(cursors.get(index_consumer(index.identifier)), led.descriptor.range),
        }
        for index in led.table.global_indexes
        if (lag := led.index_lags.get(index.name)) is not None
    }


def _filled(position: str | None, range_: HashRange) -> float:
    """Return the share of a partition's hash range that the index has been filled from."""
    if position is None:
        return 1.0
    place = key_format.hash_of(bytes.fromhex(position))
    return round((place - range_.start) / (range_.end - range_.start), 3)


def _members(
    descriptor: PartitionDescriptor,
    led: ReportedReplica | None,
    by_node: dict[str, ReportedReplica],
    view: ClusterView,
) -> list[Report]:
    members = []
    for member in descriptor.replicas:
        node = view.nodes.get(member.node_id)
        replica = by_node.get(member.node_id)
        if replica is not None and replica.replica_id != member.replica_id:
            replica = None  # It was removed, and the node's new replica has not reported yet.
        lag = None
        # A replica that waits for a snapshot is no copy, however many entries it had applied.
        if led is not None and replica is not None and not replica.rebuilding:
            lag = replica.entries_behind(led)
        members.append(
            {
                "replica_id": member.replica_id,
                "node_id": member.node_id,
                "zone": None if node is None else node.zone,
                "role": "LEARNER" if member.role is Role.LEARNER else "VOTER",
                "lag": lag,
            }
        )
    return members
