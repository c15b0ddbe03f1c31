"""Adds the period for deleted tables, and the operations on them, to the control role."""

from __future__ import annotations

from typing import TYPE_CHECKING

from stator_node.features.deleted_tables.operations import KeptTableOperations
from stator_node.features.deleted_tables.retention import Retention
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole


class DeletedTables(Feature):
    operations = ("StatorListDeletedTables", "StatorUndeleteTable", "StatorPurgeTable")

    def control(self, role: ControlRole) -> None:
        retention, operations = Retention(role), KeptTableOperations(role)
        role.life.kept_seconds = retention.kept_seconds
        role.run(retention.run)
        role.operations["StatorListDeletedTables"] = operations.list_tables
        role.operations["StatorUndeleteTable"] = operations.undelete
        role.operations["StatorPurgeTable"] = operations.purge
