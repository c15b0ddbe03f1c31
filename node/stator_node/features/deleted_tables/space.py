"""Measures kept tables and the disks that hold them, in one process and in a cluster."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, Protocol

from stator_core.engine.partitions.descriptor import gaps_between
from stator_core.engine.placement.types import Unplaced
from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.features.deleted_tables.bounds import Kept
from stator_core.features.deleted_tables.disks import Disk
from stator_core.model.tables.description import NOTHING_COUNTED
from stator_core.model.tables.table import Table

if TYPE_CHECKING:
    from stator_node.engine.storage.volume import Volume
    from stator_node.roles.control import ClusterData, ControlRole

THIS_SERVER: Final = "this server"


class Space(Protocol):
    def measure(self, table: Table) -> Kept: ...

    def confirms(self, table: Table) -> bool:
        """Return whether the table's holders have been heard, and none says it was undeleted."""

    def disks(self) -> list[Disk]:
        """Return the disks whose present figures are known."""

    def unplaced(self) -> Sequence[Unplaced]: ...


class LocalSpace:
    def __init__(self, role: ControlRole, volume: Volume) -> None:
        self._life, self._volume = role.life, volume

    def measure(self, table: Table) -> Kept:
        if (counted := self._life.statistics(table)) is NOTHING_COUNTED:
            return Kept(table, None, {})
        size = counted.size_bytes + sum(each.size_bytes for each in counted.indexes.values())
        return Kept(table, size, {THIS_SERVER: size})

    def confirms(self, table: Table) -> bool:
        return True

    def disks(self) -> list[Disk]:
        try:
            return [Disk(THIS_SERVER, self._volume.free_bytes(), self._volume.last_reserve_bytes())]
        except OSError:
            return []

    def unplaced(self) -> Sequence[Unplaced]:
        return ()


class ClusterSpace:
    def __init__(self, role: ControlRole, data: ClusterData) -> None:
        self._catalog, self._view, self._supervisor = role.catalog, data.view, data.supervisor

    def measure(self, table: Table) -> Kept:
        """Measure a table by each partition's largest replica, because followers count late."""
        replicas = [it for each in _identifiers(table) for it in self._view.replicas_of(each)]
        sizes, by_node = Counter[int](), Counter[str]()
        for each in replicas:
            key = each.descriptor.partition_id
            sizes[key] = max(sizes[key], each.size_bytes)
        for each in replicas:
            is_partial = each.rebuilding
            whole = sizes[each.descriptor.partition_id]
            by_node[each.node_id] += each.size_bytes if is_partial else whole
        counted = sorted(
            each.descriptor.range
            for each in self._view.replicas_of(table.identifier)
            if each.has_counted and not each.rebuilding
        )
        return Kept(table, None if any(gaps_between(counted)) else sizes.total(), by_node)

    def confirms(self, table: Table) -> bool:
        if not self._view.has_first_reports():
            return False
        replicas = self._view.replicas_of(table.identifier)
        return all(each.table.undeletions <= table.undeletions for each in replicas)

    def disks(self) -> list[Disk]:
        membership = self._supervisor.membership
        return [
            Disk(
                node.node_id,
                node.report.free_bytes,
                node.report.reserve_bytes,
                sum(each.size_bytes for each in node.replicas.values()),
                node.node_id in membership.draining,
            )
            for node in self._view.fresh()
            if not node.has_hanging_disk and node.node_id not in membership.replaced
        ]

    def unplaced(self) -> Sequence[Unplaced]:
        """Return the unplaced replicas, except those of tables purged since the last plan."""
        if not (waiting := self._supervisor.unplaced):
            return ()
        tables = *self._catalog.tables.values(), *self._catalog.kept()
        wanted = {SYSTEM_IDENTIFIER}.union(*map(_identifiers, tables))
        return [each for each in waiting if each.table_identifier in wanted]


def _identifiers(table: Table) -> list[int]:
    return [table.identifier, *(index.identifier for index in table.global_indexes)]
