"""The SDK's real exporters, with a collector that takes, refuses, is away or hangs."""

from __future__ import annotations

import asyncio
import logging
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2, trace_service_pb2_grpc
from opentelemetry.sdk.resources import Resource

from stator_node.telemetry.settings import Collector
from stator_node.telemetry.span_export import SpanExport
from support.blackbox import free_port, wait_for
from support.traces import SpanCollector, seen_in

QUEUE = 16


@pytest.fixture
def export_to(monkeypatch, caplog):
    caplog.set_level(logging.INFO)
    monkeypatch.setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
    monkeypatch.setenv("OTEL_BSP_MAX_QUEUE_SIZE", str(QUEUE))
    monkeypatch.setenv("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "4")
    return lambda *named: SpanExport(Collector(*named), Resource({"service.name": "test"}))


def end_span(export, name="span"):
    export.tracer.start_span(name).end()


def said(caplog):
    """pytest listens to the exporters' own logger too, which the product's log does not."""
    return [each.getMessage() for each in caplog.records if ".exporter." not in each.name]


def test_what_is_left_at_the_end_is_pushed_also_by_grpc(export_to, monkeypatch):
    class Service(trace_service_pb2_grpc.TraceServiceServicer):
        def Export(self, request, context):
            taken.extend(seen_in(request))
            return trace_service_pb2.ExportTraceServiceResponse()

    monkeypatch.setenv("OTEL_BSP_SCHEDULE_DELAY", "600000")
    taken, server = [], grpc.server(ThreadPoolExecutor(1))
    trace_service_pb2_grpc.add_TraceServiceServicer_to_server(Service(), server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        export = export_to(f"http://127.0.0.1:{port}", True)
        end_span(export, "last")
        asyncio.run(export.close())
        (span,) = wait_for(lambda: taken or None, "the span")
    finally:
        server.stop(0).wait()
    assert (span.name, span.attributes["service.name"]) == ("last", "test")


def test_a_collector_that_refuses_is_said_once_and_so_is_its_return(export_to, caplog):
    with SpanCollector() as collector:
        collector.status = 404
        export = export_to(collector.url.replace("//", "//me:secret@") + "/v1/traces")
        for pushes in range(3):
            end_span(export, "lost")
            wait_for(lambda before=pushes: collector.pushes > before or None, "a push")
        collector.status = 200
        end_span(export, "taken")
        wait_for(lambda: len(said(caplog)) > 1 or None, "two lines")
        asyncio.run(export.close())
    away, back = said(caplog)
    where = f"the collector at 127.0.0.1:{collector.server_port}"
    assert away.startswith(f"{where} takes no traces") and "404" in away and "secret" not in away
    assert back == f"{where} takes traces again"
    assert [each.name for each in collector.spans] == ["taken"]


def test_a_collector_that_is_away_is_said_once(export_to, caplog, monkeypatch):
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "0.2")
    export = export_to(f"http://127.0.0.1:{free_port()}/v1/traces")
    for _ in range(QUEUE):
        end_span(export)
    wait_for(lambda: said(caplog) or None, "a line")
    asyncio.run(export.close())
    (line,) = said(caplog)
    assert "takes no traces" in line


def test_while_a_collector_hangs_the_newest_spans_are_kept_and_no_more(export_to, caplog):
    with SpanCollector() as collector:
        collector.answers.clear()
        export = export_to(f"{collector.url}/v1/traces")
        end_span(export, "first")
        wait_for(lambda: collector.pushes or None, "a push")
        for number in range(200):
            end_span(export, str(number))
        collector.answers.set()
        wait_for(lambda: len(collector.spans) > QUEUE or None, "the queue")
        asyncio.run(export.close())
    assert [each.name for each in collector.spans] == ["first", *map(str, range(200 - QUEUE, 200))]
    assert said(caplog) == ["Queue full, dropping Span."]
