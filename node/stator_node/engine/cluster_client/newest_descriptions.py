"""Keeps the greatest revision of each table's description that a view has heard of.

Gateways authorize by a description's policies and tags, and a replica that was unavailable reports
old ones. Invariant: a view never goes back to an earlier revision.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from stator_core.model.tables.revisions import in_force, newest
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.reported_replica import ReportedReplica


class NewestDescriptions:
    """Remembers the newest descriptions: a node that has lost power briefly reports older ones."""

    def __init__(self) -> None:
        self._newest: dict[int, Table] = {}  # by identifier
        self._confirmed: set[int] = set()
        self.deleted: dict[int, Table] = {}  # by identifier

    def learn(self, record: Table) -> None:
        """Note a committed record of the catalog, which partitions without a leader lack."""
        known = self._newest.get(record.identifier)
        if known is None or record.revision > known.revision:
            self._newest[record.identifier] = in_force(record)

    def choose(
        self, identifier: int, replicas: Sequence[ReportedReplica], led: Iterable[int]
    ) -> tuple[bool, Table] | None:
        """Return whether any partition is among `led`, and the table's description.

        Returns None for a deleted table, since another table may have its name by now.
        """
        if not replicas:
            return None
        table = max(replicas, key=_rank).table
        table = self._newest[identifier] = newest([table, self._newest.get(identifier, table)])
        if table.status == DELETED:
            self.deleted[identifier] = table
            return None
        self.deleted.pop(identifier, None)
        return bool(set(led)), table

    def forget(self, identifier: int) -> None:
        self._newest.pop(identifier, None)
        self.deleted.pop(identifier, None)
        self._confirmed.discard(identifier)

    def is_confirmed(
        self,
        identifier: int,
        replicas: Callable[[int], Iterable[ReportedReplica]],
        surely_leads: Callable[[ReportedReplica], bool],
    ) -> bool:
        """Return whether a leader, or a majority that follows one, has ever reported the table."""
        if identifier in self._confirmed:
            return True
        following: dict[int, set[str]] = {}
        for each in replicas(identifier):
            nodes = following.setdefault(each.descriptor.partition_id, set())
            if each.leader is not None:
                nodes.add(each.node_id)
            voters = each.descriptor.voters
            if surely_leads(each) or 2 * sum(it.node_id in nodes for it in voters) > len(voters):
                self._confirmed.add(identifier)
                return True
        return False


def _rank(replica: ReportedReplica) -> tuple[int, bool, bool, int]:
    """Equal revisions differ only in a recovered replica, or until migrated ones are replaced."""
    is_confirmed = not replica.is_unconfirmed
    return replica.table.revision, is_confirmed, replica.leads, replica.description_epoch
