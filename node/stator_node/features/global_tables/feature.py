"""What global tables add to each role. Without the flags of Regions, only `lacking_tables.py`.

Storage nodes send items, gateways listen for other Regions, and control agrees on replicas.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, Any

import orjson

from stator_core.errors import ServiceUnavailable
from stator_node.features.global_tables import lacking_tables
from stator_node.features.global_tables.internal_operations import RECEIVE
from stator_node.interfaces import Caller
from stator_node.pending import Pending, Tasks
from stator_node.roles.feature import Feature
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import LocalSettings, RegionSettings

if TYPE_CHECKING:
    from stator_core.model.tables.table import Table
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.features.global_tables.membership import service
    from stator_node.features.global_tables.replication.local import LocalReplication
    from stator_node.roles.control import ClusterData, ControlRole, LocalData
    from stator_node.roles.gateway import GatewayRole
    from stator_node.roles.storage import StorageRole

logger = logging.getLogger(__name__)


class GlobalTables(Feature):
    _local: LocalReplication  # `local_control` sets it, if there are Regions.

    def __init__(self) -> None:
        self.service: service.GlobalTables | None = None  # of the present control role

    def node_flags(self, settings: LocalSettings) -> list[str]:
        if (regions := settings.regions) is None:
            return []
        tls = [f"--region-tls={regions.tls}"] if regions.tls else []
        return [f"--own-region={regions.own}", *tls]

    def must_preload(self, settings: LocalSettings, tables: Iterable[Table]) -> bool:
        return settings.regions is not None or any(each.replication for each in tables)

    def local_control(self, role: ControlRole, data: LocalData) -> None:
        def make(regions: RegionSettings) -> service.GlobalTables:
            from stator_node.features.global_tables import wiring

            made, self._local = wiring.local_control(role, regions, data)
            return made

        self._add_control(role, make, lambda: False)

    def cluster_control(self, role: ControlRole, data: ClusterData) -> None:
        def make(regions: RegionSettings) -> service.GlobalTables:
            from stator_node.features.global_tables import wiring

            return wiring.cluster_control(role, regions, data)

        self._add_control(role, make, lambda: data.view.links.hello.incarnation.is_provisional)

    def _add_control(
        self,
        role: ControlRole,
        make: Callable[[RegionSettings], service.GlobalTables],
        is_provisional: Callable[[], bool],
    ) -> None:
        regions, tasks = role.settings.regions, Tasks()
        why_not = _wrong_name(role)
        if why_not and role.settings.refuses_mistakes:
            raise CannotStart(why_not)
        if why_not:  # A supervisor runs all the same: the pool needs its repairs.
            logger.error("global tables are not kept: %s", why_not)
        own = make(regions) if regions and not why_not else None
        self.service = own
        role.add_metrics(partial(lacking_tables.families, role.catalog))
        if own is None:
            parts = role.catalog, role.life, role.clock
            update = partial(lacking_tables.update_without_regions, *parts)
            role.operations |= {lacking_tables.UPDATE: update}
        if own is None and any(each.replication for each in role.catalog.tables.values()):
            from stator_node.features.global_tables import wiring

            wiring.control_without_regions(role)

        async def answer(message: dict[str, Any], sender: str) -> bytes:
            if own is None:
                raise ServiceUnavailable(why_not or "Its supervisor runs without --own-region")
            return orjson.dumps(await own.receive(sender, message))

        def receive(message: dict[str, Any], caller: Caller) -> Pending[bytes]:
            if is_provisional():  # Its predecessor may serve again, with the replicas that it has.
                raise ServiceUnavailable("Its pool does not serve yet")
            return tasks.start(answer(message, caller.region))

        role.internal[RECEIVE] = receive
        role.at_stop(tasks.cancel)

    def local_gateway(self, role: GatewayRole, data: LocalData) -> None:
        if (regions := role.settings.regions) is not None:
            from stator_node.features.global_tables import wiring

            wiring.local_gateway(role, regions, self._local)

    def cluster_gateway(self, role: GatewayRole, calls: PartitionCalls) -> None:
        if (regions := role.settings.regions) is not None:
            from stator_node.features.global_tables import wiring

            wiring.cluster_gateway(role, regions, calls)

    def storage(self, role: StorageRole) -> None:
        if role.regions is not None:
            from stator_node.features.global_tables import node_requests, wiring

            carrier = wiring.region_calls(role, role.regions).carry
            role.add_metrics(node_requests.ReplicationRequests(role.node, carrier).families)


def _wrong_name(role: ControlRole) -> str | None:
    """Return why the flags must be wrong, if a table here is the replica of another Region."""
    regions = role.settings.regions
    for table in role.catalog.tables.values():
        if table.replication is None or not table.replication.peers:
            continue
        own = table.replication.region
        said = f"table {table.name} is a global table's replica in Region {own}"
        if regions is None:
            logger.warning(
                "%s; without Regions its changes wait here, and none arrive. No item expires", said
            )
        elif own != regions.own:
            return f"{said}, not {regions.own}: start with {regions.own_flag} {own}"
    return None
