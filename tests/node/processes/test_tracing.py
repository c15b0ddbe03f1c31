"""`stator local` as a process: with a collector that hangs, without any, with a wrong setting."""

from __future__ import annotations

import contextlib

import pytest

from stator_node.processes.tracing import Tracing
from stator_node.roles.role import CannotStart
from stator_node.telemetry.settings import Collector, TelemetrySettings
from support.blackbox import Connection, Stator, wait_for
from support.traces import SpanCollector, paths, traceparent

TABLE = {
    "TableName": "Music",
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "BillingMode": "PAY_PER_REQUEST",
}
PUT = {"TableName": "Music", "Item": {"pk": {"S": "a"}}}


@contextlib.contextmanager
def serving(folder, environment, *flags):
    server = Stator(folder, "--table-delay-seconds=0", *flags)
    server.environment = environment
    try:
        with contextlib.closing(Connection(server.start().url)) as connection:
            connection.call("CreateTable", TABLE)
            wait_for(lambda: not connection.call("PutItem", PUT).error or None, "the table")
            yield server, lambda sent: connection.call("PutItem", PUT, traceparent=sent).status
    finally:
        server.kill()


@pytest.mark.long
def test_a_trace_arrives_and_a_collector_that_hangs_holds_up_no_request_and_no_end(tmp_path):
    # A push would wait for an hour, and a test fails long before that.
    environment = {"OTEL_BSP_SCHEDULE_DELAY": "10", "OTEL_EXPORTER_OTLP_TIMEOUT": "3600"}
    with SpanCollector() as collector:
        environment["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = f"{collector.url}/v1/traces"
        with serving(tmp_path, environment, "--trace-sample-ratio=0") as (server, put):
            put(traceparent(1))
            wait_for(lambda: len(collector.spans) == 2 or None, "two spans")
            assert paths(collector.spans, 1) == ["PutItem Music > disk sync"]

            collector.answers.clear()
            pushes = collector.pushes
            put(traceparent(2))
            wait_for(lambda: collector.pushes > pushes or None, "a push")
            assert {put(traceparent(3)) for _ in range(20)} == {200}
            assert server.stop() == 0
    assert "Traceback" not in server.written


@pytest.mark.long
def test_without_a_collector_nothing_of_tracing_is_imported(tmp_path):
    with serving(tmp_path, {"PYTHONPROFILEIMPORTTIME": "1"}) as (server, put):
        assert put(traceparent(1)) == 200
    assert "stator_node.processes.tracing" in server.written
    assert "opentelemetry" not in server.written and ".traced_" not in server.written


def test_a_wrong_variable_of_the_sdk_is_said(monkeypatch):
    monkeypatch.setenv("OTEL_BSP_MAX_QUEUE_SIZE", "-1")
    with pytest.raises(CannotStart, match="max_queue_size must be a positive integer"):
        Tracing(TelemetrySettings(traces=Collector("http://127.0.0.1:1/v1/traces")))
