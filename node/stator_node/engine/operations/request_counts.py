"""Holds the request counters, and exports them for Prometheus and CloudWatch.

Requests are counted in fresh `Timing`s, which are added to the totals at a scrape, or when there
are many. So a scrape has little to add up, and the usual request touches one object.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Container, Iterator
from math import inf
from operator import add
from typing import Final

from stator_core.exposition import Buckets, Family, Labels
from stator_core.features.monitoring.usage.by_table import ByTable
from stator_core.model.samples import LATENCY_MILLISECONDS, Point, Sample, Series
from stator_node.engine.operations.caller_counts import Tally
from stator_node.interfaces import Clock

BOUNDS: Final = tuple(each / 1_000 for each in LATENCY_MILLISECONDS)  # in seconds
GATEWAY_FROM: Final = BOUNDS.index(0.001)  # the first bound of `stator_gateway_request_seconds`
FRESH_MAX: Final = 1_000  # adding up this many takes about three milliseconds


class Timing:
    """How long some requests took, in seconds."""

    __slots__ = ("counts", "last_caller", "least", "most", "total")

    def __init__(self) -> None:
        self.counts = [0] * (len(BOUNDS) + 1)
        self.total, self.least, self.most = 0.0, inf, 0.0
        self.last_caller: Tally | None = None  # spares a lookup while one key sends the requests

    def add(self, seconds: float) -> None:
        self.counts[bisect_left(BOUNDS, seconds)] += 1
        self.total += seconds
        if seconds < self.least:
            self.least = seconds
        if seconds > self.most:
            self.most = seconds

    def merge(self, other: Timing) -> None:
        self.counts = list(map(add, self.counts, other.counts))
        self.total += other.total
        self.least, self.most = min(self.least, other.least), max(self.most, other.most)

    def in_milliseconds(self) -> Point:
        times = self.total * 1_000, self.least * 1_000, self.most * 1_000
        return Point(sum(self.counts), *times, tuple(self.counts))

    def buckets(self, first: int) -> Buckets:
        counts = sum(self.counts[: first + 1]), *self.counts[first + 1 :]
        return Buckets(BOUNDS[first:], counts, self.total)


Outcomes = defaultdict[tuple[str, str], Timing]  # by operation and error, which may be ""


class RequestCounts:
    """The counters of one process. Callers name only tables that exist, or just did."""

    def __init__(self, tables: Callable[[], Container[str]], clock: Clock) -> None:
        self._tables = tables
        self._clock = clock
        # Successes on a single table, by operation and table. `_add_up` adds them to the rest.
        self.usual: defaultdict[str, dict[str, Timing]] = defaultdict(dict)
        self.all: Outcomes = defaultdict(Timing)
        # By table, operation, error and the label of a stream.
        self._others: dict[tuple[str, str, str, str], Timing] = {}
        self._fresh = 0
        self._totals: ByTable[Outcomes] = ByTable(lambda: defaultdict(Timing))
        self._latencies: dict[tuple[str, str, str], Timing] = {}
        self._untold: dict[Series, Point] = {}

    def of_usual(self, operation: str, table: str) -> Timing:
        return self._in(self.usual[operation], table)

    def of_table(self, table: str, operation: str, error: str, label: str) -> Timing:
        """Return a timing that counts only for the table; the caller counts in `all` too."""
        return self._in(self._others, (table, operation, error, label))

    def _in[Key](self, timings: dict[Key, Timing], key: Key) -> Timing:
        if key not in timings:
            if self._fresh >= FRESH_MAX:
                self._add_up()
            self._fresh += 1
            timings[key] = Timing()
        return timings[key]

    def note(self, series: Series, point: Point) -> None:
        before = self._untold.get(series)
        self._untold[series] = before.plus(point) if before else point

    def answered(self) -> int:
        """Return how many requests have been answered so far."""
        self._add_up()
        return sum([sum(timing.counts) for timing in self.all.values()])

    def samples(self) -> list[Sample]:
        """Return CloudWatch's samples since the last call."""
        self._add_up()
        samples = list(self._untold.items())
        for (table, operation, label), timing in self._latencies.items():
            stream = (("StreamLabel", label),) if label else ()
            dimensions = ("Operation", operation), *stream, ("TableName", table)
            series = Series("SuccessfulRequestLatency", dimensions)
            samples.append((series, timing.in_milliseconds()))
        self._untold, self._latencies = {}, {}
        return samples

    def families(self) -> Iterator[Family]:
        self._add_up()
        yield from _families("gateway", [({}, self.all)], GATEWAY_FROM)
        tables = [({"table": table}, totals) for table, totals in self._totals.items()]
        yield from _families("table", tables, 0)

    def _add_up(self) -> None:
        fresh = list(self._others.items())
        self._others.clear()
        self._fresh = 0
        for operation, usual in self.usual.items():
            for table, timing in usual.items():
                self.all[operation, ""].merge(timing)
                fresh.append(((table, operation, "", ""), timing))
            usual.clear()
        tables, now = self._tables(), self._clock.monotonic()
        self._totals.keep(tables)
        for (table, operation, error, label), timing in fresh:
            if table in tables:
                self._totals.of(table, now)[operation, error].merge(timing)
            if not error:
                untold = self._latencies.setdefault((table, operation, label), timing)
                if untold is not timing:
                    untold.merge(timing)


def _families(of: str, whose: list[tuple[dict[str, str], Outcomes]], first: int) -> list[Family]:
    requests = [
        ({**labels, "operation": operation, "error": error}, sum(timing.counts))
        for labels, outcomes in whose
        for (operation, error), timing in sorted(outcomes.items())
    ]

    answered = "requests that were answered, by what clients heard"
    took = "how long a request took, signature and transport left out"
    return [
        Family(f"stator_{of}_requests_total", "counter", answered, requests),
        Family(f"stator_{of}_request_seconds", "histogram", took, _seconds(whose, first)),
    ]


def _seconds(
    whose: list[tuple[dict[str, str], Outcomes]], first: int
) -> Iterator[tuple[Labels, Buckets]]:
    for labels, outcomes in whose:
        operations: defaultdict[str, Timing] = defaultdict(Timing)
        for (operation, _), timing in sorted(outcomes.items()):
            operations[operation].merge(timing)
        for operation, timing in operations.items():
            yield {**labels, "operation": operation}, timing.buckets(first)
