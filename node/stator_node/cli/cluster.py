"""Runs `stator cluster`: asks the supervisor one question, and prints its answer.

`supervisor_link.py` reaches it by the cluster's directory, and `cluster_by_endpoint.py` through a
gateway. The exit code is 1 if the cluster cannot be reached or refuses; standard error says why.
"""

from __future__ import annotations

import asyncio
import json
import logging
import os
import sys
from collections.abc import Callable
from typing import Any, NamedTuple

import orjson

from stator_core.format_level import summary
from stator_core.problems import PartProblem
from stator_node.cli import cluster_by_endpoint, cluster_init
from stator_node.cli.backups.listing import full_listing
from stator_node.cli.checks.actions import checks_listing
from stator_node.cli.deleted_tables.listing import answer_text
from stator_node.cli.endpoint import OWN_REGION, Endpoint, Refused
from stator_node.cli.log_level.actions import levels_listing
from stator_node.cli.quorum_recovery import dialogue
from stator_node.cli.settings import ClusterSettings, InitSettings
from stator_node.cli.supervisor_link import ANSWER_SECONDS_MAX, NotDone, request
from stator_node.cli.upgrade.actions import finalized
from stator_node.cli.usage.listing import callers_listing, hot_listing
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer
from stator_node.printing import aligned, duration, size
from stator_node.processes.cluster_file import ClusterFileRefused


def run(settings: ClusterSettings | InitSettings) -> int:
    """Ask, print, and say how it went by the exit code."""
    if isinstance(settings, InitSettings):
        return cluster_init.run(settings)
    logging.disable(logging.ERROR)  # What a link says of its trying is not for this person.
    try:
        answer = ask(settings)
    except (ClusterFileRefused, NotDone, Refused) as error:
        print(f"stator: {error}", file=sys.stderr)
        return 1
    if settings.output == "json":
        print(json.dumps(answer, indent=2))
    else:
        print(ACTIONS[settings.action].tell(settings, answer), end="")
    return 0


def ask(settings: ClusterSettings) -> Any:
    """The supervisor's answer. Raises NotDone, ClusterFileRefused, or an endpoint's Refused."""
    if settings.endpoint_url is not None:
        environment = {**OWN_REGION, **os.environ}
        endpoint = Endpoint(settings.endpoint_url, environment, seconds=ANSWER_SECONDS_MAX)
        return cluster_by_endpoint.ask(endpoint.call, settings)
    return asyncio.run(_ask(settings))


async def _ask(settings: ClusterSettings) -> Any:
    members = {
        "node": settings.node,
        "subject": settings.subject,
        "at": settings.at,
        "cancel": settings.cancel,
        "status": settings.status,
        "minutes": settings.minutes,
        "top": settings.top,
        "level": settings.level,
        "audit": settings.audit,
        "user": settings.user,
        "table_id": settings.table_id,
        "new_name": settings.new_name,
    }
    return _result(await request(settings.folder, ACTIONS[settings.action].code, members))


def _result(answer: Answer) -> Any:
    """What the supervisor said. Raises NotDone."""
    if answer.status is Status.RESULT:
        return orjson.loads(answer.body)
    if answer.body:
        raise NotDone(str(orjson.loads(answer.body)["reason"]))
    raise NotDone("the supervisor did not answer in time; it may have done it all the same")


# ------------------------------------------------------------------------------------- for people


class Action(NamedTuple):
    """One word behind `stator cluster`: what is asked, and how the answer is told."""

    code: OperationCode
    tell: Callable[[ClusterSettings, Any], str]


def _sentence(text: str) -> Callable[[ClusterSettings, Any], str]:
    """Tells an answer by a text that names its members in braces."""
    return lambda _, answer: text.format_map(answer) + "\n"


def _drained(settings: ClusterSettings, answer: Any) -> str:
    if settings.cancel:
        return f"Node {answer['node_id']} stays.\n"
    return f"Node {answer['node_id']} is being drained: see `stator cluster status`.\n"


def _status(settings: ClusterSettings, answer: Any) -> str:
    if settings.endpoint_url is None:
        return status_tables(answer)
    nodes = [{**each, "address": each["pod"]} for each in answer["nodes"]]
    named = {"cluster_id": f"at {settings.endpoint_url}", "nodes": nodes}
    return status_tables(answer | named, place="POD")


