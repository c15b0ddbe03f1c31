"""Tracing, put in place where a collector takes traces: wiring.

Invariant: without one nothing is wrapped, and neither the SDK nor a module that traces is imported.
A span is current only in its own call and tasks, because requests share callbacks, which would
otherwise mix their traces.

No context goes into log entries, because they are shared and stored. Sampling by outcome would need
all spans.
"""

from __future__ import annotations

import logging
import random
from typing import TYPE_CHECKING

from stator_node.api.trace_context import Sample
from stator_node.clock import SystemClock
from stator_node.interfaces import Executor
from stator_node.roles.role import CannotStart
from stator_node.telemetry.settings import Collector, TelemetrySettings

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.partition_call import PartitionCalls
    from stator_node.engine.commit.group_commit import GroupCommit
    from stator_node.engine.storage_node.node import Node
    from stator_node.telemetry.span_export import SpanExport
    from stator_node.telemetry.spans import Tracer


class Tracing:
    """The tracing of one process. Making it raises CannotStart."""

    def __init__(self, settings: TelemetrySettings) -> None:
        self._export: SpanExport | None = None
        self._tracer: Tracer | None = None
        self.sample: Sample | None = None  # for the servers
        if settings.traces is not None:
            self._begin(settings, settings.traces)

    def _begin(self, settings: TelemetrySettings, collector: Collector) -> None:
        from stator_node.telemetry import log_lines, sampling, span_export, spans

        try:
            self._export = span_export.SpanExport(collector, settings.resource())
        except (ValueError, RuntimeError, OSError) as error:
            raise CannotStart(f"an OTEL_* variable for traces is wrong: {error}") from error
        sampler = sampling.Sampler(
            settings.trace_sample_ratio, SystemClock(), random.Random().random
        )
        self._tracer, self.sample = spans.Tracer(self._export.tracer, sampler), sampler.sample
        for handler in logging.getLogger().handlers:
            handler.setFormatter(log_lines.WithTraceIds())

    def before(self, executor: Executor) -> Executor:
        """Return the executor for the servers: this one, wrapped if tracing is on."""
        if self._tracer is None:
            return executor
        from stator_node.telemetry.traced_executor import TracedExecutor

        return TracedExecutor(executor, self._tracer)

    def serve(self, node: Node) -> None:
        """Trace what a storage pod does for traced requests."""
        if self._tracer is not None:
            from stator_node.engine.storage_node.requests.traced_requests import put_before

            put_before(node, self._tracer)

    async def close(self) -> None:
        if self._export is not None:
            await self._export.close()


def trace_partition_calls(
    settings: TelemetrySettings, partition_calls: PartitionCalls
) -> PartitionCalls:
    """Have their tries traced."""
    if settings.traces is not None:
        from stator_node.engine.cluster_client.traced_call import call_of

        partition_calls.make = call_of
    return partition_calls


def trace_commit(settings: TelemetrySettings, commit: GroupCommit) -> None:
    """Have the waits for its syncs traced."""
    if settings.traces is not None:
        from stator_node.engine.commit.traced_waits import TracedWaits

        commit.watch = TracedWaits()
