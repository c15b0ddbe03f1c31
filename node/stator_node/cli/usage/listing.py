"""Formats callers, hot keys and costs as tables for people.

Invariant: the control characters of keys and of callers' names are escaped, for a terminal.
"""

from __future__ import annotations

import json
import re
import shlex
from typing import Final

from stator_core.json_types import Json
from stator_node.printing import duration, printable, table_text

KEY_CHARACTERS_MAX: Final = 80
TITLES: Final = {
    ("accessed", "partition"): "most accessed partition keys",
    ("accessed", "item"): "most accessed keys",
    ("throttled", "partition"): "most throttled partition keys",
    ("throttled", "item"): "most throttled keys",
}
WAYS: Final = ("OnDemand", "AsProvisioned", "ForPeak", "AutoScaled")
EXTRAS: Final = ("Backups", "Restores", "Exports", "Imports", "TransferToRegions", "TransferOut")
_ARN_PREFIX: Final = re.compile(r"^arn:aws:(?:iam|sts)::\d+:")
# A policy names other actions for these, so only the whole request can be explained.
_OF_OTHER_ACTIONS: Final = (
    *("TransactGetItems", "TransactWriteItems"),
    *("ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction"),
)
NO_INSIGHTS: Final = (
    "Contributor insights are off. Switch them on for a table:\n"
    "aws dynamodb update-contributor-insights --contributor-insights-action ENABLE --table-name …\n"
)


def callers_listing(answer: Json) -> str:
    """Format an answer of StatorListCallers."""
    rows = [
        (
            _caller(entry),
            _resource(entry) or "-",
            entry["Operation"],
            *(f"{entry[rate]:,.2f}" for rate in ("UnitsPerSecond", "RequestsPerSecond")),
            *(f"{entry[kind]:,}" for kind in ("Requests", "Denied", "Throttled", "OtherErrors")),
            next(iter(entry["ErrorCounts"]), "-"),
        )
        for entry in answer["Callers"]
    ]
    last = f"in the last {duration(answer['Seconds'])}"
    head = "PRINCIPAL TABLE OPERATION UNITS/S REQUESTS/S REQUESTS DENIED THROTTLED ERRORS MOSTLY"
    text = table_text(head, rows)
    text += f"These requests came {last}.\n" if rows else f"No request was counted {last}.\n"
    if questions := [line for line in map(_question, answer["Callers"]) if line]:
        text += "To see why a policy denies them:\n" + "".join(f"  {it}\n" for it in questions)
    if answer["Error"]:
        text += f"There were many callers, so each count may be {answer['Error']:,} too low.\n"
    if unanswered := answer["UnansweredGateways"]:
        total = len(unanswered) + answer["AnsweredGatewayCount"]
        text += (
            f"{len(unanswered)} of {total} gateways did not answer, so their requests are missing. "
            "They have stopped, or are too busy:\n"
        )
        text += "".join(f"  {printable(name)}\n" for name in unanswered)
    return text


def _caller(entry: Json) -> str:
    """Shorten an ARN to `user/NAME` or `assumed-role/ROLE/SESSION`. Other names are key ids."""
    if "Principal" not in entry:
        return printable(f"(unauthenticated) {entry.get('Address', '')}".rstrip())
    return printable(_ARN_PREFIX.sub("", entry["Principal"]))


def _resource(entry: Json) -> str:
    """Name the table or index as `stator access explain --resource` takes it."""
    return "/index/".join(entry[name] for name in ("TableName", "IndexName") if name in entry)


def _question(entry: Json) -> str:
    """Return the command that explains a row's denials, or "" if there is none."""
    kind, _, name = _caller(entry).partition("/")
    who = {"user": f"--user={name.rpartition('/')[2]}", "assumed-role": f"--role={name}"}.get(kind)
    if not entry["Denied"] or who is None or "TableName" not in entry:
        return ""
    is_action = entry["Operation"] not in _OF_OTHER_ACTIONS
    about = f"--resource={_resource(entry)}" if is_action else "--request=file://REQUEST.json"
    return shlex.join(("stator", "access", "explain", who, entry["Operation"], about))


def hot_listing(answer: Json) -> str:
    """Format an answer of StatorListHotKeys."""
    parts, last = [], f"in the last {answer['Minutes']} min"
    if unsplittable := answer.get("Unsplittable"):
        parts.append(_unsplittable(unsplittable))
    for each in answer["Insights"]:
        name = _name(each)
        parts += [_ranking(name, last, ranking) for ranking in each["Rankings"]]
        if not each["Rankings"]:
            parts.append(f"{name}: no key was counted {last}.\n")
    if answer["LeftOut"]:
        parts.append(
            f"{answer['LeftOut']} more are left out: name a table, or ask for fewer keys.\n"
        )
    return "\n".join(parts) or NO_INSIGHTS


def _name(entry: Json) -> str:
    return "/".join(entry[it] for it in ("TableName", "IndexName") if it in entry)