ACTIONS = {
    "status": Action(OperationCode.CLUSTER_STATUS, _status),
    "backups": Action(OperationCode.CLUSTER_BACKUPS, lambda _, answer: full_listing(answer)),
    "callers": Action(OperationCode.CLUSTER_CALLERS, lambda _, answer: callers_listing(answer)),
    "hot": Action(OperationCode.CLUSTER_HOT, lambda _, answer: hot_listing(answer)),
    "finalize": Action(OperationCode.CLUSTER_FINALIZE, lambda _, answer: finalized(answer)),
    "log-level": Action(OperationCode.CLUSTER_LOG_LEVEL, lambda _, it: levels_listing(it)),
    "check": Action(OperationCode.CLUSTER_CHECK, lambda _, it: checks_listing(it["Tables"])),
    "undelete": Action(OperationCode.CLUSTER_UNDELETE, lambda _, answer: answer_text(answer)),
    "purge": Action(OperationCode.CLUSTER_PURGE, lambda _, answer: answer_text(answer)),
    "drain": Action(OperationCode.CLUSTER_DRAIN, _drained),
    "remove": Action(
        OperationCode.CLUSTER_REMOVE,
        _sentence(
            "Node {node_id} is given up; {replicas} replicas that it held are rebuilt elsewhere."
        ),
    ),
    "split": Action(
        OperationCode.CLUSTER_SPLIT,
        _sentence(
            "Partition {partition_id} ends at {at} from now on; behind it "
            "begins partition {child_id}."
        ),
    ),
    "merge": Action(
        OperationCode.CLUSTER_MERGE,
        _sentence(
            "Partition {partition_id} has taken over partition "
            "{right_id} and ends at {end} from now on."
        ),
    ),
    "transfer": Action(
        OperationCode.CLUSTER_TRANSFER,
        _sentence("Node {node_id} is to lead partition {partition_id}."),
    ),
}


def status_tables(status: Any, place: str = "ADDRESS") -> str:
    """Nodes, partitions, and why nothing more is done. `place`: what nodes' addresses are."""
    reasons = "".join(f"{reason}\n" for reason in status["reasons"])
    parts = [f"Cluster {status['cluster_id']}\n", _problems(status), _nodes(status, place)]
    parts += [partition_tables(status), _system(status) + _format_level(status)]
    parts += [checks_listing(status.get("checks", []))]
    parts += [_lacking(status) + _lost_quorum(status), _moves(status), reasons]
    parts += map(dialogue.summary, status.get("recoveries", ()))
    return "\n".join(part for part in parts if part)


def _problems(status: Any) -> str:
    """Empty without any."""
    problems = [PartProblem.from_json(each) for each in status["problems"]]
    lines = "".join(f"  {each.headline}: {each.detail}\n" for each in problems)
    return lines and f"NOT HEALTHY\n{lines}"


def _nodes(status: Any, place: str) -> str:
    nodes = [("ZONE", "NODE", "STATE", "LEADS", "REPLICAS", "SIZE", "FREE", place)]
    for node in status["nodes"]:
        replicas = f"{node['replicas']}"
        if node["rebuilding"]:
            replicas += f" (+{node['rebuilding']} being made)"
        state = node["state"]
        if state == "DRAINING" and node.get("holds_control_store"):
            replicas += " (+ the control store)"
        if state in ("SUSPECT", "DEAD") and node["silent_seconds"] is not None:
            state += f" {node['silent_seconds']:.0f} s"
        for each in status["problems"]:
            if each["node_id"] == node["node_id"]:
                state += f", {each['cause']}"
        nodes.append(
            (
                node["zone"],
                node["node_id"],
                state,
                f"{node['leads']}",
                replicas,
                size(node["size_bytes"]),
                size(node["free_bytes"]),
                node["address"],
            )
        )
    return aligned(nodes)


def _system(status: Any) -> str:
    """Where the control store is; empty for a status through an endpoint, which lacks it."""
    if (system := status.get("system")) is None:
        return ""
    zones = {node["node_id"]: node["zone"] for node in status["nodes"]}

    def copies(partition: Any) -> str:
        leader = zones.get(partition["leader"], partition["leader"] or "nobody")
        return f"led by {leader}; replicas (lag): {', '.join(map(_member, partition['replicas']))}"

    tokens = "".join(
        f"Client tokens: partition {partition['partition_id']}, {copies(partition)}\n"
        for partition in status.get("tokens", ())
    )
    return f"Control store: epoch {status['epoch']}, {copies(system)}\n{tokens}"


