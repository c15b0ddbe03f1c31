"""Keeps one gateway's requests of the last minutes by principal, table, index and operation.

Each minute has a sketch for each of `KINDS`, so that a busy client pushes out neither one that is
seldom but costly, nor one that is seldom but always refused.

Invariant: the history holds under 16 MiB, whatever names clients send.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from stator_core.features.monitoring.insights.sketch import Sketch
from stator_core.json_types import Members

MINUTE: Final = 60
MINUTES_MAX: Final = 15
ROWS: Final = 200  # in each sketch
PRINCIPAL_BYTES_MAX: Final = 200
COUNTS: Final = ("Requests", "Denied", "Throttled")
UNITS: Final = "Units"
FAILURES: Final = "Failures"  # all but throttling; only these rows have an `error`
KINDS: Final = (*COUNTS, UNITS, FAILURES)


class Row(NamedTuple):
    """`principal` is empty if nobody was authenticated, and `table` if no existing one is named.

    Only a row without a principal has an `address`.
    """

    principal: str
    table: str
    operation: str
    index_name: str = ""
    address: str = ""
    error: str = ""

    def key(self) -> bytes:
        """Return the row's key in a sketch. Only the principal can hold a space, so it is last."""
        words = self.table, self.operation, self.index_name, self.address, self.error
        return " ".join((*words, self.principal)).encode(errors="replace")


def row_of(key: bytes) -> Row:
    *words, principal = key.decode().split(" ", 5)
    return Row(principal, *words)


def shortened(principal: str) -> str:
    """Cut the middle out of a long name, because an ARN ends with the user or the session."""
    encoded = principal.encode(errors="replace")
    if len(encoded) <= PRINCIPAL_BYTES_MAX:
        return principal
    kept = (PRINCIPAL_BYTES_MAX - 3) // 2
    return (encoded[:kept] + b"..." + encoded[-kept:]).decode(errors="ignore")


@dataclass(slots=True)
class Summary:
    """The counts of the last `seconds`, with a sketch for each of KINDS."""

    seconds: float = 0.0
    sketches: dict[str, Sketch] = field(default_factory=lambda: {it: Sketch(ROWS) for it in KINDS})

    def merge(self, other: Summary) -> None:
        self.seconds = max(self.seconds, other.seconds)
        for kind, sketch in self.sketches.items():
            sketch.merge(other.sketches[kind])

    def trim(self) -> None:
        for sketch in self.sketches.values():
            sketch.trim()

    def keep_only(self, table: str) -> None:
        prefix = f"{table} ".encode()
        for sketch in self.sketches.values():
            sketch.counts = {key: it for key, it in sketch.counts.items() if key.startswith(prefix)}


def to_json(summary: Summary) -> Members:
    sketches = {
        kind: [sketch.error, {key.decode(): count for key, count in sketch.counts.items()}]
        for kind, sketch in summary.sketches.items()
    }
    return {"seconds": summary.seconds, "sketches": sketches}


def from_json(members: Members) -> Summary:
    summary = Summary(members["seconds"])
    for kind, sketch in summary.sketches.items():
        sketch.error, counts = members["sketches"][kind]
        sketch.counts = {key.encode(): count for key, count in counts.items()}
    return summary


class CallerHistory:
    """Times are in seconds since 1970, so that the minutes of all gateways begin together."""

    def __init__(self, started_at: float) -> None:
        self._started_at = started_at
        self._minutes: dict[int, Summary] = {}

    def add(
        self,
        at: float,
        row: Row,
        requests: int,
        denied: int,
        throttled: int,
        units: float = 0.0,
        errors: Mapping[str, int] | None = None,
    ) -> None:
        """`errors` counts the failures by name."""
        minute = int(at // MINUTE)
        if minute not in self._minutes:
            self._begin(minute)
        key, sketches = row.key(), self._minutes[minute].sketches
        for kind, count in zip((*COUNTS, UNITS), (requests, denied, throttled, units), strict=True):
            if count:
                sketches[kind].add(key, count)
        for error, count in (errors or {}).items():
            sketches[FAILURES].add(row._replace(error=error).key(), count)

    def summary(self, now: float, minutes: int, table: str | None = None) -> Summary:
        """Sum up the present minute and so many before it, for one table or for all."""
        present = int(now // MINUTE)
        whole = Summary(now - max((present - minutes) * MINUTE, self._started_at))
        for minute, counted in self._minutes.items():
            if present - minutes <= minute <= present:
                whole.merge(counted)
        if table is not None:
            whole.keep_only(table)
        whole.trim()
        return whole

    def _begin(self, minute: int) -> None:
        """Drop the minutes that are too old, and the later ones if the clock was set back."""
        if self._started_at // MINUTE > minute:
            self._started_at = minute * MINUTE
        kept = range(minute - MINUTES_MAX, minute)
        self._minutes = {number: it for number, it in self._minutes.items() if number in kept}
        for counted in self._minutes.values():
            counted.trim()
        self._minutes[minute] = Summary()
