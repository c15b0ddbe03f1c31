"""A sample: what one process has seen of one of CloudWatch's metrics since its last report.

Made by meters and gateways, added up by minute where the catalog is. Invariant: points are added
in any order and grouping with the same result.
"""

from __future__ import annotations

from itertools import zip_longest
from typing import Any, NamedTuple


class Series(NamedTuple):
    """A metric with one exact set of dimensions, which are sorted by name."""

    metric: str
    dimensions: tuple[tuple[str, str], ...] = ()


class Point(NamedTuple):
    """How many values there were, their sum, the least and the greatest.

    `buckets` is for latencies: how many fell to each of `LATENCY_MILLISECONDS`, and above the last.
    """

    number: int
    total: float
    least: float
    most: float
    buckets: tuple[int, ...] = ()

    def plus(self, other: Point) -> Point:
        return Point(
            self.number + other.number,
            self.total + other.total,
            min(self.least, other.least),
            max(self.most, other.most),
            tuple(map(sum, zip_longest(self.buckets, other.buckets, fillvalue=0))),
        )


Sample = tuple[Series, Point]
CLUSTER_ID = "ClusterId"  # the dimension of every metric of `AWS/DAX`, and of no other
UNLISTED = "Stator"  # begins the name of a metric that is kept for the service's own use

# Upper bounds, from a read in memory to a gateway's patience. Stored points count by them.
LATENCY_MILLISECONDS = (
    *(0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 25.0, 50.0),
    *(100.0, 250.0, 500.0, 1_000.0, 2_500.0, 5_000.0, 10_000.0),
)


def series(metric: str, **dimensions: str) -> Series:
    return Series(metric, tuple(sorted(dimensions.items())))


def of_table(metric: str, table: str, index: str | None = None) -> Series:
    """Return the series of a table, or of one of its global indexes."""
    if index is None:
        return series(metric, TableName=table)
    return series(metric, TableName=table, GlobalSecondaryIndexName=index)


def of_vector_index(metric: str, table: str, index: str) -> Series:
    return series(metric, TableName=table, VectorIndexName=index)


def value(of: float) -> Point:
    """Return one value."""
    return Point(1, of, of, of)


def events(number: int) -> Point:
    """Return the point for `number` events that count one each."""
    return Point(number, number, 1, 1)


def to_json(sample: Sample) -> list[Any]:
    (metric, dimensions), point = sample
    return [metric, dict(dimensions), *point]


def from_json(encoded: list[Any]) -> Sample:
    """Read a sample from JSON. Raises ValueError or TypeError if it is malformed."""
    metric, dimensions, number, total, least, most, buckets = encoded
    return series(metric, **dimensions), Point(number, total, least, most, tuple(buckets))
