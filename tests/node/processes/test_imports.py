"""What `stator local` imports. Imports are nearly all of its start."""

from __future__ import annotations

import re
from contextlib import closing

from support.api.control_plane import table_body
from support.blackbox import Connection, Stator

# Patterns of modules and packages, by what needs them. `stator_` is left out of our own.
NEEDED_BY = {
    "a cluster": [
        r"node\.engine\.(storage_node|supervisor|routing|cluster_client\.view|transport\.server)",
        r"node\.engine\.replicas\.(replica_host|hosted_replica)|core\.raft|core\.engine\.placement",
        r"node\.processes\.(local_zones|storage|supervisor|gateway)",
    ],
    "the operator": [r"node\.features\.operator_api\.(?!feature|owners)\w+|operator|kubernetes"],
    "--access and --audit": [r"yaml|jwt|node\.features\.access\.audit"],
    "encryption": [r"cryptography|node\.features\.encryption\.(store|key_manager)"],
    "the cache's ports": [r"node\.features\.cache\.(node|dax|stage)"],
    "Regions": [r"node\.features\.global_tables\.(membership|replication|strong)"],
    "functions": [r"aiohttp|node\.features\.triggers\.local_functions"],
    "indexes, buckets, queues and topics as targets": [
        r"(node|core)\.features\.triggers\.(targets\.)?(binding|opensearch|search_|s3|queues)\w*",
        r"core\.features\.triggers\.invocation_records",
    ],
    "telemetry": [r"opentelemetry|prometheus_client"],
    "--strict": [r"node\.features\.capacity\.(strict|throttling\.fairness)"],
    "a vector index": [r"numpy|faiss|node\.features\.vectors\.(?!feature)\w+"],
    "the console": [r"jinja2|node\.features\.console"],
    "a migration": [r"boto3|botocore|node\.features\.migration\.(?!settings)\w+"],
    "seeds and imports": [r"node\.item_files|node\.processes\.table_seeds"],
    "backups": [r"sqlite3|node\.features\.backups\.(archive|jobs\.(?!operations)\w+)"],
    "alarms, scaling and cost": [
        r"node\.features\.(monitoring\.cloudwatch|capacity\.(scaling|cost\.costs))"
    ],
    "triggers and DAX's clusters": [r"node\.features\.(triggers|cache)\.(?!feature|flags)\w+"],
    "a statement": [r"core\.requests\.partiql"],
    "a call by gRPC": [r"google\.protobuf|node\.api\.(generated|grpc\.calls)"],
    "an archive in use": [r"obstore|zstandard|node\.features\.backups\.jobs\.(restores|\w+_task)"],
}
NAME, KEY = {"TableName": "Plain"}, {"pk": {"S": "a"}}
TOKEN = {"ClientRequestToken": "stored"}
EVERYDAY = [
    ("CreateTable", table_body(**NAME)),
    ("DescribeTable", NAME),
    ("PutItem", NAME | {"Item": KEY}),
    ("UpdateItem", NAME | {"Key": KEY, "UpdateExpression": "REMOVE x"}),
    ("GetItem", NAME | {"Key": KEY}),
    ("Scan", NAME),
    ("TransactWriteItems", {"TransactItems": [{"Delete": NAME | {"Key": KEY}}]} | TOKEN),
    ("DeleteTable", NAME),
]
RARER = [
    ("DescribeContinuousBackups", NAME),
    ("ExecuteStatement", {"Statement": "SELECT * FROM Plain WHERE pk = 'a'"}),
]


def imported_in(log):
    return set(re.findall(r"^import time: .*\| +([\w.]+)$", log, re.MULTILINE))


def imports_of(folder, requests, *flags):
    """What a server imports at its start, and which of its own modules for the requests."""
    server = Stator(folder, "--no-sync", *flags)
    server.environment = {"PYTHONPROFILEIMPORTTIME": "1"}
    try:
        at_start = imported_in(server.start().written)
        with closing(Connection(server.url)) as connection:
            assert [connection.call(*each).error for each in requests] == [None] * len(requests)
        later = imported_in(server.written) - at_start
    finally:
        server.kill()
    return at_start, {name for name in later if name.startswith("stator_")}


def test_it_imports_nothing_of_what_is_off_and_nothing_more_for_everyday_requests(tmp_path):
    at_start, later = imports_of(tmp_path, EVERYDAY)
    assert "stator_node.processes.local" in at_start
    names = {name.removeprefix("stator_") for name in at_start - {"operator"}}  # Python's own
    needless = {
        name: feature
        for feature, patterns in NEEDED_BY.items()
        for name in names
        if re.match(rf"(?:{'|'.join(patterns)})(?:\.|$)", name)
    }
    assert needless == {}
    assert later == set()

    # What those requests have stored gives the next start no reason to load more.
    again, later = imports_of(tmp_path, [EVERYDAY[0], *RARER])
    assert again <= at_start
    assert "stator_node.features.backups.jobs.service" in later


def test_with_preload_the_rarer_requests_import_nothing_either(tmp_path):
    at_start, later = imports_of(tmp_path, [EVERYDAY[0], *RARER], "--preload")
    assert "stator_node.api.grpc.calls" in at_start and later == set()
