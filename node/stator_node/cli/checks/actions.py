"""Starts a check and follows it to its end. Progress goes to standard error.

The exit code is 0 if the indexes are right now, also after repairs. It is 1 if the check could not
decide or is overdue, or if Regions differ.
"""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Callable
from functools import partial
from typing import Final, TextIO

from stator_core.json_types import Json
from stator_core.times import time_text
from stator_node.cli.checks.arguments import CheckSettings
from stator_node.cli.endpoint import OWN_REGION, Endpoint, Refused, Unanswered
from stator_node.pending import doubling_pauses
from stator_node.printing import counted, table_text

FAILURES_MAX: Final = 30  # in a row, which outlasts the election of a supervisor
FAULTS: Final = "Missing", "Ghost", "Stale"
GOES_ON: Final = "The check goes on in the server. See it with --status."


def run(settings: CheckSettings) -> int:
    endpoint = Endpoint(settings.endpoint_url, {**OWN_REGION, **os.environ})
    body = {} if settings.subject is None else {"TableName": settings.subject}
    describe = partial(endpoint.call, "StatorDescribeChecks", body)
    try:
        if settings.status:
            answer = describe()
        else:
            answer = follow(endpoint.call("StatorCheckTable", body), describe, Unanswered)
    except Refused as error:
        print(error, file=sys.stderr)
        return 1
    return show(answer, settings.output, sys.stdout, is_status=settings.status)


def follow(
    answer: Json,
    describe: Callable[[], Json],
    passing: type[Exception],
    sleep: Callable[[float], None] = time.sleep,
) -> Json:
    """Return the first answer in which the check no longer runs. `passing` errors are retried."""
    shown, failures, pauses = "", 0, doubling_pauses(0.05, 1.0)
    while (table := answer["Tables"][0])["State"] == "RUNNING":
        if (line := f"{table['TableName']}: {_now(table)}") != shown:
            print(shown := line, file=sys.stderr)
        try:
            sleep(next(pauses))
            answer, failures = describe(), 0
        except KeyboardInterrupt:
            raise SystemExit(GOES_ON) from None
        except passing as error:
            if (failures := failures + 1) >= FAILURES_MAX:
                raise
            if failures == 1:
                print(f"Trying again: {error}", file=sys.stderr)
    return answer


def show(answer: Json, output: str, out: TextIO, *, is_status: bool) -> int:
    """Print an answer, and return the exit code."""
    tables = answer["Tables"]
    if output == "json":
        out.write(json.dumps(answer) + "\n")
    elif is_status:
        out.write(checks_listing(tables) or "No table has an index.\n")
    else:
        out.write(_report(tables[0]))
    return int(any(map(_needs_attention, tables)))


def checks_listing(tables: list[Json]) -> str:
    rows = []
    for table in tables:
        last = table.get("LastCheck")
        cells = (time_text(last["EndDateTime"]), last["Result"], _wrong(last)) if last else "---"
        rows.append((table["TableName"], *cells, _now(table)))
    return table_text("TABLE CHECKED RESULT REPAIRED NOW", rows).removesuffix("\n")


def regions_differ(table: Json) -> bool:
    return bool(table.get("LastCheck", {}).get("Result") == "REGIONS_DIFFER")


def _needs_attention(table: Json) -> bool:
    return bool(regions_differ(table) or table["State"] == "UNDECIDED" or table["Overdue"])


def _wrong(check: Json) -> int:
    return sum(index[fault] for index in check["Indexes"] for fault in FAULTS)


def _now(table: Json) -> str:
    if (check := table.get("CurrentCheck")) is None:
        due_at = table.get("NextCheckDateTime")
        return "-" if due_at is None else f"next check at {time_text(due_at)}"
    text = f"{check['PercentProgress']}%, {check['Compared']:,} compared, {_wrong(check):,} wrong"
    text += ", OVERDUE" * table["Overdue"]
    state = "UNDECIDED" if table["State"] == "UNDECIDED" else "waiting"
    return f"{text}, {state}: {table['Reason']}" if "Reason" in table else text


def _report(table: Json) -> str:
    name, check = table["TableName"], table.get("CurrentCheck") or table.get("LastCheck")
    if check is None:
        raise SystemExit(f"Table {name} was deleted and created again during its check.")
    if table["State"] == "UNDECIDED":
        return f"{name}: {_now(table)}\n{GOES_ON}\n"
    indexes = [(each["IndexName"], *map(each.get, FAULTS)) for each in check["Indexes"]]
    regions = [(each["RegionName"], each["DifferentItems"]) for each in check["Regions"]]
    text = table_text("INDEX MISSING GHOST STALE", indexes)
    text += table_text("REGION DIFFERENT", regions)
    if not text:
        return f"{name} has no active index and no other Region, so there is nothing to compare.\n"
    text += f"{name}: {check['Result']}, after {counted(check['Compared'], 'comparison')}.\n"
    if check["Result"] == "REGIONS_DIFFER":
        text += f"No item was changed. `stator regions compare --table {name}` repairs them.\n"
    return text
