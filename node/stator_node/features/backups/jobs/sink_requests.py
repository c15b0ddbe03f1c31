"""Answers the requests of `item_sinks.py` at the leader of a partition.

A bulk put respects the partition's range and locks, as a client's write does. Invariant: once a new
table serves clients, a late copy of a batch of its restore or import is refused.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from stator_core.engine.full_disk import check_disk_space
from stator_core.engine.ingestion import item_batches
from stator_core.engine.partitions.state import LOCAL_INDEXES, PartitionState, place_key
from stator_core.errors import ResourceNotFoundException
from stator_core.features.backups.bulk_put import writes as bulk_writes
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.feeds.feed_maintenance import has_delivered
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage_node.node import Node
from stator_node.engine.storage_node.requests.item_requests import served_table
from stator_node.engine.storage_node.requests.partition_requests import OfBytes, RequestKinds
from stator_node.features.backups.jobs.item_sinks import load, put_in_use


def register(node: Node) -> None:
    reads, writes = (OperationCode.IS_INDEXED,), (OperationCode.LOAD,)
    of_new = partial(_of_new_table, node.room_bytes)
    node.items.register(RequestKinds(of_new, reads, writes, in_steps=writes))
    puts = (OperationCode.BULK_PUT,)
    of_served = partial(_of_served_table, node)
    node.items.register(RequestKinds(of_served, writes=puts, in_steps=puts))


def _of_served_table(
    node: Node, hosted: HostedReplica, executor: ItemExecutor, guard: KeyGuard
) -> dict[int, OfBytes]:
    def put(body: bytes) -> Answer:
        check_disk_space(node.room_bytes())
        table = served_table(hosted)()
        request = bulk_writes.decode(table, body)
        assert hosted.state is not None
        start = hosted.state.descriptor.range.start
        if (disk := executor.disk_reads).is_checking:
            disk.need(bulk_writes.reads_of(table, request, place_key(table.identifier, start)))
        guard.check_all([each.key for each in request.puts])
        return put_in_use(executor, table, request, start)

    return {OperationCode.BULK_PUT: put}


def _of_new_table(
    free_bytes: Callable[[], int], hosted: HostedReplica, executor: ItemExecutor, guard: KeyGuard
) -> dict[int, OfBytes]:
    def state() -> PartitionState:
        if hosted.state is None or not hosted.state.table.is_being_filled:
            raise ResourceNotFoundException("The table is not being filled")
        return hosted.state

    def loaded_table() -> Table:
        if state().cursor(LOCAL_INDEXES) is not None:
            raise ResourceNotFoundException("The table has got all its items")
        check_disk_space(free_bytes())
        return state().table

    def load_batch(body: bytes) -> Answer:
        table = loaded_table()
        items = item_batches.decode(table.identifier, body)
        for key, _, _ in (min(items), max(items)):
            guard.check_held(key)
        return load(executor, table, items)

    def is_indexed(body: bytes) -> Answer:
        held = state()
        guard.check_held(place_key(held.table.identifier, int(body, 16)))
        is_filled = all(each.filled is None for each in held.cursors)
        is_so = is_filled and not held.table.defers_indexes and has_delivered(executor.store, held)
        return b"%x" % held.descriptor.range.end if is_so else b""

    return {OperationCode.LOAD: load_batch, OperationCode.IS_INDEXED: is_indexed}
