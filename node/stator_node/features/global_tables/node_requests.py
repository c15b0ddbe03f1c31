"""Registers a storage node's senders, and the requests of `replication/cluster.py`.

REPLICATE               a batch                 the numbers of its winners
REPLICATION_PROGRESS                            a `Progress` of each sender
REPLICATION_CONFLICTS   a table's identifier    its `Conflict`s
JOURNAL                 see `replication/region_log_client.py`
"""

from __future__ import annotations

import orjson

from stator_core.engine.scheduling import Clients
from stator_core.features.global_tables import batches
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.open_records import ItemsLocked
from stator_node.engine.feeds.sources import HostedSource
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage_node.node import Node
from stator_node.engine.storage_node.requests.partition_requests import (
    OfBytes,
    RequestKinds,
)
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.features.global_tables.replication.applying import reads_of
from stator_node.features.global_tables.replication.cluster import (
    REPLICATION,
    ClusterReplication,
)
from stator_node.features.global_tables.replication.copy_sending import CopyMeans
from stator_node.features.global_tables.replication.progress import Carrier
from stator_node.features.global_tables.replication.replicator import Replicator
from stator_node.features.global_tables.strong.items import StrongItems
from stator_node.pending import Pending


class ReplicationRequests:
    """Has a node serve global tables too. Make it before the node starts."""

    def __init__(self, node: Node, carrier: Carrier) -> None:
        self._host = host = node.host
        self._cluster = ClusterReplication(node.partition_calls)
        means = CopyMeans(host.snapshot_resources.walker, Clients(host.meters.consumed))
        self._replicator = Replicator(carrier, self._cluster.arrivals.deliver, means, host.clock)
        node.expiries.confirmed_at = self._replicator.confirmed_at
        self.families = self._replicator.families
        requests, codes = node.requests, (OperationCode.REPLICATE,)
        node.items.register(RequestKinds(self._of, (OperationCode.JOURNAL,), codes, in_steps=codes))
        requests.register({OperationCode.REPLICATION_PROGRESS: self._progress})
        requests.register({OperationCode.REPLICATION_CONFLICTS: self._conflicts})
        requests.reported[REPLICATION] = lambda: True
        node.background.append(periodic.start(self._replicator.run, node.led_partitions))
        node.sources.add_samples(self._replicator.samples)

    def _of(
        self, hosted: HostedReplica, executor: ItemExecutor, guard: KeyGuard
    ) -> dict[int, OfBytes]:
        def replicate(body: bytes) -> Pending[bytes]:
            assert hosted.state is not None
            table, (head, writes) = hosted.state.table, batches.decode(body)
            if executor.disk_reads.is_checking:
                executor.disk_reads.need(reads_of(table, writes))
            stamps = {batches.stored_key(table, each): each.version[0] for each in writes}
            guard.locks = None  # One busy item would hold up all that is behind it.
            guard.check_all(list(stamps))
            _check_older_locks(executor, stamps)
            return self._replicator.applier.take(executor, table, head, writes)

        def source(_: object = None) -> HostedSource:
            return HostedSource(self._host, hosted)

        members, region_logs = self._replicator.members, self._cluster.region_logs
        executor.strong_items = StrongItems(
            executor, source, region_logs, members.tasks, self._host.clock
        )
        return {
            OperationCode.REPLICATE: replicate,
            OperationCode.JOURNAL: lambda body: members.tasks.start(members.answer(source(), body)),
        }

    def _progress(self, request: Request) -> None:
        reports = self._replicator.progress()
        request.answer(Status.RESULT, orjson.dumps(reports, default=list))

    def _conflicts(self, request: Request) -> None:
        found = self._replicator.applier.conflicts(int(request.body))
        request.answer(Status.RESULT, orjson.dumps(found, default=list))


def _check_older_locks(executor: ItemExecutor, stamps: dict[bytes, int]) -> None:
    """Raise ItemsLocked if a transaction would end on top of a write that came after it."""
    locks = filter(None, map(executor.write_view().lock, stamps))
    if older := [each for each in locks if each.prepared_at <= stamps[each.item_key]]:
        raise ItemsLocked(older)
