"""What the operator's API adds to a supervisor's control role, where it has `--operator-port`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from stator_node.features.operator_api.flags import OperatorSettings
from stator_node.features.operator_api.owners import Owners
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from stator_node.features.operator_api.requests import Handlers
    from stator_node.roles.control import ClusterData, ControlRole


class OperatorApi(Feature):
    operations = ("StatorDescribeOwners",)
    _owners: Owners  # of the present control role

    def __init__(self) -> None:
        self.handlers: Handlers = {}  # that features before it add, for the present control role

    def control(self, role: ControlRole) -> None:
        self._owners = Owners()
        role.operations["StatorDescribeOwners"] = self._owners.describe

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        self.control(role)
        if (own := role.settings.of(OperatorSettings)) is not None:
            from stator_node.features.operator_api import wiring

            wiring.serve(self, role, data, own, self._owners, self.handlers)
