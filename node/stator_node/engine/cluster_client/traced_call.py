"""Traces partition calls: a span for each try, and an announcement to the node that is called.

The announcement is a request of its own, TRACE, sent just before the try on the same connection.
A node that does not trace answers UNAVAILABLE and does nothing.
Invariant: the try itself has the same bytes as an untraced one.
"""

from __future__ import annotations

from struct import Struct
from typing import Any, Final

from opentelemetry.trace import SpanKind

from stator_node.engine.cluster_client.operation_codes import OperationCode, name_of
from stator_node.engine.cluster_client.partition_call import PartitionCall, refused_error
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answered
from stator_node.telemetry import spans
from stator_node.telemetry.spans import Step

# The body of TRACE: trace id, span id, and the partition and operation of the request to come.
# A later release may append to it.
ANNOUNCEMENT: Final = Struct(">16sQQB")


def call_of(*arguments: Any) -> PartitionCall:
    """Make a traced call if the request is being traced. Used as `PartitionCalls.make`."""
    step = spans.current()
    return PartitionCall(*arguments) if step is None else TracedCall(step, *arguments)


class TracedCall(PartitionCall):
    """A call that remembers its request's step, because timers begin its retries and hedges."""

    __slots__ = ("_step",)

    def __init__(self, step: Step, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._step = step

    def _ask(self, node_id: str, now: float, answered: Answered) -> None:
        step = self._step
        attempt = self._announce(node_id) if step.tracer.sampler.may_follow() else None

        def ended(status: Status, body: bytes) -> None:
            if attempt is not None:
                end_by(attempt, status, body)
            step.run(answered, status, body)

        super()._ask(node_id, now, ended)

    def _announce(self, node_id: str) -> Step:
        """Begin the span of a try, and notify the node of it."""
        view, partition_id = self._calls.view, self._partition.partition_id
        name = name_of(self._operation)
        attributes = spans.of_database(name)
        attributes |= {"stator.partition.id": partition_id, "stator.node.id": node_id}
        attributes["stator.try"] = self._tries
        if (node := view.nodes.get(node_id)) is not None:
            attributes |= {"server.address": node.address.host, "server.port": node.address.port}
        attempt = self._step.begin(f"try {name}", attributes, SpanKind.CLIENT)
        trace_id, span_id = attempt.as_parent
        body = ANNOUNCEMENT.pack(trace_id.to_bytes(16), span_id, partition_id, self._operation)
        view.links.ask(node_id, 0, OperationCode.TRACE, 0, body, 0.0, lambda _status, _body: None)
        return attempt


def end_by(step: Step, status: Status, body: bytes) -> None:
    """End the span of a try with its answer, on either side of the link."""
    if not step.is_open:
        return
    step.span.set_attribute("stator.answer", status.name.lower())
    if status in (Status.UNAVAILABLE, Status.UNKNOWN):
        step.failed(status.name.title())
    step.end(refused_error(body) if status is Status.REFUSED else None)
