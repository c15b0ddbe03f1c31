"""What triggers add to each role: control keeps them, and partitions' leaders call functions."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING

from stator_core.features.triggers.members import OPERATIONS
from stator_core.requests.tables import kinesis_destinations
from stator_node import machine
from stator_node.engine.object_store.store import open_store
from stator_node.features.monitoring.feature import Monitoring
from stator_node.features.triggers.flags import targets_of
from stator_node.roles.feature import Feature
from stator_node.roles.settings import LocalSettings, ServerSettings

if TYPE_CHECKING:
    from stator_core.features.triggers.trigger import Target
    from stator_core.model.tables.table import Table
    from stator_node.engine.object_store.bucket import Store
    from stator_node.features.triggers.delivery.context import Call
    from stator_node.features.triggers.local_functions.serving import LocalFunctions
    from stator_node.features.triggers.wiring import Control, MakeDelivery
    from stator_node.interfaces import Clock
    from stator_node.roles.control import ClusterData, ControlRole, LocalData
    from stator_node.roles.role import Role
    from stator_node.roles.storage import StorageRole


class Triggers(Feature):
    """The feature of triggers. Set `call` to reach functions in another way than by HTTP."""

    operations = (*OPERATIONS, *kinesis_destinations.OPERATIONS)
    kept: Control  # of the present control role

    def __init__(self) -> None:
        self.call: Call | None = None
        self.local: LocalFunctions | None = None  # where flags ask for some
        self._kinesis: Callable[[], Target | None] = lambda: None

    def prepare(self, settings: ServerSettings) -> None:
        targets = targets_of(settings)
        if targets.kinesis_endpoint:
            from stator_node.features.triggers.renewed_target import kinesis_endpoint

            endpoint = kinesis_endpoint(targets.kinesis_endpoint, targets.kinesis_credentials)
            self._kinesis = endpoint.target

    def must_preload(self, settings: LocalSettings, tables: Iterable[Table]) -> bool:
        targets = targets_of(settings)
        # The cursors of a trigger hold their table's feed, even when both are deleted.
        has_cursors = any(table.triggers for table in tables)
        return bool(targets.functions or targets.kinesis_endpoint) or has_cursors

    def local_control(self, role: ControlRole, data: LocalData) -> None:
        def attach() -> None:
            from stator_node.features.triggers.wiring import local_delivery

            self._add_service(role, partial(local_delivery, data))

        role.deferred.add(attach, self.operations)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        from stator_node.features.triggers.wiring_cluster import cluster_delivery

        self._add_service(role, partial(cluster_delivery, data))

    def _add_service(self, role: ControlRole, delivery: MakeDelivery) -> None:
        from stator_node.features.triggers import wiring, wiring_operations

        call = self._call(role, open_store(role.settings.store), role.clock)
        self.kept = kept = wiring.control(role, delivery, call, self._kinesis)
        wiring_operations.attach(role, kept, self._kinesis, self.find(Monitoring).alarms)
        if not all(each.url for each in targets_of(role.settings).functions):
            from stator_node.features.triggers.local_functions.serving import LocalFunctions

            self.local = LocalFunctions(role, kept.functions)

    def storage(self, role: StorageRole) -> None:
        from stator_node.features.triggers.node_requests import TriggerRequests

        call = self._call(role, role.objects, role.node.host.clock)
        role.add_metrics(TriggerRequests(role.node, call).families)

    def _call(self, role: Role, objects: Store | None, clock: Clock) -> Call:
        from stator_node.features.triggers.targets.calls import TargetCalls

        if self.call is not None:
            return self.call
        calls = machine.part(TargetCalls)(objects, clock.now)
        role.at_stop(calls.close)
        return calls.call
