"""What a feature adds to each role. Each has one subclass, in its `feature.py`.

A method imports what its role needs, so a process loads nothing of the roles that it does not play.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole
    from stator_node.roles.gateway import GatewayRole
    from stator_node.roles.settings import ServerSettings
    from stator_node.roles.storage import StorageRole


class Feature:
    """One of each lives as long as its process. Every method may raise CannotStart."""

    operations: tuple[str, ...] = ()  # that its control role answers, and gateways pass on

    def prepare(self, settings: ServerSettings) -> None:
        """Read the files that flags name, before anything is made."""

    def control(self, role: ControlRole) -> None:
        """Called for each control role of the process, and before `gateway`."""

    def gateway(self, role: GatewayRole) -> None: ...

    def storage(self, role: StorageRole) -> None: ...
