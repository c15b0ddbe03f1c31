"""What triggers add to each role: control keeps them, and partitions' leaders call functions."""

from __future__ import annotations

from typing import TYPE_CHECKING

from stator_core.features.triggers.members import OPERATIONS
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from stator_node.features.triggers.delivery.context import Call
    from stator_node.features.triggers.local_functions.serving import LocalFunctions
    from stator_node.features.triggers.wiring import Control
    from stator_node.roles.control import ControlRole
    from stator_node.roles.role import Role
    from stator_node.roles.storage import StorageRole


class Triggers(Feature):
    """Set `call` to reach functions in another way than by HTTP."""

    operations = tuple(OPERATIONS)
    kept: Control  # of the present control role

    def __init__(self) -> None:
        self.call: Call | None = None
        self.local: LocalFunctions | None = None  # where flags ask for some

    def control(self, role: ControlRole) -> None:
        from stator_node.features.triggers import api, wiring

        self.kept = wiring.control(role, self._call(role))
        api.serve(role, self.kept)
        if not all(each.url for each in role.settings.functions):
            from stator_node.features.triggers.local_functions.serving import LocalFunctions

            self.local = LocalFunctions(role, self.kept.functions)

    def storage(self, role: StorageRole) -> None:
        from stator_node.features.triggers.node_requests import TriggerRequests

        role.add_metrics(TriggerRequests(role.node, self._call(role)).families)

    def _call(self, role: Role) -> Call:
        from stator_node.features.triggers.targets.calls import TargetCalls

        if self.call is not None:
            return self.call
        calls = TargetCalls()
        role.at_stop(calls.close)
        return calls.call