def _format_level(status: Any) -> str:
    """Empty for a status through an endpoint, which lacks it."""
    if "format_level" not in status:
        return ""
    return summary(status["format_level"], status["newest_format_level"]) + "\n"


def _lacking(status: Any) -> str:
    if (seconds := status.get("under_replicated_seconds")) is None:
        return ""
    return f"Some data has lacked a copy for {duration(seconds)}.\n"


def _lost_quorum(status: Any) -> str:
    partitions = *status["partitions"], *filter(None, [status.get("system")])
    partitions += tuple(status.get("tokens", ()))
    dead = sum(node["state"] == "DEAD" for node in status["nodes"])
    if dead < 2 or all(each["leader"] for each in partitions):
        return ""
    return "If the dead nodes are lost for good, the command `recover` goes on without them.\n"


def _moves(status: Any) -> str:
    """How far each copy is; empty without any."""
    rows = [
        (
            move["table"] or "the control store",
            f"{move['partition_id']}",
            move["from_node_id"] or "-",
            move["to_node_id"],
            *_progress(move),
        )
        for move in status["moves"]
    ]
    headings = ("MOVE OF", "PARTITION", "FROM", "TO", "COPIED", "RATE", "TIME LEFT")
    return aligned([headings, *rows]) if rows else ""


def _progress(move: Any) -> tuple[str, str, str]:
    if move["bytes"] is None:
        return "-", "-", "-"
    left = "-" if move["seconds_left"] is None else duration(move["seconds_left"])
    copied = f"{size(move['bytes'])} of {size(move['expected_bytes'])}"
    return copied, f"{size(move['bytes_per_second'])}/s", left


def partition_tables(status: Any) -> str:
    """Partitions, and how far indexes and streams are."""
    zones = {node["node_id"]: node["zone"] for node in status["nodes"]}
    partitions = [("TABLE", "PARTITION", "FROM HASH", "LEADER", "REPLICAS (LAG)", "ITEMS", "SIZE")]
    partitions.extend(
        (
            partition["table"],
            f"{partition['partition_id']}",
            _start_of(partition),
            zones.get(partition["leader"], partition["leader"] or "none"),
            ", ".join(_member(member) for member in partition["replicas"]),
            f"{partition['items']:,}",
            size(partition["size_bytes"]),
        )
        for partition in status["partitions"]
    )
    parts = [aligned(partitions), _indexes(status["partitions"]), _streams(status["partitions"])]
    return "\n".join(part for part in parts if part)


def _indexes(partitions: Any) -> str:
    """How far each global index is behind each partition of its table; empty without any."""
    rows = [
        (
            f"{partition['table']}/{name}",
            f"{partition['partition_id']}",
            f"{index['lag_seconds']:.1f} s",
            f"{index['lag_records']}",
            f"{index['filled']:.0%}",
        )
        for partition in partitions
        for name, index in partition.get("indexes", {}).items()
    ]
    if not rows:
        return ""
    return aligned([("INDEX", "OF PARTITION", "BEHIND", "CHANGES", "FILLED"), *rows])


def _streams(partitions: Any) -> str:
    """The shards of each partition's stream, and how far its readers are; empty without any."""
    rows = [
        (
            partition["table"],
            f"{partition['partition_id']}",
            f"{stream['shards']} ({stream['open_shards']} open)",
            _seconds(stream["oldest_record_seconds"], "no record"),
            _seconds(None if age is None else age / 1000, "not read"),
        )
        for partition in partitions
        if (stream := partition.get("stream")) and stream["shards"]
        for age in (stream["iterator_age_milliseconds"],)
    ]
    if not rows:
        return ""
    headings = ("STREAM OF", "PARTITION", "SHARDS", "OLDEST RECORD", "ITERATOR AGE")
    return aligned([headings, *rows])


def _seconds(count: float | None, otherwise: str) -> str:
    return otherwise if count is None else f"{count:.1f} s"


def _start_of(partition: dict[str, Any]) -> str:
    """Return its first hash, and the number of the cut if it begins among that hash's keys."""
    cut = partition.get("cuts", (0, 0))[0]
    return f"{partition['range'][0][1:]}{f' part {cut + 1}' if cut else ''}"


def _member(member: Any) -> str:
    lag = "silent" if member["lag"] is None else f"{member['lag']}"
    learning = ", learning" if member["role"] == "LEARNER" else ""
    return f"{member['zone'] or member['node_id']} ({lag}{learning})"
