"""StatorDescribePool over the reports of a pool of any size, without its processes."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace

from stator_core.engine.placement.types import NodeState, Receiving
from stator_core.model.keys.key_format import HASH_SPACE
from stator_node.engine.cluster_client.reported_replica import ReportedReplica
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.transport.links import Address
from stator_node.features.monitoring.pool_overview import PoolOverview
from stator_node.memory import ManualClock, MemoryItemStore
from support.engine.scripted_links import ScriptedLinks, music, partition

ZONES = ("z1", "z2", "z3")


class SurveyedPool:
    """`partitions` of each table, `pods` of each zone. Partition N has N operations a second."""

    def __init__(self, tables: int, partitions: int, pods: int = 1) -> None:
        self.clock, self.links = ManualClock(), ScriptedLinks()
        self.view = ClusterView(self.links, self.clock, "z1")
        for zone in ZONES:
            for node_id in (f"{zone}-{number}" for number in range(pods)):
                self.view.join(node_id, zone, Address("127.0.0.1", 1))
                node = self.view.nodes[node_id]
                node.pod, node.heard_at = f"pod-{node_id}", self.clock.monotonic()
        self.names, pattern = [f"table-{number:02}" for number in range(tables)], music()
        for number, name in enumerate(self.names):
            table = replace(pattern, name=name, identifier=number + 1)
            for part in range(partitions):
                own = number * partitions + part + 100
                ends = (HASH_SPACE * each // partitions for each in (part, part + 1))
                nodes = tuple(f"{zone}-{own % pods}" for zone in ZONES)
                self.hold(table, partition(table, own, *ends, nodes=nodes))
        self.supervisor = supervisor = SimpleNamespace(
            membership=SimpleNamespace(
                states=lambda: dict.fromkeys(self.view.nodes, NodeState.ALIVE), replaced=()
            ),
            served_names=lambda: self.names,
            awaited_nodes=list,
            reasons=(),
            lacking_copies=SimpleNamespace(seconds=None),
        )
        self.catalog = Catalog(MemoryItemStore())
        self.overview = PoolOverview(self.view, supervisor, self.catalog, self.clock)

    def hold(self, table, descriptor) -> None:
        """Its members report it, and the first leads."""
        for place, member in enumerate(descriptor.replicas):
            said = {"replica_id": member.replica_id, "leads": place == 0, "term": 1}
            said |= {"applied": 10 - place, "last": 10, "size_bytes": 1_000, "item_count": 5}
            said["operations_per_second"] = 0 if place else descriptor.partition_id
            replica = ReportedReplica(
                node_id=member.node_id, descriptor=descriptor, table=table, **said
            )
            self.view.nodes[member.node_id].replicas[descriptor.partition_id] = replica

    def fill(self, node_id: str, partition_id: int, **receiving) -> None:
        """This replica waits for a snapshot, or with `receiving` gets one."""
        node = self.view.nodes[node_id]
        node.report = replace(node.report, rebuilding=(*node.report.rebuilding, partition_id))
        arriving = Receiving(**receiving) if receiving else None
        replica = node.replicas[partition_id]
        descriptor = replace(replica.descriptor, table_name=self.names[0])
        node.replicas[partition_id] = replace(
            replica, descriptor=descriptor, rebuilding=True, receiving=arriving
        )

    async def answer(self, **members) -> bytes:
        return await self.overview.describe(members, None)
