"""Parses nodes' reports of their replicas into the types of the planner and of merges.

In: members of reports (`replica_reports.py`), and tables on record. Out: `ReportedReplica`, and of
it what the planner and the steps of a merge reckon with. Read from JSON once, when it is received:
a replica that rests is not sent again. Called by `view.py`, `supervisor.py` and who asks it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from stator_core.engine.partitions import descriptor as partition_descriptor
from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.engine.partitions.merge_steps import ReplicaSeen
from stator_core.engine.placement.types import Receiving, ReplicaReport
from stator_core.model.feeds import stream_shards
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.tables import table
from stator_core.model.tables.table import Table

Members = dict[str, Any]


@dataclass(frozen=True)
class ReportedReplica:
    """A replica as its node described it last. `said`: the members of the report.

    `started_at`: when the node started, in epoch seconds of whoever received it.
    """

    node_id: str
    said: Members
    descriptor: PartitionDescriptor
    table: Table
    started_at: float

    @cached_property
    def shards(self) -> Shards:
        return stream_shards.from_json(self.said.get("shards", ()))

    @cached_property
    def planned_by(self) -> ReplicaReport:
        """As the planner reads it."""
        said = self.said
        since, writes = said["range_since"], said.get("writes_per_second", 0.0)
        return ReplicaReport(
            node_id=self.node_id,
            replica_id=said["replica_id"],
            descriptor=self.descriptor,
            is_leader=said["leads"],
            term=said["term"],
            applied_index=said["applied"],
            last_index=said["last"],
            size_bytes=said["size_bytes"],
            read_units_per_second=said["operations_per_second"] - writes,
            write_units_per_second=writes,
            hot_key_share=said["hot_key_share"],
            byte_median=_place(said["byte_median"]),
            traffic_median=_place(said["traffic_median"]),
            range_since=0.0 if since is None else self.started_at + since / 1000,
            receiving=Receiving(**said["receiving"]) if "receiving" in said else None,
            is_rebuilding=said.get("rebuilding", False),
        )

    @cached_property
    def merged_by(self) -> ReplicaSeen:
        """As the steps of a merge are decided by."""
        frozen_for = self.said["frozen_for"]
        return ReplicaSeen(
            self.node_id,
            self.descriptor,
            self.said["leads"],
            None if frozen_for is None else partition_state.generation_of(frozen_for),
            self.said["is_durably_frozen"] and self.said.get("has_delivered", True),
            frozenset(self.said["absorbed"]),
        )

    @property
    def has_counted(self) -> bool:
        """False for a moment after it has started."""
        return self.said.get("item_bytes") is not None or self.said["item_count"] > 0

    def figures(self, local_index: str | None = None) -> tuple[int, int]:
        """Number and bytes of its items, or of a local index. An older pod tells stored bytes."""
        if local_index is None:
            size = self.said.get("item_bytes", self.said["size_bytes"])
            return self.said["item_count"], size or 0
        entries, size = self.said.get("local_indexes", {}).get(local_index, (0, 0))
        return entries, size

    def routes_like(self, other: ReportedReplica) -> bool:
        """Whether the two differ in nothing that a request is routed by."""
        same = ("leads", "term", "shards", "frozen_for")
        return (
            self.descriptor is other.descriptor
            and self.table is other.table
            and all(self.said.get(name) == other.said.get(name) for name in same)
        )

    def describes(self, wanted: Table) -> bool:
        """Whether it holds this description of its table, to the letter."""
        return self.table == wanted or self.said["table"] == table.to_json(wanted)


def replicas_in(report: Members) -> list[Members]:
    """The system partition's stands apart, so that gateways of releases take it for no table."""
    return [*report.get("partitions", ()), *report.get("system", ())]


def parse_replica(
    node_id: str, said: Members, started_at: float, others: Sequence[ReportedReplica] = ()
) -> ReportedReplica:
    """A replica of a node's report. It shares descriptor and table with `others` that have them.

    Raises ValueError, KeyError, TypeError for what is none.
    """
    for other in others:
        if other.said["descriptor"] == said["descriptor"]:
            descriptor, said["descriptor"] = other.descriptor, other.said["descriptor"]
            break
    else:
        descriptor = partition_descriptor.from_json(said["descriptor"])
    for other in others:
        if other.said["table"] == said["table"]:
            described, said["table"] = other.table, other.said["table"]
            break
    else:
        described = table.from_json(said["table"])
    return ReportedReplica(node_id, said, descriptor, described, started_at)


def _place(text: str | None) -> int | None:
    return None if text is None else int(text, 16)


def identifiers_of(table: Table) -> list[int]:
    """The identifiers whose partitions hold a table: its own, and those of its global indexes.

    Not of an index that is being deleted: its partitions go.
    """
    kept = [index.identifier for index in table.global_indexes if index.status != "DELETING"]
    return [table.identifier, *kept]
