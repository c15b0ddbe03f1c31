"""What the gRPC port serves: unary calls, streams of calls, and gRPC's health and reflection.

`server.py` asks it for the handler of each call, and tells it of a stop. Read next: `calls.py` and
`streams.py`. Invariant: after `drain` load balancers look elsewhere, while calls are answered.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable

import grpc
from grpc_health.v1 import health, health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection, reflection_pb2_grpc

from stator_node.api.admission import Admission
from stator_node.api.grpc import stream_wire
from stator_node.api.grpc.callers import Callers
from stator_node.api.grpc.calls import GrpcCalls
from stator_node.api.grpc.contract import SERVICE
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.api.grpc.stream import Gateway
from stator_node.api.grpc.streams import CallStreams
from stator_node.api.trace_context import Sample
from stator_node.interfaces import Clock, Executor, RefusalCallback, ignore_refusal

SERVICE_NAMES = SERVICE.full_name, stream_wire.SERVICE_NAME
TOO_MANY_WATCHERS = "Too many calls of health and reflection are open: close some, or use Check"


class _StandardServices:
    """gRPC's health and reflection. Their generated code takes this for a server."""

    def __init__(self, servicer: health.aio.HealthServicer, watchers_max: int) -> None:
        self._watchers_max = watchers_max
        self._watchers: set[asyncio.Task[object]] = set()  # calls that stay open
        self._handlers: list[grpc.GenericRpcHandler] = []
        health_pb2_grpc.add_HealthServicer_to_server(servicer, self)
        names = *SERVICE_NAMES, health.SERVICE_NAME, reflection.SERVICE_NAME
        reflecting = reflection.aio.ReflectionServicer(names)
        reflection_pb2_grpc.add_ServerReflectionServicer_to_server(reflecting, self)

    def add_generic_rpc_handlers(self, handlers: Iterable[grpc.GenericRpcHandler]) -> None:
        self._handlers += handlers

    def add_registered_method_handlers(self, *_: object) -> None:
        """Do nothing, because these are the same handlers again."""

    def handler_of(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler | None:
        """gRPC asks this in the task of the call."""
        handler = next(filter(None, (each.service(details) for each in self._handlers)), None)
        if handler is None or not handler.response_streaming:
            return handler
        if len(self._watchers) >= self._watchers_max:
            return grpc.stream_stream_rpc_method_handler(_refuse_watcher)
        task = asyncio.current_task()
        assert task is not None
        self._watchers.add(task)
        task.add_done_callback(self._watchers.discard)
        return handler


async def _refuse_watcher(_: object, context: grpc.aio.ServicerContext) -> None:
    await context.abort(grpc.StatusCode.RESOURCE_EXHAUSTED, TOO_MANY_WATCHERS)


class GrpcServices:
    """The services of one server."""

    def __init__(
        self,
        executor: Executor,
        callers: Callers,
        clock: Clock,
        *,
        limits: GrpcLimits | None = None,
        deduplicate_retries: bool = False,
        sample: Sample | None = None,
        turned_away: RefusalCallback = ignore_refusal,
        admission: Admission | None = None,
    ) -> None:
        limits, admission = limits or GrpcLimits(), admission or Admission()
        self.calls = GrpcCalls(
            executor,
            callers,
            limits=limits,
            deduplicate_retries=deduplicate_retries,
            sample=sample,
            turned_away=turned_away,
            admission=admission,
        )
        gateway = Gateway(executor, admission, clock, limits, sample, turned_away)
        self.streams = CallStreams(gateway, callers)
        self._health = health.aio.HealthServicer()
        self._standard = _StandardServices(self._health, limits.watchers_max)
        self._handlers = {**self.calls.handlers, stream_wire.METHOD: self.streams.handler}

    async def announce(self) -> None:
        """Have health checks answered with SERVING. Nothing that it awaits has to wait."""
        for name in SERVICE_NAMES:
            await self._health.set(name, health_pb2.HealthCheckResponse.SERVING)

    async def drain(self) -> None:
        """Tell load balancers to look elsewhere. Requests that still arrive are answered."""
        await self._health.enter_graceful_shutdown()

    def stop(self) -> None:
        """Take no further call or stream, and ask the clients of the open streams to end them."""
        self.calls.is_stopping = True
        self.streams.stop()

    def handler_of(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler | None:
        """Return the handler of a call, or None if there is no such method."""
        return self._handlers.get(details.method) or self._standard.handler_of(details)
