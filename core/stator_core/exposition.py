"""The types of metrics: counters, gauges and histograms, under Prometheus' names.

A part counts in plain numbers and makes families of them when asked. `sdk_metrics.py` takes them
from there; this module imports nothing of the SDK, so reporting metrics costs no start-up time.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import Final, Literal, NamedTuple

SERIES_MAX: Final = 5_000  # of one family of a pod

Labels = Mapping[str, str]


class Buckets(NamedTuple):
    """A histogram at one moment: how many fell to each bound, and above the last."""

    bounds: tuple[float, ...]
    counts: tuple[int, ...]
    total: float


Reading = tuple[Labels, float | Buckets]


@dataclass(frozen=True, slots=True)
class Family:
    """One metric under one name, for each set of labels. A counter's name ends in `_total`."""

    name: str
    type: Literal["counter", "gauge", "histogram"]
    help: str
    samples: Iterable[Reading]


@dataclass(slots=True)
class Histogram:
    """How many were at most so large, for each of some bounds, in rising order."""

    bounds: tuple[float, ...]
    counts: list[int] = field(default_factory=list)
    total: float = 0.0

    def __post_init__(self) -> None:
        assert list(self.bounds) == sorted(set(self.bounds))
        self.counts = [0] * (len(self.bounds) + 1)

    def add(self, value: float) -> None:
        self.counts[bisect_left(self.bounds, value)] += 1
        self.total += value

    def samples(self, labels: Labels) -> list[Reading]:
        return [(labels, Buckets(self.bounds, tuple(self.counts), self.total))]


def one(value: float) -> list[tuple[Labels, float]]:
    """The samples of a metric that there is once."""
    return [({}, value)]


def by(label: str, values: Mapping[str, float]) -> list[tuple[Labels, float]]:
    """The samples of a metric that there is for each value of one label."""
    return [({label: name}, value) for name, value in sorted(values.items())]


def taken(families: Iterable[Family], most: int | None = SERIES_MAX) -> list[Family]:
    """The metrics of this moment, for another thread to read: `most` series of each family."""
    whole: dict[str, list[Reading]] = {}
    heads: dict[str, Family] = {}
    for family in families:
        heads.setdefault(family.name, family)
        whole.setdefault(family.name, []).extend(islice(family.samples, most and most + 1))
    kept = [replace(heads[name], samples=samples[:most]) for name, samples in whole.items()]
    if cut := {name: 1 for name, samples in whole.items() if most and len(samples) > most}:
        said = f"1 while a family has more than {most} series, and the rest is left out"
        kept.append(Family("stator_metrics_truncated", "gauge", said, by("family", cut)))
    return kept
