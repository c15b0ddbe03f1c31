"""Answers BULK_PUT at the leader of a partition, which minds range and locks as for a client."""

from __future__ import annotations

from stator_core.engine.full_disk import check_disk_space
from stator_core.engine.partitions.state import place_key
from stator_core.features.backups.bulk_put import writes
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.item_executor import ItemExecutor
from stator_node.engine.operations.items import Answer
from stator_node.engine.operations.key_guard import KeyGuard
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage_node.node import Node
from stator_node.engine.storage_node.requests.item_requests import served_table
from stator_node.engine.storage_node.requests.partition_requests import OfBytes, RequestKinds
from stator_node.features.backups.jobs.item_sinks import BULK_PUTS, NAMES_ALL_RECORDS, put_in_use


def register(node: Node) -> None:
    def of(hosted: HostedReplica, executor: ItemExecutor, guard: KeyGuard) -> dict[int, OfBytes]:
        def put(body: bytes) -> Answer:
            check_disk_space(node.room_bytes())
            table = served_table(hosted)()
            request = writes.decode(table, body)
            assert hosted.state is not None
            start = hosted.state.descriptor.range.start
            if (disk := executor.disk_reads).is_checking:
                disk.need(writes.reads_of(table, request, place_key(table.identifier, start)))
            guard.check_all([each.key for each in request.puts])
            return put_in_use(executor, table, request, start)

        return {OperationCode.BULK_PUT: put}

    codes = (OperationCode.BULK_PUT,)
    node.items.register(RequestKinds(of, writes=codes, in_steps=codes))
    node.requests.reported[BULK_PUTS] = lambda: 1
    node.requests.reported[NAMES_ALL_RECORDS] = lambda: 1
