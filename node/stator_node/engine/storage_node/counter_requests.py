"""Keeps the counters of the supervisor's record on this node (`cluster/counters.py`).

In: the supervisor's requests. Out: a member of every report. Invariant: they never go back, and
only what is durable is reported.
"""

from __future__ import annotations

import orjson

from stator_node.engine.cluster import counters
from stator_node.engine.cluster.operation_codes import OperationCode
from stator_node.engine.replicas.host import PartitionHost
from stator_node.engine.storage_node.control_requests import OK
from stator_node.engine.storage_node.node_requests import NodeRequests
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request


class CounterRequests:
    def __init__(self, host: PartitionHost) -> None:
        """Raises log_format.LogDamaged."""
        self._host = host
        self._newest = self._durable = counters.read(host.store)

    def register(self, requests: NodeRequests) -> None:
        requests.register({OperationCode.STORE_COUNTERS: self._store})
        requests.reported[counters.COUNTERS] = lambda: self._durable.to_json()

    def _store(self, request: Request) -> None:
        newest = self._newest = self._newest.merged(counters.from_json(orjson.loads(request.body)))

        def durable() -> None:
            self._durable = newest
            request.answer(Status.RESULT, OK)

        self._host.sync.append([newest.operation()], durable)
