"""Chooses among the descriptions of a table that its replicas report.

Gateways authorize by a description's policies and tags, and a replica that was unavailable reports
old ones. Within a partition `description_epoch` orders the descriptions. Between partitions only
`Table.access_revision` and `deletion_order` do. Invariant: a view never goes back to older policies
or tags, or to a name that the table has given up.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from stator_core.model.tables.deletion_order import furthest
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.reported_replica import ReportedReplica


class NewestDescriptions:
    """Remembers the newest descriptions: a node that has lost power briefly reports older ones."""

    def __init__(self) -> None:
        # By table identifier and partition id: the description's epoch, and the description.
        self._newest: dict[int, dict[int, tuple[int, Table]]] = {}
        self._confirmed: set[int] = set()
        # By table identifier: the supervisor's description, while it is ahead of all partitions.
        self.recorded: dict[int, Table] = {}
        self.deleted: dict[int, Table] = {}  # by identifier

    def choose(
        self, identifier: int, replicas: Sequence[ReportedReplica], led: Iterable[int]
    ) -> tuple[bool, Table] | None:
        """Return whether the chosen description's partition is among `led`, and that description.

        Returns None for a deleted table, since another table may have its name by now.
        """
        before, newest = self._newest.get(identifier, {}), dict[int, tuple[int, Table]]()
        for each in sorted(replicas, key=lambda each: each.leads):
            partition_id, epoch = each.descriptor.partition_id, each.description_epoch
            known = newest.get(partition_id) or before.get(partition_id)
            newest[partition_id] = known if known and known[0] > epoch else (epoch, each.table)
            if each.is_unconfirmed and newest[partition_id][0] == epoch:
                # It may have missed a Deny that this view has seen.
                seen = newest[partition_id], *before.values(), *filter(None, [known])
                newest[partition_id] = (
                    epoch,
                    max((it for _, it in seen), key=lambda it: it.access_revision),
                )
        self._newest[identifier], has_leader = newest, set(led)
        found = [(partition_id in has_leader, table) for partition_id, (_, table) in newest.items()]
        if not found:
            return None
        if not has_leader:  # Then no partition can hear of a deletion or an undeletion.
            count = max(table.undeletions for _, table in found)
            others = filter(None, (self.recorded.get(identifier), self.deleted.get(identifier)))
            found += [
                (False, it) for it in others if it.status == DELETED or it.undeletions > count
            ]
        last = furthest(table for _, table in found)
        if last.status == DELETED:
            self.deleted[identifier] = last
            return None
        self.deleted.pop(identifier, None)
        leads, table = max(found, key=lambda it: (it[1].undeletions, it[1].access_revision, it[0]))
        return leads, self._with_recorded_access(table)

    def _with_recorded_access(self, table: Table) -> Table:
        newer = self.recorded.get(table.identifier)
        if newer is None or newer is table or newer.undeletions > table.undeletions:
            return table  # An undeleted table's policies name its new ARN.
        if newer.access_revision <= table.access_revision:
            self.recorded.pop(table.identifier, None)
            return table
        revision = newer.access_revision
        return table.changed(policies=newer.policies, tags=newer.tags, access_revision=revision)

    def forget(self, identifier: int) -> None:
        self._newest.pop(identifier, None)
        self.recorded.pop(identifier, None)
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
