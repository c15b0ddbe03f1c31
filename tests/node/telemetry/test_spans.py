"""Where a trace begins."""

from __future__ import annotations

from stator_node.interfaces import TraceParent
from stator_node.telemetry.sampling import NEW_TRACE
from support.traces import CLIENT_SPAN, MemoryTracer

PARENT = TraceParent(7, CLIENT_SPAN)


def test_a_new_trace_has_no_parent_even_if_it_begins_within_another():
    tracer = MemoryTracer()
    tracer.begin(PARENT, "outer", {}).run(tracer.begin, NEW_TRACE, "inner", {}).end()
    (inner,) = tracer.seen
    assert inner.parent_id == 0 and inner.trace_id not in (0, PARENT.trace_id)
