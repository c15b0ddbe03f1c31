"""Adds auto scaling to a control role. `feature.py` imports it at the first request for it."""

from __future__ import annotations

from stator_core.features.access.authorization.required import TARGET
from stator_node.features.capacity.scaling.operations import operations
from stator_node.features.capacity.scaling.scaler import Scaler
from stator_node.features.capacity.scaling.target_store import TargetStore
from stator_node.features.monitoring.feature import Monitoring
from stator_node.roles.archived_records import ArchivedRecords
from stator_node.roles.control import ControlRole


def attach(role: ControlRole, monitoring: Monitoring) -> TargetStore:
    targets = TargetStore(role.store, role.catalog, role.life, role.clock)
    scaler = Scaler(targets, monitoring.collector.history, lambda: role.operations)
    monitoring.alarms.derive(scaler.alarms)
    role.operations |= operations(targets)
    role.finders[TARGET] = targets.resources
    role.run_with_minutes(scaler.run)
    role.archived["scaling"] = ArchivedRecords(
        targets.archived, targets.restore, lambda them: {"scaling targets": len(them)}
    )
    role.add_metrics(scaler.families)
    return targets
