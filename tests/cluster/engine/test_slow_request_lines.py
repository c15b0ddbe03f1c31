"""On three zones, a slow request's line leads to its storage node, which has a line of its own."""

import contextlib

from cluster.zones import TABLE, Zones
from support.blackbox import boto3_client, surely, wait_for
from support.monitoring.slow_lines import slow_lines


def test_the_lines_show_replication_and_the_retries_after_a_lost_leader(tmp_path):
    def line_of(method, **members):
        def look():  # Lines are limited in rate.
            own = surely(method, TableName=TABLE, **members)["ResponseMetadata"]["RequestId"]
            return next((it for it in slow_lines(zones.written) if it["request_id"] == own), None)

        return wait_for(look, "the request's line")

    zones, key = Zones(tmp_path, "--slow-request-seconds=1e-6"), {"pk": {"S": "secret"}}
    try:
        zones.start()
        zones.create_table()
        with contextlib.closing(boto3_client(zones.url)) as client:
            write = line_of(client.put_item, Item=key)
            leader = zones.node_id(zone := zones.leader_zone())
            with zones.held_down(zone):
                read = line_of(client.get_item, Key=key, ConsistentRead=True)
    finally:
        zones.end()

    stored = slow_lines(zones.written, "slow storage request")
    put = next(it for it in stored if (it["operation"], it["outcome"]) == ("PutItem", "result"))
    assert all(write[name] == put[name] for name in ("table", "partition", "node"))
    assert {"replication_ms", "loop_cpu_ms"} <= put.keys()
    assert read["node"] != leader
    assert int(read["retries_ms"]) <= int(read["storage_ms"]) <= int(read["total_ms"]) + 1
    assert "secret" not in zones.written
