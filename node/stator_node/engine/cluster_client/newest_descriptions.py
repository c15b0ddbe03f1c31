"""Keeps the greatest revision of each table's description that a view has heard of.

Gateways authorize by a description's policies and tags, and a replica that was unavailable reports
old ones. Invariant: a view never goes back to an earlier revision.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from stator_core.model.tables.revisions import in_force, newest
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.reported_replica import ReportedReplica


class NewestDescriptions:
    """Remembers the newest descriptions: a node that has lost power briefly reports older ones."""

    def __init__(self) -> None:
        self._newest: dict[int, Table] = {}  # by identifier

    def choose(self, replicas: Sequence[ReportedReplica], record: Table | None) -> Table:
        """Return the description of a table that has these replicas, and perhaps a record."""
        reported = max(replicas, key=_rank).table
        table = newest([reported, self._newest.get(reported.identifier, reported)])
        if record is not None and record.revision > table.revision:
            table = in_force(record)
        self._newest[table.identifier] = table
        return table

    def forget(self, identifier: int) -> None:
        self._newest.pop(identifier, None)


def is_of_majority(replicas: Iterable[ReportedReplica]) -> bool:
    """Return whether these include a majority of one partition that follows a leader.

    Then they have every description that the partition has acknowledged.
    """
    following: dict[int, set[str]] = {}
    for replica in replicas:
        nodes = following.setdefault(replica.descriptor.partition_id, set())
        if replica.leader is not None:
            nodes.add(replica.node_id)
        voters = replica.descriptor.voters
        if 2 * sum(voter.node_id in nodes for voter in voters) > len(voters):
            return True
    return False


def _rank(replica: ReportedReplica) -> tuple[int, bool, int]:
    """Equal revisions differ only until migrated ones are replaced."""
    return replica.table.revision, replica.leads, replica.description_epoch
