"""The answers of a pool that is well, by part, for the tests beside this file."""

from stator_node.cli.status.findings import PARTS

NODES = [
    {"NodeId": f"n{it}", "Zone": it, "Pod": f"pod-{it}", "State": "ALIVE", "Answers": True}
    | {"SilentSeconds": None, "Replicas": 2}
    for it in "abc"
]
STATES = {"NO_LEADER": 0, "LACKS_COPY": 0, "MOVING": 0}
POOL = {"Replicated": True, "Nodes": NODES, "States": STATES, "Troubled": [], "Problems": []}
REVIEW = {"Lacks": [], "Failures": [], "Incidents": []}
WELL = {
    "storage": POOL | {"Reasons": [], "TableCount": 1, "PartitionCount": 2, "SizeBytes": 2048},
    "archive": {"Configured": True, "Tables": [{"LagSeconds": 4.2}], "FailedBackups": []},
    "regions": {"Region": "eu-west-1", "Tables": []},
    "triggers": {"Triggers": []},
    "checks": {"Tables": []},
    "upgrade": {"FormatLevel": 3, "NewestFormatLevel": 3, "Obstacles": []},
}
BY_OPERATION = {PARTS[name].operation: answer for name, answer in WELL.items()}


def problem(cause: str, pod: str = "pod-a") -> dict[str, str]:
    place = {"Part": "storage", "Pod": pod, "Zone": "a", "NodeId": "na"}
    return place | {"Cause": cause, "Detail": "a sync takes 2 s"}
