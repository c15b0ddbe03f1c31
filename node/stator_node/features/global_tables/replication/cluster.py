"""Reaches the replication of a cluster's partitions from its gateways and its supervisor.

`global_tables/node_requests.py` answers, and has the bodies.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

import orjson

from stator_core.errors import DynamoDBError, ServiceUnavailable
from stator_core.features.global_tables import batches
from stator_core.features.global_tables.batches import Head, Write
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls
from stator_node.engine.ingestion.file_sinks import ClusterFileSink
from stator_node.engine.transactions.fan_out import send_parts
from stator_node.features.global_tables.replication.applying import CONFLICTS_MAX
from stator_node.features.global_tables.replication.copy_receiving import RunReceiver
from stator_node.features.global_tables.replication.progress import Conflict, Progress
from stator_node.features.global_tables.replication.receiver import BatchReceiver
from stator_node.features.global_tables.replication.region_log_client import RegionLogClient

REPLICATION = "replication"  # in the report of every node that can reach other Regions
ANSWER_SECONDS = 1.0
BATCH_SECONDS = 4.0
NOT_ALL_ABLE = "Some storage nodes have no Region yet: try again once all have --own-region."


class ClusterReplication:
    """The `progress.ReplicationInterface` of a cluster."""

    def __init__(
        self, partition_calls: PartitionCalls, served: Callable[[], float] = float
    ) -> None:
        """`served` counts the requests of a gateway's clients. Copies arrive only at gateways."""
        self.region_logs = RegionLogClient(self._send)
        runs = RunReceiver(ClusterFileSink(partition_calls), served)
        self.arrivals = BatchReceiver(
            lambda: partition_calls.view.tables, self._deliver, self.region_logs.receive, runs
        )
        self._partition_calls = partition_calls
        self._view = partition_calls.view

    def check_able(self) -> None:
        nodes = self._view.fresh()
        if not nodes or not all(node.report.replication for node in nodes):
            raise ServiceUnavailable(NOT_ALL_ABLE)

    def node_count(self) -> int:
        return max(1, len(self._view.nodes))

    async def is_empty(self, table: Table) -> bool:
        return await self.region_logs.is_empty(table)

    async def progress(self) -> list[Progress]:
        return [Progress(*each) for each in await self._of_all(OperationCode.REPLICATION_PROGRESS)]

    async def conflicts(self, table: Table) -> list[Conflict]:
        replies = await self._of_all(OperationCode.REPLICATION_CONFLICTS, b"%d" % table.identifier)
        return sorted(map(Conflict._make, replies), key=lambda each: -each.time)[:CONFLICTS_MAX]

    async def _send(self, table: Table, place: int, body: bytes, once: bool) -> bytes:
        code = OperationCode.JOURNAL
        return await self._partition_calls.send(
            table.identifier, (place,), code, body, is_write=once
        )

    async def _deliver(self, table: Table, head: Head, writes: list[Write]) -> list[int]:
        winners: list[int] = []
        for part, answer in await send_parts(
            self._partition_calls,
            OperationCode.REPLICATE,
            range(len(writes)),
            lambda number: batches.stored_key(table, writes[number]),
            lambda part: batches.encode(head, (writes[number] for number in part)),
            BATCH_SECONDS,
        ):
            if isinstance(answer, DynamoDBError):
                raise answer
            winners += (part[number] for number in orjson.loads(answer))
        return winners

    async def _of_all(self, code: OperationCode, body: bytes = b"") -> list[Any]:
        asked = [
            self._view.ask(node.node_id, code, body, ANSWER_SECONDS)
            for node in self._view.fresh()
            if node.report.replication
        ]
        return [each for answer in await asyncio.gather(*asked) for each in answer or ()]
