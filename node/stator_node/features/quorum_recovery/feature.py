"""Adds the two operations of quorum recovery.

Gateways answer both themselves, because there may be no supervisor to ask.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from stator_core.errors import ValidationException
from stator_node.roles.feature import Feature

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.roles.control import ControlRole
    from stator_node.roles.gateway import GatewayRole


class QuorumRecovery(Feature):
    operations = ("StatorDescribeQuorumLoss", "StatorRecoverQuorum")

    def control(self, role: ControlRole) -> None:
        role.operations |= dict.fromkeys(self.operations, _refuse)

    def cluster_gateway(self, role: GatewayRole, calls: PartitionCalls) -> None:
        from stator_node.features.quorum_recovery import operations

        role.operations |= operations.of_gateway(calls.view)
        role.run(partial(operations.audit_direct_recoveries, role, calls.view))


def _refuse(*_: object) -> bytes:
    raise ValidationException(
        "This server has one copy of its data, and so no quorum to recover. "
        "If that copy is damaged, see `stator verify`, or restore from the archive."
    )
