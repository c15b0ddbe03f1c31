"""Parses StatorListCallers, and makes its answer of the gateways' summaries."""

from __future__ import annotations

import math
from collections.abc import Collection
from typing import Final, NamedTuple

from stator_core.features.monitoring.callers.history import MINUTES_MAX, Summary, row_of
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
        """List the `limit` busiest rows, and as many of the most denied and the most throttled."""
        whole = Summary()
        for summary in summaries:
            whole.merge(summary)
        seconds, sketches = max(whole.seconds, 1.0), whole.sketches.values()
        keys = {key for sketch in sketches for key, _ in sketch.top(self.limit)}
        entries = [_entry(key, whole, seconds) for key in sorted(keys)]
        return {
            "Seconds": round(seconds),
            "Callers": sorted(entries, key=lambda each: -each["Requests"]),
            "Error": math.ceil(max(sketch.error for sketch in sketches)),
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


def _entry(key: bytes, whole: Summary, seconds: float) -> Members:
    row = row_of(key)
    names = {"Principal": row.principal, "TableName": row.table, "Operation": row.operation}
    counts = {kind: round(sketch.counts.get(key, 0)) for kind, sketch in whole.sketches.items()}
    # The sketch of all requests may have dropped a row that another sketch still has.
    counts["Requests"] = max(counts["Requests"], counts["Denied"] + counts["Throttled"])
    rate = round(counts["Requests"] / seconds, 3)
    return {member: it for member, it in names.items() if it} | counts | {"RequestsPerSecond": rate}
