"""Applies the auto scaling specs of `Table` objects. Called by `operator_api/table_specs.py`.

Invariant: a spec that cannot be kept changes no target, and holds up nothing else of its table.

Scaled units go into the object's spec. In its status alone, removing `autoScaling` would drop them,
and cluster policies would see no raise. A HorizontalPodAutoscaler can change only one number.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from stator_core.errors import DynamoDBError
from stator_core.features.capacity.scaling import specs
from stator_core.features.capacity.scaling.targets import Key
from stator_core.features.operator_api.specs.desired_table import DesiredTable, with_scaled_units
from stator_node.features.capacity.scaling.target_store import TargetStore


class ObjectScaling:
    def __init__(self, target_store: TargetStore) -> None:
        self._target_store = target_store
        self._refusals: dict[str, str] = {}

    def on_released(self, listener: Callable[[str], None]) -> None:
        """Have `listener` called for each table that loses a target."""
        self._target_store.on_released = listener

    def want(self, desired: DesiredTable) -> None:
        """Make the targets of a table that exists. Raises StorageFailed."""
        target_store, name = self._target_store, desired.name
        target_store.follow(name)
        self._release(name, desired.scaling)
        self._refusals.pop(name, None)
        for key, spec in desired.scaling.items():
            table = target_store.catalog.tables[name]
            try:
                if key.throughput(table) is not None:
                    before, given = target_store.target(key), target_store.given()
                    target_store.keep(key, specs.applied(before, key, table, spec, given))
            except DynamoDBError as error:
                self._refusals[name] = f"autoScaling of the {key.spoken}: {error.message}"

    def rest_of(self, desired: DesiredTable) -> DesiredTable:
        """Return the spec of a table that exists, with the units that auto scaling has set."""
        target_store, name = self._target_store, desired.name
        scaled = {*desired.scaling, *target_store.by_table.get(name, ())}
        if not scaled:
            return desired
        return with_scaled_units(desired, target_store.catalog.tables[name], scaled)

    def disown(self, name: str, kept: specs.ScalingSpecs) -> None:
        """Treat the targets that a new object lacks as a client's. Raises StorageFailed."""
        for key, target in list(self._target_store.by_table.get(name, {}).items()):
            if key not in kept:
                self._target_store.keep(key, replace(target, wished=None))

    def forget(self, name: str) -> None:
        """Release the targets of a table that was deleted with its object. Raises StorageFailed."""
        self._release(name, {})
        self._refusals.pop(name, None)

    def maxima(self, name: str) -> dict[Key, int]:
        """Return the most units that each target of a table can set, now or by a schedule."""
        found = {}
        for key, target in self._target_store.by_table.get(name, {}).items():
            planned = (it.plan.maximum or it.plan.minimum or 0 for it in target.actions)
            found[key] = max((target.maximum, *planned))
        return found

    def state(self, desired: DesiredTable) -> tuple[str, str] | None:
        """Return the reason and message of the condition `AutoScaling`, or None if it has none."""
        table, found = desired.name, self._target_store.by_table.get(desired.name, {})
        if desired.scaling and desired.create.throughput is None:
            return "NotProvisioned", "set billingMode to PROVISIONED, or remove autoScaling"
        if table in self._refusals:
            return "InvalidAutoScaling", self._refusals[table]
        if overruled := [key.spoken for key, it in found.items() if specs.is_overruled(it)]:
            return "Overruled", (
                f"another Region has changed autoScaling of the {' and the '.join(overruled)}: "
                "give the Tables of all Regions the same"
            )
        present = self._target_store.catalog.visible(table)
        scaled = [
            key.spoken + ("" if target.wished else " (registered by a client)")
            for key, target in sorted(found.items())
            if key.throughput(present) is not None
        ]
        said = f"auto scaling sets the units for {', '.join(scaled)}"
        return ("Scaled", said) if scaled else None

    def _release(self, name: str, kept: specs.ScalingSpecs) -> None:
        for key, target in list(self._target_store.by_table.get(name, {}).items()):
            if target.wished is not None and key not in kept:
                self._target_store.keep(key, None)
