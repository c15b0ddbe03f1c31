"""The cluster of `two_tables.py`, whose gateway and pods trace into one tracer in memory."""

from __future__ import annotations

import asyncio

from stator_node.engine.cluster_client.traced_call import call_of
from stator_node.engine.storage_node.requests.traced_requests import put_before
from support.traces import MemoryTracer

SYNC_SECONDS = 0.01  # A leader's own sync may end after the answer.


class Traced(MemoryTracer):
    """`pods` are those that trace; by default all."""

    def __init__(self, cluster, pods=None):
        super().__init__()
        self._cluster = cluster
        cluster.partition_calls.make = call_of
        for pod in cluster.pods if pods is None else pods:
            put_before(pod.node, self)

    async def call(self, operation, trace_id=1, **body):
        try:
            return await self.ask(self._cluster.router, operation, body, trace_id)
        finally:
            await asyncio.sleep(SYNC_SECONDS)


def written(request, operation):
    """The path of a write, down to the disk."""
    return f"{request} > try {operation} > leader {operation} > quorum > disk sync"
