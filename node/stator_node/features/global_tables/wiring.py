"""Puts global tables together in each role. `feature.py` imports it only if they are in use."""

from __future__ import annotations

from functools import partial
from typing import Any

import orjson

from stator_node import machine
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.operations.own_region import OwnRegion
from stator_node.engine.system_partition.client import StoreAway
from stator_node.engine.transport.compression import LinkCompression
from stator_node.features.global_tables import region_health
from stator_node.features.global_tables.internal_operations import RECEIVE
from stator_node.features.global_tables.links.calls import RegionCalls
from stator_node.features.global_tables.links.forwarding import Forwarding
from stator_node.features.global_tables.links.link import RegionUnreachable
from stator_node.features.global_tables.links.server import RegionServer, listen
from stator_node.features.global_tables.membership import service, without_regions
from stator_node.features.global_tables.membership.context import RegionsContext
from stator_node.features.global_tables.region_health import StorageFaults
from stator_node.features.global_tables.replication.cluster import ClusterReplication
from stator_node.features.global_tables.replication.local import LocalReplication
from stator_node.features.global_tables.replication.progress import ReplicationInterface
from stator_node.interfaces import Caller, Executor
from stator_node.pending import answer_to
from stator_node.roles.control import ClusterData, ControlRole, LocalData
from stator_node.roles.gateway import GatewayRole
from stator_node.roles.role import Role
from stator_node.roles.settings import RegionSettings


def local_control(
    role: ControlRole, regions: RegionSettings, data: LocalData
) -> tuple[service.GlobalTables, LocalReplication]:
    if role.settings.link_compression:  # A single process has no other links.
        role.link_compression = LinkCompression()
    calls = region_calls(role, regions)
    parts = role.catalog, data.executor, data.streams, calls.carry, role.clock
    local = LocalReplication(*parts, data.walker, data.volume.room_bytes)
    data.expiries.confirmed_at = local.confirmed_at
    role.run(local.run)
    role.add_metrics(local.families)
    role.sources.add_samples(local.samples)
    return _service(role, regions, calls, local), local


def cluster_control(
    role: ControlRole, regions: RegionSettings, data: ClusterData
) -> service.GlobalTables:
    return _service(
        role, regions, region_calls(role, regions), ClusterReplication(data.partition_calls)
    )


def control_without_regions(role: ControlRole) -> None:
    role.life.amendments.append(partial(without_regions.amended, role.clock))


def _service(
    role: ControlRole, regions: RegionSettings, calls: RegionCalls, items: ReplicationInterface
) -> service.GlobalTables:
    async def ask(region: str, endpoint: str, members: dict[str, Any]) -> dict[str, Any]:
        try:
            await role.leadership.confirm()
        except StoreAway as error:
            raise RegionUnreachable(f"Region {region} was not asked: {error}") from None
        return await calls.ask(region, endpoint, members)

    context = RegionsContext(
        regions.own, regions.endpoints, role.catalog, role.life, items, ask, role.clock
    )
    made = service.GlobalTables(context)
    role.operations |= made.operations()
    role.ask_region, made.listeners = made.ask, role.listeners
    role.run(made.run)
    role.add_metrics(made.families)
    role.sources.add_samples(made.samples)
    return made


def local_gateway(role: GatewayRole, regions: RegionSettings, local: LocalReplication) -> None:
    _add_stages(role, regions, local, partial(region_health.faults_of_process, role.problems))


def cluster_gateway(role: GatewayRole, regions: RegionSettings, calls: PartitionCalls) -> None:
    items = ClusterReplication(calls, lambda: role.answered())
    _add_stages(role, regions, items, partial(region_health.faults_of_cluster, calls.view))


def _add_stages(
    role: GatewayRole, regions: RegionSettings, items: ReplicationInterface, faults: StorageFaults
) -> None:
    tables, account = lambda: role.known.tables, role.settings.account
    role.add_stage("own Region", partial(OwnRegion, tables=tables, account=account))
    role.add_stage("forwarding", partial(_forwarding, role, regions, items, faults))


def _forwarding(
    role: GatewayRole,
    regions: RegionSettings,
    items: ReplicationInterface,
    faults: StorageFaults,
    inner: Executor,
) -> Executor:
    async def receive(sender: str, message: dict[str, Any]) -> dict[str, Any]:
        if region_health.QUESTION in message:
            return await health.tell(sender)
        answer = role.control.operation(RECEIVE)(message, Caller("", "", sender))
        return dict(orjson.loads(await answer_to(answer)))

    settings, calls = role.settings, region_calls(role, regions)
    health = region_health.RegionHealth(role.known, faults, items, calls.ask, role.clock)
    role.endpoints[region_health.PATH] = health.answer
    role.at_stop(health.stop)
    forwarding = Forwarding(
        inner,
        regions.own,
        settings.account,
        regions.endpoints,
        calls,
        is_strict=settings.strict,
        checks_keys=role.checks_keys,
    )
    # What other Regions forward is audited and authorized like any request.
    forwarding.arrive = lambda *request: role.front.execute(*request)
    port = RegionServer(regions.own, items.arrivals.take, receive, forwarding.serve)
    port.compression = role.link_compression
    waits = not settings.refuses_mistakes
    role.at_start(partial(listen, role, port, regions, waits_for_files=waits))
    return forwarding


def region_calls(role: Role, regions: RegionSettings) -> RegionCalls:
    calls = RegionCalls(
        regions.own, machine.clock(), tls=regions.tls, chance=machine.chance().random
    )
    calls.compression = role.link_compression
    role.at_stop(calls.close)
    return calls
