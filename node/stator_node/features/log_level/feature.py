"""Adds the log level's operations, a node's part in rounds, and the log of failed requests."""

from __future__ import annotations

from typing import TYPE_CHECKING

from stator_node.features.log_level.failed_requests import FailedRequests
from stator_node.pending import Pending, Tasks
from stator_node.roles.feature import Feature
from stator_node.telemetry.log_level import LOG_LEVEL

if TYPE_CHECKING:
    from stator_core.json_types import Body
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.engine.cluster_client.view import ClusterView
    from stator_node.features.log_level.operations import LogLevels
    from stator_node.interfaces import Executor
    from stator_node.roles.control import ClusterData, ControlRole
    from stator_node.roles.gateway import GatewayRole
    from stator_node.roles.storage import StorageRole


class LogLevelChanges(Feature):
    operations = ("StatorDescribeLogLevel", "StatorUpdateLogLevel")

    def control(self, role: ControlRole) -> None:
        _add_operations(role, None)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        _add_operations(role, data.view)

    def gateway(self, role: GatewayRole) -> None:
        def stage(executor: Executor) -> Executor:
            failed = FailedRequests(executor, lambda: role.known.tables)
            LOG_LEVEL.listeners.append(failed.follow_level)
            role.at_stop(lambda: LOG_LEVEL.listeners.remove(failed.follow_level))
            return failed

        role.add_stage("failed requests", stage)

    def cluster_gateway(self, role: GatewayRole, calls: PartitionCalls) -> None:
        from stator_node.features.log_level.rounds import follow_rounds

        self.gateway(role)
        follow_rounds(calls.view)

    def storage(self, role: StorageRole) -> None:
        from stator_node.engine.cluster_client.operation_codes import OperationCode
        from stator_node.engine.cluster_client.view import LOG_ROUND
        from stator_node.features.log_level.rounds import NodeRounds

        node, host = role.node, role.node.host
        rounds = NodeRounds(host.node_id, lambda: host.now() - host.started_at, node.server.hellos)
        node.requests.register({OperationCode.LOG_LEVEL: rounds.receive})
        node.requests.reported[LOG_ROUND] = rounds.report


def _add_operations(role: ControlRole, view: ClusterView | None) -> None:
    """Their module is imported at the first request, because most processes never get one."""
    tasks = Tasks()
    levels: LogLevels | None = None

    def ask_all(update: Body | None) -> Pending[bytes]:
        from stator_node.features.log_level.operations import LogLevels, change_of

        nonlocal levels
        levels = levels or LogLevels(role.clock, view)
        change = None if update is None else change_of(update)
        return tasks.start(levels.ask_all(change))

    role.operations["StatorDescribeLogLevel"] = lambda *_: ask_all(None)
    role.operations["StatorUpdateLogLevel"] = lambda body, _: ask_all(body)
