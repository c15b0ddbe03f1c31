"""Three zones on one machine: one page has every process' metrics, and every process pushes."""

from __future__ import annotations

from cluster.zones import TABLE, ZONES, Zones
from support.blackbox import Connection, free_port, wait_for
from support.monitoring.metrics_page import pushed, scraped
from support.traces import SpanCollector


def test_one_page_has_the_metrics_of_all_and_each_pushes_its_own(tmp_path):
    port = free_port()
    with SpanCollector() as collector:
        zones = Zones(tmp_path, f"--metrics-port={port}", f"--otlp-endpoint={collector.url}")
        try:
            zones.start()
            zones.create_table()
            connection = Connection(zones.url)
            connection.surely("PutItem", {"TableName": TABLE, "Item": {"pk": {"S": "a"}}})
            connection.close()

            latency = "aws_dynamodb_successful_request_latency_count"
            wait_for(lambda: scraped(port).of(latency, table_name=TABLE), "CloudWatch's names")
            shown = scraped(port)
            assert shown.values_of("zone", "stator_storage_partitions") == set(ZONES)
            for name in ("stator_loop_lag_seconds", "stator_background_seconds_total"):
                assert shown.values_of("zone", name) >= set(ZONES)
            assert shown.of("stator_table_requests_total", table=TABLE, error="") == 1
            assert zones.stop() == 0
        finally:
            zones.end()

    last = {who.get("cloud.availability_zone"): told for who, told in pushed(collector.metrics)}
    assert set(last) == {None, *ZONES}
    assert all("stator_storage_partitions" in last[zone] for zone in ZONES)
    assert "stator_storage_partitions" not in last[None]
    assert "aws_dynamodb_successful_request_latency" in last[None]