def _unsplittable(entries: list[Json]) -> str:
    rows = [
        (_name(each), str(each["PartitionId"]), each["Cause"], _unsplittable_key(each))
        for each in entries
    ]
    table = table_text("TABLE PARTITION PROBLEM KEY", rows).removesuffix("\n")
    return f"Partition keys that no split spreads\n{table}"


def _unsplittable_key(entry: Json) -> str:
    return key_text(entry["Key"]) if "Key" in entry else "unknown: no item of it could be read"


def _ranking(name: str, last: str, ranking: Json) -> str:
    unit, total = "units" if ranking["Kind"] == "accessed" else "events", ranking["Total"]
    head = f"{name}: {TITLES[ranking['Kind'], ranking['Grain']]}, of {_count(total)} {unit} {last}"
    if ranking["Error"]:
        head += f"; each may have had {_count(ranking['Error'])} more"
    rows = [
        (_count(each["Count"]), f"{each['Count'] / total:.1%}", key_text(each["Key"]))
        for each in ranking["Keys"]
    ]
    table = table_text(f"{unit.upper()} SHARE KEY", rows).removesuffix("\n")
    return f"{head}\n" + (table or "No key stands out.\n")


def key_text(key: Json) -> str:
    """Format a key as `artist="Nina" year=1965`. Binary values are in base64; long ones are cut."""
    parts = []
    for name, value in key.items():
        ((kind, content),) = value.items()
        shown = _quoted(content) if kind == "S" else _quoted(content).replace('"', "")
        parts.append(
            f"{name if name.isidentifier() and name.isprintable() else _quoted(name)}={shown}"
        )
    return " ".join(parts)


def _quoted(text: str) -> str:
    kept = json.dumps(text[:KEY_CHARACTERS_MAX], ensure_ascii=False)
    plain = "".join(each if each.isprintable() else json.dumps(each)[1:-1] for each in kept)
    return plain.replace("\x7f", "\\u007f") + ("…" if len(text) > KEY_CHARACTERS_MAX else "")


def _count(number: float) -> str:
    return f"{number:,.1f}".removesuffix(".0")


def cost_listing(answer: Json) -> str:
    """Format the joined pages of StatorEstimateCost."""
    tables = answer["Tables"]
    if not tables:
        return "There is no table.\n"
    rows = [
        (
            table["TableName"],
            _duration(table["MeasuredSeconds"]),
            *(_rates(table["UnitsPerSecond"], each) for each in ("Read", "Write")),
            f"{table['BilledBytes'] / 2**30:,.2f}",
            *(_dollars(table["DollarsPerMonth"].get(way)) for way in WAYS),
        )
        for table in tables
    ]
    if len(tables) > 1:
        bills = [table["DollarsPerMonth"] for table in tables]
        sums = [
            sum(it[way] for it in bills) if all(way in it for it in bills) else None for way in WAYS
        ]
        rows.append(("(all)", "", "", "", "", *map(_dollars, sums)))
    head = "TABLE MEASURED READS/S WRITES/S GB ON-DEMAND PROVISIONED FOR-PEAK AUTO-SCALED"
    return (
        f"{table_text(head, rows)}Dollars a month at the prices of {answer['Region']}, with "
        f"indexes and storage, if traffic goes on as measured.\n{_extras(tables)}{_archive(answer)}"
    )


def _extras(tables: list[Json]) -> str:
    """List the tables that have extra costs."""
    bills = [(table["TableName"], table.get("ExtraDollarsPerMonth", {})) for table in tables]
    amounts = [(name, [bill[it] for it in EXTRAS]) for name, bill in bills if any(bill.values())]
    if not amounts:
        return ""
    if len(amounts) > 1:
        columns = zip(*(row for _, row in amounts), strict=True)
        amounts.append(("(all)", [*map(sum, columns)]))
    rows = [(name, *map(_dollars, row), _dollars(sum(row))) for name, row in amounts]
    head = "TABLE BACKUPS RESTORES EXPORTS IMPORTS TO-REGIONS OUT TOTAL"
    return (
        f"\n{table_text(head, rows)}Dollars a month on top of each of those ways. OUT is what "
        "reads would cost if all clients were outside AWS.\n"
    )


def _archive(answer: Json) -> str:
    if (archive := answer.get("Archive")) is None:
        return ""
    return (
        f"Stator's own archive of them makes at most about {archive['RequestsPerDay']:,} requests "
        f"a day to its object store: {_dollars(archive['DollarsPerMonth'])} dollars a month.\n"
    )


def _rates(parts: list[Json], direction: str) -> str:
    return f"{sum(each[direction]['Mean'] for each in parts):,.2f}"


def _dollars(amount: float | None) -> str:
    return "-" if amount is None else f"{amount:,.2f}"


def _duration(seconds: float) -> str:
    for unit, size in (("d", 86_400), ("h", 3_600), ("m", 60)):
        if seconds >= size:
            return f"{_count(seconds / size)}{unit}"
    return f"{seconds:.0f}s"
