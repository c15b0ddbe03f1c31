"""What the recovery adds to each role.

Gateways answer its two operations themselves, because there may be no supervisor to ask.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from stator_core.errors import ValidationException
from stator_node.features.backups.feature import Backups
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from stator_core.json_types import Json
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.engine.cluster_client.view import ClusterView
    from stator_node.features.backups.jobs.tasks import Work
    from stator_node.features.quorum_recovery.reach import Pool
    from stator_node.features.quorum_recovery.succession import NodeIds
    from stator_node.roles.control import ClusterData, ControlRole
    from stator_node.roles.gateway import GatewayRole
    from stator_node.roles.settings import ServerSettings
    from stator_node.roles.storage import StorageRole


class QuorumRecovery(Feature):
    operations = ("StatorDescribeQuorumLoss", "StatorRecoverQuorum")

    def __init__(self) -> None:
        # Where storage nodes of any incarnation listen, beyond those that the process knows.
        self.addresses: Callable[[], Iterable[tuple[str, int]]] = tuple
        self.nodes_aside: NodeIds = tuple  # whose directories an acceptance deletes
        self.statuses: Callable[[], list[Json]] = list  # of the present control role

    def prepare(self, settings: ServerSettings) -> None:
        self.addresses = settings.node_seeds

    def _pool(self, view: ClusterView) -> Pool:
        from stator_node.features.quorum_recovery.reach import Pool

        def addresses() -> list[tuple[str, int]]:
            linked = (node.address for key, node in view.nodes.items() if view.links.is_up(key))
            return [*self.addresses(), *((address.host, address.port) for address in linked)]

        return Pool(view.links.hello.cluster_id, lambda: view.links.tls, addresses)

    def _load_work(self, view: ClusterView) -> tuple[str, Work]:
        from stator_node.features.quorum_recovery.job import reading

        return reading.WORK, partial(reading.steps, self._pool(view))

    def control(self, role: ControlRole) -> None:
        role.operations |= dict.fromkeys(self.operations, _refuse)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        from stator_node.features.quorum_recovery.job.service import RecoveryService

        self.control(role)
        backups = self.find(Backups)
        backups.service.tasks.register(*self._load_work(data.view))
        self.statuses = RecoveryService(role, data, backups, self._pool(data.view)).statuses

    async def supervise(self, view: ClusterView, settings: ServerSettings) -> None:
        from stator_node.features.quorum_recovery import succession

        await succession.run(view, self._pool(view), self.nodes_aside)

    def cluster_gateway(self, role: GatewayRole, calls: PartitionCalls) -> None:
        from stator_node.features.quorum_recovery import operations

        view, incarnation = calls.view, calls.view.links.hello.incarnation
        role.operations |= operations.of_gateway(self._pool(view))
        role.run(partial(operations.audit_direct_recoveries, role, view, self._pool(view)))
        if incarnation.is_provisional:
            closed = partial(operations.ClosedWhileProvisional, incarnation, self.operations)
            role.add_stage("provisional pool", closed)

    def storage(self, role: StorageRole) -> None:
        from stator_node.features.quorum_recovery.source.requests import RecoveryRequests

        requests = RecoveryRequests(role.node, role.objects)
        role.on_succeeded, role.volume_seal = requests.note_successor, requests.volume_seal
        self.find(Backups).tasks.register(*self._load_work(role.node.view))


def _refuse(*_: object) -> bytes:
    raise ValidationException(
        "This server has one copy of its data, and so no quorum to recover. "
        "If that copy is damaged, see `stator verify`, or restore from the archive."
    )
