"""What checks add to each role: the control role leads them, and storage nodes do their steps."""

from __future__ import annotations

from typing import TYPE_CHECKING

from stator_node.features.checks.local import LocalCalls
from stator_node.features.checks.regions import MESSAGE
from stator_node.features.checks.service import CheckService
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from stator_node.features.checks.calls import Calls
    from stator_node.roles.control import ClusterData, ControlRole, LocalData
    from stator_node.roles.storage import StorageRole


class Checks(Feature):
    operations = ("StatorCheckTable", "StatorDescribeChecks")

    def local_control(self, role: ControlRole, data: LocalData) -> None:
        add_checks(role, LocalCalls(role.catalog, data.executor, data.streams))

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        from stator_node.engine.cluster_client.partition_call import PartitionCalls
        from stator_node.features.checks.cluster import ClusterCalls

        # A gateway may share the role's calls, and would route its clients' reads by ours.
        shared = data.partition_calls
        add_checks(role, ClusterCalls(PartitionCalls(data.view, shared.clock, shared.chance)))

    def storage(self, role: StorageRole) -> None:
        from stator_node.features.checks.cluster import serve

        serve(role.node)


def add_checks(role: ControlRole, calls: Calls) -> None:
    service = CheckService(role, calls)
    role.operations["StatorCheckTable"] = service.check_table
    role.operations["StatorDescribeChecks"] = service.describe_checks
    role.before_undeletion.append(service.before_undeletion)
    role.last_check = service.last_check
    role.listeners[MESSAGE] = service.regions.receive
    role.add_metrics(service.families)
    role.run(service.run)
    role.at_stop(service.stop)
