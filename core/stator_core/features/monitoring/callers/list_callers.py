"""Parses StatorListCallers, and makes its answer of the gateways' summaries."""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Collection
from typing import Final, NamedTuple

from stator_core.features.monitoring.callers.history import (
    COUNTS,
    FAILURES,
    MINUTES_MAX,
    UNITS,
    Row,
    Summary,
    row_of,
)
from stator_core.json_types import Body, Members
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import INTEGER, STRING, Structure, check
from stator_core.requests.tables.members import read_table_name

SHAPE: Final = Structure(
    "StatorListCallersInput", {"TableName": STRING, "Minutes": INTEGER, "Limit": INTEGER}
)
MINUTES: Final = 5
LIMIT: Final = 10
LIMIT_MAX: Final = 100


class ListCallers(NamedTuple):
    table_name: str | None
    minutes: int
    limit: int

    def answer(self, summaries: Collection[Summary], unanswered: Collection[str]) -> Members:
        """List the first `limit` rows of each sketch, by the units that they have consumed."""
        whole = Summary()
        for summary in summaries:
            whole.merge(summary)
        seconds, sketches = max(whole.seconds, 1.0), whole.sketches
        errors: defaultdict[Row, Counter[str]] = defaultdict(Counter)
        for key, count in sketches[FAILURES].counts.items():
            row = row_of(key)
            errors[row._replace(error="")][row.error] = round(count)
        keys = (key for sketch in sketches.values() for key, _ in sketch.top(self.limit))
        rows = sorted({row_of(key)._replace(error="") for key in keys})
        entries = [_entry(row, whole, errors[row], seconds) for row in rows]
        return {
            "Seconds": round(seconds),
            "Callers": sorted(entries, key=lambda entry: (-entry[UNITS], -entry["Requests"])),
            "Error": math.ceil(max(sketches[kind].error for kind in (*COUNTS, FAILURES))),
            "AnsweredGatewayCount": len(summaries),
            "UnansweredGateways": sorted(unanswered),
        }


def parse(body: Body) -> ListCallers:
    check(body, SHAPE)
    name = None if body.get("TableName") is None else read_table_name(body)
    violations = Violations()
    violations.range("minutes", body.get("Minutes"), 1, MINUTES_MAX)
    violations.range("limit", body.get("Limit"), 1, LIMIT_MAX)
    violations.raise_any()
    return ListCallers(name, body.get("Minutes") or MINUTES, body.get("Limit") or LIMIT)


def _entry(row: Row, whole: Summary, errors: Counter[str], seconds: float) -> Members:
    names = {
        "Principal": row.principal,
        "Address": row.address,
        "TableName": row.table,
        "IndexName": row.index_name,
        "Operation": row.operation,
    }
    key = row.key()
    counts = {kind: round(whole.sketches[kind].counts.get(key, 0)) for kind in COUNTS}
    counts["OtherErrors"] = max(0, errors.total() - counts["Denied"])
    # The sketch of all requests may have dropped a row that another sketch still has.
    failed = counts["Denied"] + counts["Throttled"] + counts["OtherErrors"]
    counts["Requests"] = max(counts["Requests"], failed)
    units = whole.sketches[UNITS].counts.get(key, 0.0)
    return {
        **{member: name for member, name in names.items() if name},
        **counts,
        "RequestsPerSecond": round(counts["Requests"] / seconds, 3),
        UNITS: round(units, 1),
        "UnitsPerSecond": round(units / seconds, 3),
        "ErrorCounts": dict(errors.most_common()),
    }
