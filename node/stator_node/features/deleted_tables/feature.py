"""Adds the period for deleted tables, and the operations on them, to the control role."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from stator_node.features.deleted_tables.keeping import Keeping
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from stator_node.features.deleted_tables.retention import Retention
    from stator_node.roles.control import ClusterData, ControlRole, LocalData


class DeletedTables(Feature):
    operations = ("StatorListDeletedTables", "StatorUndeleteTable", "StatorPurgeTable")
    keeping: Keeping  # of the present control role

    def local_control(self, role: ControlRole, data: LocalData) -> None:
        def load() -> Retention:
            from stator_node.features.deleted_tables import retention, space

            return retention.Retention(role, space.LocalSpace(role, data.volume))

        self.keeping = Keeping(role, load)
        self.control(role)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        from stator_node.features.deleted_tables import retention, space

        cluster = space.ClusterSpace(role, data)
        self.keeping = Keeping(role, partial(retention.Retention, role, cluster))
        self.control(role)

    def control(self, role: ControlRole) -> None:
        role.deferred.add(partial(_add_operations, role), self.operations)


def _add_operations(role: ControlRole) -> None:
    from stator_node.features.deleted_tables.operations import KeptTableOperations

    KeptTableOperations(role)
