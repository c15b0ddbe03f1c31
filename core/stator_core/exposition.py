"""The types of metrics: counters, gauges and histograms, under Prometheus' names.

A part counts in plain numbers and makes families of them when asked. `text_of` writes them for
Prometheus, and `sdk_metrics.py` passes them to OpenTelemetry's SDK, which this does not import.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from itertools import accumulate, islice
from typing import Final, Literal, NamedTuple

SERIES_MAX: Final = 5_000  # of one family of a pod

_ESCAPES: Final = str.maketrans({"\\": r"\\", "\n": r"\n", '"': r"\""})
_NOT_FINITE: Final = {"inf": "+Inf", "-inf": "-Inf", "nan": "NaN"}

Labels = Mapping[str, str]


class Buckets(NamedTuple):
    """A histogram at one moment: how many fell to each bound, and above the last."""

    bounds: tuple[float, ...]
    counts: tuple[int, ...]
    total: float


Reading = tuple[Labels, float | Buckets]


@dataclass(frozen=True, slots=True)
class Family:
    """One metric under one name, for each set of labels. A counter's name ends in `_total`.

    Many `samples` should be a generator. Other work runs between its steps, so it must iterate over
    a copy of any dictionary that may change.
    """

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
    """Return the samples of a metric that there is once."""
    return [({}, value)]


def by(label: str, values: Mapping[str, float]) -> list[tuple[Labels, float]]:
    """Return the samples of a metric that there is for each value of one label."""
    return [({label: name}, value) for name, value in sorted(values.items())]


def taken(families: Iterable[Family], most: int | None = SERIES_MAX) -> list[Family]:
    """Return a copy of the metrics for another thread, with `most` series of each family."""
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


def _number(value: float) -> str:
    text = repr(float(value))
    return _NOT_FINITE.get(text, text)


def text_of(family: Family) -> Iterator[str]:
    """Yield a family in Prometheus' text format 0.0.4, one series at a time.

    Every page is written here. The SDK's exporter would do it in one step, which takes seconds for
    a thousand tables.
    """
    name, said = family.name, family.help.replace("\\", r"\\").replace("\n", r"\n")
    yield f"# HELP {name} {said}\n# TYPE {name} {family.type}\n"
    for labels, value in family.samples:
        pairs = [f'{key}="{str(labels[key]).translate(_ESCAPES)}"' for key in sorted(labels)]
        named = f"{{{','.join(pairs)}}}" if pairs else ""
        if not isinstance(value, Buckets):
            yield f"{name}{named} {_number(value)}\n"
            continue
        at = sum(key < "le" for key in labels)
        start, end = ",".join([*pairs[:at], 'le="']), ",".join(['"', *pairs[at:]])
        counts = zip((*value.bounds, "+Inf"), accumulate(value.counts), strict=True)
        yield "".join(f"{name}_bucket{{{start}{le}{end}}} {_number(it)}\n" for le, it in counts)
        yield f"{name}_count{named} {_number(sum(value.counts))}\n"
        yield f"{name}_sum{named} {_number(value.total)}\n"
