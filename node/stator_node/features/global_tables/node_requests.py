"""Registers a storage node's senders, and the requests of `replication/remote.py`.

REPLICATE               a batch                 the numbers of its winners
REPLICATION_PROGRESS                            a `Progress` of each sender
REPLICATION_CONFLICTS   a table's identifier    its `Conflict`s
JOURNAL                 see `replication/region_log_client.py`
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from functools import partial

import orjson

from stator_core.engine.scheduling import Clients
from stator_core.exposition import Family
from stator_core.features.global_tables import batches, copy_messages
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.commit.open_records import ItemsLocked
from stator_node.engine.feeds.sources import HostedSource
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.node import Node
from stator_node.engine.storage_node.requests.node_requests import NodeRequests
from stator_node.engine.storage_node.requests.partition_requests import (
    OfBytes,
    PartitionRequests,
    RequestKinds,
)
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.features.global_tables.replication import tombstone_sweep
from stator_node.features.global_tables.replication.applying import BatchApplier, reads_of
from stator_node.features.global_tables.replication.copy_sending import CopyMeans
from stator_node.features.global_tables.replication.progress import Carrier
from stator_node.features.global_tables.replication.remote import (
    COPIES,
    REGION_LOGS,
    REPLICATION,
    ClusterReplication,
)
from stator_node.features.global_tables.replication.senders import Senders
from stator_node.features.global_tables.strong.hosted_members import HostedMembers
from stator_node.features.global_tables.strong.items import StrongItems
from stator_node.pending import Pending


def replicate(node: Node, carrier: Carrier) -> ReplicationRequests:
    """Have a node serve global tables too, before it starts."""
    replication = ReplicationRequests(node.host, carrier, node.partition_calls)
    node.background.append(replication.register(node.items, node.requests))
    node.sources.add_samples(replication.samples)
    return replication


class ReplicationRequests:
    def __init__(
        self, host: ReplicaHost, carrier: Carrier, partition_calls: PartitionCalls
    ) -> None:
        self._host = host
        means = CopyMeans(host.snapshot_resources.walker, Clients(host.meters.consumed))
        self._senders = Senders(carrier, host.clock, means)
        self.samples = self._senders.samples
        self._taking = BatchApplier(host.clock)
        self._cluster = ClusterReplication(partition_calls)
        self._members = HostedMembers(carrier, self._cluster.arrivals.deliver, host.clock)

    def register(self, items: PartitionRequests, requests: NodeRequests) -> asyncio.Task[None]:
        """The senders end when the task is cancelled."""
        host, codes = self._host, (OperationCode.REPLICATE,)
        items.register(RequestKinds(self._of, (OperationCode.JOURNAL,), codes, in_steps=codes))
        requests.register({OperationCode.REPLICATION_PROGRESS: self._progress})
        requests.register({OperationCode.REPLICATION_CONFLICTS: self._conflicts})
        requests.reported[REPLICATION] = lambda: batches.VERSION
        requests.reported[REGION_LOGS] = lambda: 1
        requests.reported[COPIES] = lambda: copy_messages.VERSION
        host.on_feed_changed = partial(self._wake, host.on_feed_changed)
        life = host.loop.create_task(tombstone_sweep.run(self._led))
        life.add_done_callback(lambda _: self._senders.stop())
        life.add_done_callback(lambda _: self._members.tasks.cancel())
        return life

    def families(self) -> Iterator[Family]:
        yield from self._senders.families()
        yield from self._members.families()
        yield self._taking.family()

    def _of(
        self, hosted: HostedReplica, executor: ItemExecutor, guard: KeyGuard
    ) -> dict[int, OfBytes]:
        def replicate(body: bytes) -> Pending[bytes]:
            assert hosted.state is not None
            table, (head, writes) = hosted.state.table, batches.decode(body)
            if executor.disk_reads.is_checking:
                executor.disk_reads.need(reads_of(table, writes))
            stamps = {batches.stored_key(table, each): each.version[0] for each in writes}
            guard.guard = None  # One busy item would hold up all that is behind it.
            guard.check_all(list(stamps))
            _check_older_locks(executor, stamps)
            return self._taking.take(executor, table, head, writes)

        def source(_: object = None) -> HostedSource:
            return HostedSource(self._host, hosted)

        members, region_logs = self._members, self._cluster.region_logs
        executor.strong_items = StrongItems(
            executor, source, region_logs, members.tasks, self._host.clock
        )
        return {
            OperationCode.REPLICATE: replicate,
            OperationCode.JOURNAL: lambda body: members.tasks.start(members.answer(source(), body)),
        }

    def _wake(self, others: Callable[[HostedReplica], None], hosted: HostedReplica) -> None:
        others(hosted)
        if hosted.state is not None and hosted.state.table.replication is not None:
            source = HostedSource(self._host, hosted)
            if source.is_led():
                self._senders.wake(source)
                self._members.wake(source)

    def _led(self) -> Iterator[HostedSource]:
        sources = (HostedSource(self._host, each) for each in self._host.partitions.values())
        return filter(HostedSource.is_led, sources)

    def _progress(self, request: Request) -> None:
        request.answer(Status.RESULT, orjson.dumps(self._senders.progress(), default=list))

    def _conflicts(self, request: Request) -> None:
        found = self._taking.conflicts(int(request.body))
        request.answer(Status.RESULT, orjson.dumps(found, default=list))


def _check_older_locks(executor: ItemExecutor, stamps: dict[bytes, int]) -> None:
    """Raises ItemsLocked where a transaction would end on top of a write that came after it."""
    locks = filter(None, map(executor.write_view().lock, stamps))
    if older := [each for each in locks if each.prepared_at <= stamps[each.item_key]]:
        raise ItemsLocked(older)
