"""Judges the answers that the other status commands print. Pure.

The server has decided what is wrong. This module only names it, so it has no thresholds.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Final, NamedTuple

from stator_core.features.monitoring.safeguards import ZONES
from stator_core.features.triggers import progress
from stator_core.format_level import summary
from stator_core.json_types import Json
from stator_node.cli.checks.actions import regions_differ
from stator_node.cli.cluster_by_endpoint import problem_of
from stator_node.cli.global_tables.actions import troubles
from stator_node.cli.status.remedies import finding, lack
from stator_node.cli.status.verdict import Event, Finding, Lack, Verdict
from stator_node.printing import counted, duration, size

FATES: Final = {
    "TableThrottled": "throttled",
    "GatewaysOverloaded": "refused or kept waiting for over a second",
    "TableRequestsFail": "answered with a server error",
}


class Missing(NamedTuple):
    """Why a part has no answer. `name` is that of a finding."""

    name: str
    reason: str


def judge(server: str, answers: Mapping[str, Json | Missing]) -> Verdict:
    """`answers` has an entry for each of `PARTS`."""
    lines: dict[str, str] = {}
    found: list[Finding] = []
    last_hour: tuple[Event, ...] = ()
    lacks: tuple[Lack, ...] = ()
    missing: dict[Missing, list[str]] = {}
    for name, answer in answers.items():
        if isinstance(answer, Missing):
            missing.setdefault(answer, []).append(name)
            continue
        try:
            lines[name], of_part = PARTS[name].line(answer), list(PARTS[name].findings(answer))
            if review := answer.get("Review"):
                last_hour, lacks = _last_hour(review), tuple(map(lack, review["Lacks"]))
        except KeyError, TypeError, ValueError, AttributeError:
            unreadable = Missing("Refused", "the answer does not have the form of Stator's")
            missing.setdefault(unreadable, []).append(name)
        else:
            found += of_part
    found += (finding(why.name, f"{', '.join(of)}: {why.reason}") for why, of in missing.items())
    return replace(Verdict.of(server, lines, found), last_hour=last_hour, lacks=lacks)


def _storage_line(pool: Json) -> str:
    if not pool["Replicated"]:
        return "one process, with one copy of the data"
    nodes = [each for each in pool["Nodes"] if each["State"] != "REMOVED"]
    answering = sum(each["Answers"] for each in nodes)
    tables = counted(pool["TableCount"], "table")
    if deleted := pool.get("DeletedTableCount"):
        tables += f" and {deleted:,} deleted"
    return (
        f"{answering} of {counted(len(nodes), 'node')} up in {counted(len(_zones(pool)), 'zone')}; "
        f"{tables}, {counted(pool['PartitionCount'], 'partition')}, {size(pool['SizeBytes'])}"
    )


def _zones(pool: Json) -> set[str]:
    return {each["Zone"] for each in pool["Nodes"] if each["Answers"]}


def _of_storage(pool: Json) -> Iterator[Finding]:
    for each in map(problem_of, pool["Problems"]):
        place = f"{each.where}: " if pool["Replicated"] else ""
        yield finding(each.cause, place + each.detail)
    for table in pool.get("InaccessibleTables", ()):
        yield finding("KeyAway", f"{table} is inaccessible, because its key is unavailable")
    if pool["Replicated"]:
        yield from _of_nodes(pool)
        yield from _of_partitions(pool)
    if review := pool.get("Review"):
        yield from _of_clients(review["Failures"])
    yield from (finding("SupervisorWaits", each) for each in pool.get("Reasons", ()))


def _of_clients(failures: list[Json]) -> Iterator[Finding]:
    for failure in failures:
        if failure["IsProblem"]:
            count = failure["RecentCount"]
            share = count / (count + failure["RecentlyServed"])
            detail = f"{_failed(failure, count)} in the last two minutes, which is {share:.0%}"
            yield finding(failure["Name"], detail)


def _failed(failure: Json, count: int) -> str:
    fate = FATES.get(failure["Name"], "failed")
    return _at(failure["Where"], f"{counted(count, 'request')} {fate}")


def _at(where: str, text: str) -> str:
    return f"{where}: {text}" if where else text


def _last_hour(review: Json) -> tuple[Event, ...]:
    details = [
        *(
            (row, f"{row['Where']} for {duration(max(1, row['Seconds']))}".lstrip())
            for row in review["Incidents"]
        ),
        *((row, _failed(row, row["Count"])) for row in review["Failures"]),
    ]
    events = (Event(row["Name"], detail, row["SecondsAgo"]) for row, detail in details)
    return tuple(sorted(events, key=lambda event: event.seconds_ago // 60))


def _of_nodes(pool: Json) -> Iterator[Finding]:
    for node in pool["Nodes"]:
        name = f"node {node['NodeId']} in {node['Zone']}"
        if pod := node.get("Pod"):
            name += f" ({pod})"
        if node["State"] == "DRAINING":
            yield finding("NodeDraining", f"{name} holds {counted(node['Replicas'], 'replica')}")
        elif not node["Answers"] and node["State"] != "REMOVED":
            seconds = node["SilentSeconds"]
            since = "" if seconds is None else f", and was last heard {duration(seconds)} ago"
            yield finding("NodeSilent", f"{name} does not answer{since}")


def _of_partitions(pool: Json) -> Iterator[Finding]:
    states = pool["States"]
    if states["NO_LEADER"]:
        yield finding("NoLeader", f"without a leader: {_partitions(pool, 'NO_LEADER')}")
    if states["LACKS_COPY"]:
        lacking = _partitions(pool, "LACKS_COPY")
        yield finding("ReplicasLacking", f"lacking a copy: {lacking}")
    elif not states["NO_LEADER"] and len(_zones(pool)) < ZONES:
        yield finding("ReplicasLacking", f"nodes answer in {len(_zones(pool))} of {ZONES} zones")
    if moves := pool.get("MoveCount") or states["MOVING"]:
        yield finding("ReplicasMoving", f"under way: {counted(moves, 'move')}")


def _partitions(pool: Json, state: str) -> str:
    """Count the partitions in this state, and name the tables of those that the answer lists."""
    listed = (each["Name"] for each in pool["Troubled"] if each["State"] == state)
    names = ", ".join(dict.fromkeys(name or "the control store" for name in listed))
    return counted(pool["States"][state], "partition") + (names and f", of {names}")


def _archive_line(archive: Json) -> str:
    if not archive["Configured"]:
        return "none, so there are no backups"
    line = f"{counted(len(archive['Tables']), 'table')} with point-in-time recovery"
    return line + _behind([each["LagSeconds"] for each in archive["Tables"]])


def _behind(lags: list[float]) -> str:
    return f", at most {duration(max(lags))} behind" if lags else ""


def _of_archive(archive: Json) -> Iterator[Finding]:
    if trouble := archive.get("Trouble"):
        yield finding("ArchiveFails", f"{trouble['Reason']}: {trouble['Message']}")
    for each in archive["FailedBackups"]:
        yield finding("BackupFails", f"{each['BackupArn']}: {each['Message']}")


def _regions_line(answer: Json) -> str:
    if not (tables := answer["Tables"]):
        return "no global table"
    lags = [it["LagSeconds"] for table in tables for it in table["Regions"] if "LagSeconds" in it]
    return counted(len(tables), "global table") + _behind(lags)


def _of_regions(answer: Json) -> Iterator[Finding]:
    return (finding("GlobalTableFails", each) for each in troubles(answer))


def _triggers_line(answer: Json) -> str:
    lags = [each["LagSeconds"] for each in answer["Triggers"]]
    return counted(len(lags), "trigger") + _behind(lags) if lags else "none"


def _of_triggers(answer: Json) -> Iterator[Finding]:
    for each in answer["Triggers"]:
        name = f"{each['UUID']} of {each['TableName']}"
        if (reason := each.get("WaitsFor")) is not None:
            is_failing = "LastFailedAt" in each and each["LastFailedAt"] >= each.get(
                "LastCalledAt", 0
            )
            yield finding("TriggerFails" if is_failing else "TriggerLags", f"{name}: {reason}")
        if count := each["Counts"][progress.DEAD_LETTERS]:
            given_up = f"{name} has given up {counted(count, 'record')} so far"
            yield finding("TriggerHasDeadLetters", given_up)


def _checks_line(answer: Json) -> str:
    if not (tables := answer["Tables"]):
        return "no table has an index"
    checked = sum("LastCheck" in each for each in tables)
    return f"{checked:,} of {counted(len(tables), 'table')} checked so far"


def _of_checks(answer: Json) -> Iterator[Finding]:
    """A check that is overdue or undecided is among the server's problems already."""
    for each in filter(regions_differ, answer["Tables"]):
        yield finding("RegionsDiffer", f"the last check of {each['TableName']} found differences")


def _upgrade_line(answer: Json) -> str:
    return f"format level {answer['FormatLevel']} of {answer['NewestFormatLevel']}"


def _of_upgrade(answer: Json) -> Iterator[Finding]:
    level, newest = answer["FormatLevel"], answer["NewestFormatLevel"]
    if level < newest:
        for each in (summary(level, newest), *answer["Obstacles"]):
            yield finding("UpgradeNotFinalized", each)


class Part(NamedTuple):
    """One line of the status: which operation answers it, and how its answer is read."""

    operation: str
    line: Callable[[Json], str]
    findings: Callable[[Json], Iterator[Finding]]


PARTS: Final = {
    "storage": Part("StatorDescribePool", _storage_line, _of_storage),
    "archive": Part("StatorDescribeArchive", _archive_line, _of_archive),
    "regions": Part("StatorDescribeReplication", _regions_line, _of_regions),
    "triggers": Part("StatorListTriggers", _triggers_line, _of_triggers),
    "checks": Part("StatorDescribeChecks", _checks_line, _of_checks),
    "upgrade": Part("StatorDescribeUpgrade", _upgrade_line, _of_upgrade),
}
