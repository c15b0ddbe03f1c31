"""The span of a traced request on a storage pod, from its frame to its answer.

This wraps the pod's `Inbound` where tracing is on. Pods sample nothing themselves: a request is
traced if its sender sent a TRACE just before it (`cluster_client/traced_call.py`). Invariant: a
TRACE counts for that sender's next request or for none.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from stator_node.engine.cluster_client.operation_codes import OperationCode, name_of
from stator_node.engine.cluster_client.traced_call import ANNOUNCEMENT, call_of, end_by
from stator_node.engine.commit.traced_waits import TracedWaits
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.storage_node.node import Node
from stator_node.engine.transport.frame_format import RESULT, Hello, Status
from stator_node.engine.transport.server import Inbound, OwnRequest, Request
from stator_node.interfaces import TraceParent
from stator_node.telemetry.spans import Step, Tracer, of_database

# Bounds the announcements left by senders that went away between the two frames.
ANNOUNCED_MAX: Final = 256
_TRACE: Final = int(OperationCode.TRACE)


def put_before(node: Node, tracer: Tracer) -> None:
    """Have the pod trace what it does for traced requests, and what it asks of others for them."""
    node.server.inbound = TracedRequests(node.server.inbound, node.host, tracer)
    node.calls_to_primaries.make = call_of


class TracedRequests:
    """A `transport.server.Inbound`."""

    def __init__(self, inbound: Inbound, host: ReplicaHost, tracer: Tracer) -> None:
        self.raft_received = inbound.raft_received
        self._received = inbound.request_received
        self._host = host
        self._tracer = tracer
        self._announced: dict[str, bytes] = {}  # by the sender's process

    def request_received(self, sender: Hello, request: Request) -> None:
        if request.operation == _TRACE:
            self._note(sender, request)
        elif self._announced and (parent := self._parent_of(sender, request)) is not None:
            self._trace(parent, sender, request)
        else:
            self._received(sender, request)

    def _note(self, sender: Hello, request: Request) -> None:
        if len(self._announced) >= ANNOUNCED_MAX:
            self._announced.clear()
        self._announced[sender.instance] = request.body
        request.answer(RESULT, b"")

    def _parent_of(self, sender: Hello, request: Request) -> TraceParent | None:
        body = self._announced.pop(sender.instance, b"")
        if len(body) < ANNOUNCEMENT.size:
            return None
        trace_id, span_id, *meant = ANNOUNCEMENT.unpack_from(body)
        if meant != [request.partition_id, request.operation]:
            return None  # The announced request was dropped by a full link.
        return TraceParent(int.from_bytes(trace_id), span_id)

    def _trace(self, parent: TraceParent, sender: Hello, request: Request) -> None:
        step = self._begin(parent, request)

        def settle(status: Status, body: bytes) -> None:
            request.answer(status, body)
            end_by(step, status, body)

        parts = request.partition_id, request.operation, request.flags, request.body
        try:
            step.run(self._received, sender, OwnRequest(*parts, settle))
        except Exception as error:
            step.end(error)
            raise

    def _begin(self, parent: TraceParent, request: Request) -> Step:
        """Begin the request's span. A replica's commit is watched from its first traced request."""
        hosted, name = self._host.partitions.get(request.partition_id), name_of(request.operation)
        table = hosted.state.table.name if hosted and hosted.state else None
        attributes = of_database(name, table)
        attributes["stator.partition.id"] = request.partition_id
        if hosted is not None and hosted.commit.watch is None:
            hosted.commit.watch = TracedWaits(partial(self._host.sync.append, ()))
        role = "leader" if hosted and hosted.raft.leads else "follower"
        return self._tracer.begin(parent, f"{role} {name}", attributes)
