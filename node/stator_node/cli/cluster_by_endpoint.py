"""Answers the reading actions of `stator cluster` through an endpoint, in the supervisor's form.

Policies judge these requests as any others. StatorDescribePool has no addresses, and nothing on
indexes, streams, checks and recoveries, so the status lacks those.
"""

from __future__ import annotations

from collections.abc import Iterator

from stator_core.json_types import Json
from stator_core.problems import PartProblem
from stator_node.cli.endpoint import Call, Refused
from stator_node.cli.settings import ClusterSettings


def ask(call: Call, settings: ClusterSettings) -> Json:
    """Raises Refused."""
    if settings.action == "status":
        return _status(call)
    given = {"TableName": settings.subject, "Minutes": settings.minutes, "Limit": settings.top}
    operation = {
        "backups": "StatorListArchive",
        "callers": "StatorListCallers",
        "hot": "StatorListHotKeys",
    }[settings.action]
    return call(operation, {name: value for name, value in given.items() if value is not None})


def problem_of(told: Json) -> PartProblem:
    """Read one of the `Problems` of StatorDescribePool."""
    names = "Part", "Pod", "Zone", "NodeId", "Cause", "Detail"
    return PartProblem(*(told[name] for name in names))


def _status(call: Call) -> Json:
    pool = call("StatorDescribePool", {})
    if not pool["Replicated"]:
        raise Refused("this is one process, which has no nodes or partitions: see `stator status`")
    tables = [each["TableName"] for each in _listed(call, "Tables", {})]
    partitions = (it for name in tables for it in _listed(call, "Partitions", {"TableName": name}))
    return {
        "problems": [problem_of(each).to_json() for each in pool["Problems"]],
        "nodes": sorted(map(_node, pool["Nodes"]), key=lambda it: (it["zone"], it["node_id"])),
        "partitions": [_partition(each) for each in partitions],
        "moves": [_move(each) for each in pool["Moves"]],
        "under_replicated_seconds": pool["UnderReplicatedSeconds"],
        "reasons": pool["Reasons"],
    }


def _listed(call: Call, member: str, asked: Json) -> Iterator[Json]:
    offset: int | None = 0
    while offset is not None:
        page = call("StatorDescribePool", asked | {"Offset": offset})
        yield from page[member]
        offset = page.get("NextOffset")


def _node(node: Json) -> Json:
    return {
        "node_id": node["NodeId"],
        "zone": node["Zone"],
        "pod": node.get("Pod", ""),
        "state": node["State"],
        "silent_seconds": node["SilentSeconds"],
        "leads": node["Leads"],
        "replicas": node["Replicas"],
        "rebuilding": node["Rebuilding"],
        "size_bytes": node["SizeBytes"],
        "free_bytes": node["FreeBytes"],
        "operations_per_second": node["OperationsPerSecond"],
    }


def _partition(partition: Json) -> Json:
    replicas = partition["Replicas"]
    return {
        "partition_id": partition["PartitionId"],
        "table": partition["Name"],
        "range": [f"0{partition['FromHash']}", None],
        "leader": next((each["NodeId"] for each in replicas if each["Leads"]), None),
        "items": partition["ItemCount"],
        "size_bytes": partition["SizeBytes"],
        "operations_per_second": partition["OperationsPerSecond"],
        "replicas": [
            {
                "node_id": each["NodeId"],
                "zone": each["Zone"],
                "role": "LEARNER" if each["Learns"] else "VOTER",
                "lag": each["Lag"],
            }
            for each in replicas
        ],
    }


def _move(move: Json) -> Json:
    return {
        "partition_id": move["PartitionId"],
        "table": move["Name"],
        "from_node_id": move["FromNodeId"],
        "to_node_id": move["ToNodeId"],
        "bytes": move["Bytes"],
        "expected_bytes": move["ExpectedBytes"],
        "bytes_per_second": move["BytesPerSecond"],
        "seconds_left": move["SecondsLeft"],
    }
