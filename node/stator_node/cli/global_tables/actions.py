"""`stator regions …`: Stator's own operations on global tables, for people. Asks a gateway."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Iterator

from stator_core.json_types import Json
from stator_core.times import time_text
from stator_node.cli.endpoint import OWN_REGION, Call, Endpoint, Refused
from stator_node.cli.global_tables.arguments import ReplicationSettings
from stator_node.printing import table_text

READS = {"status": "StatorDescribeReplication", "conflicts": "StatorListConflicts"}


def run(settings: ReplicationSettings) -> int:
    """Returns the exit code."""
    return carry_out(settings, Endpoint(settings.endpoint_url, {**OWN_REGION, **os.environ}).call)


def carry_out(settings: ReplicationSettings, call: Call) -> int:
    action = settings.action
    given = {"TableName": settings.table, "RegionName": settings.region}
    members: Json = {name: value for name, value in given.items() if value is not None}
    if settings.accept_loss:
        members["AcceptLoss"] = True
    if action not in READS:
        members["Action"] = action.upper().replace("-", "_")
    try:
        answer = call(READS.get(action, "StatorUpdateReplication"), members)
    except Refused as error:
        print(error, file=sys.stderr)
        return 1
    if settings.output == "json":
        print(json.dumps(answer))
    else:
        print((_conflicts if action == "conflicts" else _status)(answer).rstrip())
    problems = list(troubles(answer)) if action in ("status", "give-up") else []
    for each in problems:
        print(each, file=sys.stderr)
    return 1 if problems and action == "status" else 0


def _status(answer: Json) -> str:
    rows: list[tuple[object, ...]] = []
    for table in answer["Tables"]:
        name = table["TableName"]
        rows.append((name, answer["Region"], table["State"], "here", "", "", ""))
        for each in table["Regions"]:
            link = "down" if not each["LinkUp"] else "comparing" if each["Comparing"] else "up"
            lag, skew = (
                f"{each[it]:.3f}s" if it in each else "?" for it in ("LagSeconds", "SkewSeconds")
            )
            cells = "paused" if each["Paused"] else link, each.get("Pending", "?"), lag, skew
            rows.append((name, each["Name"], each["State"], *cells))
    text = table_text("TABLE REGION STATE LINK PENDING LAG SKEW", rows)
    logs = [
        (it["TableName"], it.get("Leader", "?"), it.get("Witness", "-"), it.get("KeptEntries", "?"))
        for it in answer["Tables"]
        if it.get("Consistency") == "STRONG"
    ]
    if logs:
        text = f"{text.rstrip()}\n\n{table_text('STRONG LEADER WITNESS KEPT', logs)}"
    if waits := list(_waits(answer)):
        text = "\n".join([text.rstrip(), "", *waits])
    if evacuated := {each for it in answer["Tables"] for each in it.get("EvacuatedRegions", ())}:
        text = f"{text.rstrip()}\n\nEvacuated: {', '.join(sorted(evacuated))}"
    return text or f"{answer['Region']} has no global table."


def _members(answer: Json) -> Iterator[tuple[str, Json]]:
    for table in answer["Tables"]:
        for member in (table, *table["Regions"]):
            yield f"{table['TableName']} in {member.get('Name', answer['Region'])}", member


def _waits(answer: Json) -> Iterator[str]:
    for where, member in _members(answer):
        if first := member.get("WaitsFor"):
            yield f"{where} waits for {first}, since members join and go one at a time."


def troubles(answer: Json) -> Iterator[str]:
    for where, member in _members(answer):
        if trouble := member.get("Trouble"):
            yield f"{where}: {trouble['Reason']}: {trouble['Message']}"


def _conflicts(answer: Json) -> str:
    rows = [
        (time_text(each["LostDateTime"]), each["WinnerRegion"], json.dumps(each["Key"]))
        for each in answer["Conflicts"]
    ]
    return table_text("WRITTEN WINNER KEY", rows) or "No conflict of the last hour is known."
