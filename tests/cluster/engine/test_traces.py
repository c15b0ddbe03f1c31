"""`stator local --zones 3`: boto3's request is followed through four processes, to a disk."""

from __future__ import annotations

import contextlib

from cluster.zones import TABLE, Zones
from support.blackbox import boto3_client, surely, wait_for
from support.monitoring.traced_cluster import written
from support.traces import SpanCollector, paths, traceparent


def test_a_write_is_traced_from_the_clients_traceparent_to_the_leaders_disk(tmp_path):
    def send_traceparent(request, **_):
        request.headers["traceparent"] = traceparent(0xA11)

    with SpanCollector() as collector:
        zones = Zones(tmp_path, f"--otlp-endpoint={collector.url}", "--trace-sample-ratio=0")
        zones.environment = {"OTEL_BSP_SCHEDULE_DELAY": "50"}
        try:
            zones.start()
            zones.create_table()
            with contextlib.closing(boto3_client(zones.url)) as client:
                surely(client.put_item, TableName=TABLE, Item={"pk": {"S": "not traced"}})
                client.meta.events.register("before-sign", send_traceparent)
                surely(client.put_item, TableName=TABLE, Item={"pk": {"S": "traced"}})
            whole = written(f"PutItem {TABLE}", "PutItem")
            wait_for(lambda: whole in paths(collector.spans, 0xA11) or None, "the trace")
        finally:
            zones.end()

    assert {each.trace_id for each in collector.spans} == {0xA11}
    services = {each.name: each.attributes["service.name"] for each in collector.spans}
    assert (services["try PutItem"], services["disk sync"]) == ("stator-local", "stator-node")
    assert "Traceback" not in zones.written
