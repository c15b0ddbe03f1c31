"""Both servers, with tracing on: what they take for a parent, and the log line of a 500."""

from __future__ import annotations

import asyncio
import contextlib
import logging

import grpc
import pytest

from stator_node.api.access_keys import AccessKeys
from stator_node.api.grpc.contract import OPERATIONS
from stator_node.cli import commands
from stator_node.clock import SystemClock
from stator_node.pending import Pending
from stator_node.processes.client_servers import ClientServers
from support import blackbox
from support.api.small_table import SmallTable
from support.traces import CLIENT_SPAN, SpanCollector, traceparent


def with_endpoints(table, ask, *flags):
    """`ask` gets a function for each server that takes headers."""

    def connect(endpoints):
        with (
            contextlib.closing(
                blackbox.Connection(f"http://127.0.0.1:{endpoints.http.port}")
            ) as http,
            grpc.insecure_channel(f"127.0.0.1:{endpoints.grpc_port}") as channel,
        ):
            update = channel.unary_unary(OPERATIONS["UpdateItem"].method)
            by_http = lambda **headers: http.call("UpdateItem", {}, **headers)
            ask(by_http, lambda **headers: update(b"", metadata=tuple(headers.items())))

    async def run():
        settings = commands.parse(["local", "--port=0", "--grpc-port=0", *flags])
        endpoints = await ClientServers.open(settings, table, AccessKeys.any_key(), SystemClock())
        try:
            await asyncio.to_thread(connect, endpoints)
        finally:
            await endpoints.close()

    formatters = {each: each.formatter for each in logging.getLogger().handlers}
    asyncio.run(run())
    for handler, formatter in formatters.items():
        handler.setFormatter(formatter)


@pytest.fixture
def endpoint():
    with SpanCollector() as collector:
        yield f"--otlp-endpoint={collector.url}"


@pytest.mark.parametrize("is_on", [False, True])
def test_both_servers_take_a_traceparent_where_there_is_a_collector(is_on, endpoint):
    def ask(*endpoints):
        for endpoint in endpoints:
            for sent in (traceparent(9), traceparent(9, "00"), "nonsense"):
                endpoint(traceparent=sent)
            endpoint()

    table = SmallTable()
    with_endpoints(table, ask, "--trace-sample-ratio=1", *[endpoint] * is_on)
    passed = [(9, CLIENT_SPAN), None, (0, 0), (0, 0)] if is_on else [None] * 4
    assert [caller.trace for _, _, caller in table.asked] == passed * 2


def test_the_line_of_a_500_has_the_request_id_and_the_trace_id(endpoint, caplog):
    def ask(by_http, by_grpc):
        table.errors += [KeyError("a bug") for _ in range(3)]
        table.later.append(Pending())
        table.later[0].fail(KeyError("a later bug"))
        with pytest.raises(grpc.RpcError):
            by_grpc(traceparent=traceparent(1))
        sent = traceparent(2), traceparent(3, "00"), traceparent(4)
        request_ids.extend(by_http(traceparent=each).headers["x-amzn-requestid"] for each in sent)

    table, request_ids = SmallTable(), []
    with_endpoints(table, ask, endpoint)
    lines = [line.partition(" span_id=")[0] for line in caplog.text.splitlines() if "ERROR" in line]
    assert [line.partition(": ")[2] for line in lines] == [
        f"UpdateItem failed trace_id={1:032x}",
        f"request {request_ids[0]}, UpdateItem, failed trace_id={2:032x}",
        f"request {request_ids[1]}, UpdateItem, failed",
        f"request {request_ids[2]}, UpdateItem, failed trace_id={4:032x}",
    ]
