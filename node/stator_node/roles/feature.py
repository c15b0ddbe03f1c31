"""What a feature adds to each role. Each has one subclass, in its `feature.py`.

A method imports what its role needs, so a process loads nothing of the roles that it does not play.

A feature never asks whether the items are in its process or on storage nodes. Most need not know,
and implement `control` and `gateway`. One that reaches the items in two ways overrides the methods
`local_…` and `cluster_…`, and the process calls those that fit it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from stator_core.features.access.authorization.required import Readers
    from stator_core.model.tables.table import Table
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.engine.cluster_client.view import ClusterView
    from stator_node.roles.control import ClusterData, ControlRole, LocalData
    from stator_node.roles.gateway import GatewayRole
    from stator_node.roles.settings import GatewaySettings, LocalSettings, ServerSettings
    from stator_node.roles.storage import StorageRole


class Feature:
    """The base of all features.

    Each lives as long as its process. Methods may raise CannotStart.
    """

    operations: tuple[str, ...] = ()  # that its control role answers, and gateways pass on
    gateway_name = ""  # If it is set, a gateway calls itself so in its cluster.
    of_process: Sequence[Feature] = ()  # all features, itself among them

    def find[F: Feature](self, kind: type[F]) -> F:
        """Return the feature of this kind in the same process."""
        return next(each for each in self.of_process if isinstance(each, kind))

    def prepare(self, settings: ServerSettings) -> None:
        """Read the files that flags name, before anything is made."""

    def prepare_gateway(self, settings: LocalSettings | GatewaySettings) -> None:
        """Prepare a process that will play the gateway role. It is called after `prepare`."""

    def node_flags(self, settings: LocalSettings) -> list[str]:
        """Return the flags that `stator local --zones 3` passes on to its storage processes."""
        return []

    def must_preload(self, settings: LocalSettings, tables: Iterable[Table]) -> bool:
        """Return whether one process needs its deferred parts (`deferred.py`) at its start.

        `tables` include the deleted ones of which anything is left.
        """
        return False

    def permissions(self) -> Readers:
        """Return what its operations require. This is asked at the first evaluated request."""
        return {}

    def control(self, role: ControlRole) -> None:
        """Add to a control role. It is called for each one of the process, and before `gateway`."""

    def gateway(self, role: GatewayRole) -> None: ...

    def storage(self, role: StorageRole) -> None: ...

    async def supervise(self, view: ClusterView, settings: ServerSettings) -> None:
        """Work beside a supervisor until cancelled, whether or not that leads."""

    def local_control(self, role: ControlRole, data: LocalData) -> None:
        """Add to a control role whose process holds all items."""
        self.control(role)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        """Add to a control role whose items are on storage nodes."""
        self.control(role)

    def local_gateway(self, role: GatewayRole, data: LocalData) -> None:
        """Add to a gateway whose process holds all items."""
        self.gateway(role)

    def cluster_gateway(self, role: GatewayRole, calls: PartitionCalls) -> None:
        """Add to a gateway whose items are on storage nodes."""
        self.gateway(role)
