"""Adds the period for deleted tables, and the operations on them, to the control role."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from stator_node.features.deleted_tables.retention import Retention
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole


class DeletedTables(Feature):
    operations = ("StatorListDeletedTables", "StatorUndeleteTable", "StatorPurgeTable")

    def control(self, role: ControlRole) -> None:
        retention = Retention(role)
        role.life.kept_seconds = retention.kept_seconds
        role.run(retention.run)
        role.deferred.add(partial(_add_operations, role), self.operations)


def _add_operations(role: ControlRole) -> None:
    from stator_node.features.deleted_tables.operations import KeptTableOperations

    KeptTableOperations(role)
