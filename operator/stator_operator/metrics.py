"""The operator's own metrics, as Prometheus reads them.

In: what the queue, the watches, the Lease and the statuses have done. Out: the text of `/metrics`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Literal

from stator_core.exposition import Family, Histogram, Reading, by, one, taken, text_of

# Upper bounds of what a reconcile takes, in seconds.
BUCKETS = (0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0)
_CONDITION_VALUES = {"True": 1, "False": 0, "Unknown": -1}
# Alerts need the reasons of these kinds alone. Those of all Tables would double the series.
_KINDS_WITH_REASONS = ("GlobalTable", "StoragePool")
Type = Literal["counter", "gauge", "histogram"]


@dataclass(frozen=True, slots=True)
class PoolMetrics:
    """The metrics of a pool.

    `certificate_end` is in epoch seconds, and None if no certificate can be read.
    """

    certificate_end: float | None
    certificate_lifetime: float
    claims: tuple[str, ...]


class Metrics:
    """The operator's counters and gauges, into which all its parts write."""

    def __init__(self) -> None:
        self.lease_held = False
        self.waiting_objects = 0
        self._durations: dict[str, Histogram] = {}
        self._failures: Counter[str] = Counter()
        self._writes: Counter[str] = Counter()
        self._watch_events: Counter[str] = Counter()
        self._conditions: dict[tuple[str, str, str], dict[str, tuple[int, str]]] = {}
        self.pools: dict[tuple[str, str], PoolMetrics] = {}  # by namespace and name
        self.watch_ages: dict[str, float] = {}
        self.watches_behind: dict[str, bool] = {}

    def worked(self, kind: str, seconds: float, *, failed: bool) -> None:
        """Count a reconcile that has ended."""
        self._durations.setdefault(kind, Histogram(BUCKETS)).add(seconds)
        self._failures[kind] += failed

    def wrote(self, kind: str) -> None:
        """Count a request to the API to change an object."""
        self._writes[kind] += 1

    def said(self, kind: str, namespace: str, name: str, conditions: list[dict[str, Any]]) -> None:
        """Record an object's conditions, or forget the object if there are none."""
        if conditions:
            self._conditions[kind, namespace, name] = {
                each["type"]: (_CONDITION_VALUES[each["status"]], each.get("reason", ""))
                for each in conditions
            }
        else:
            self._conditions.pop((kind, namespace, name), None)

    def watched(self, kind: str) -> None:
        """Count an event of a watch."""
        self._watch_events[kind] += 1

    def text(self) -> str:
        """Return the page of `/metrics`."""
        return page(self.taken())

    def taken(self) -> list[Family]:
        """Return all metrics of this moment.

        None is left out, because alerts go by every object's conditions.
        """
        return taken(self._families(), None)

    def _families(self) -> Iterator[Family]:
        yield _gauge("lease_held", "1 while this operator holds the Lease", one(self.lease_held))
        yield _gauge(
            "waiting_objects", "objects that are to be looked at", one(self.waiting_objects)
        )
        durations = [
            sample
            for kind, histogram in sorted(self._durations.items())
            for sample in histogram.samples({"kind": kind})
        ]
        yield _family("histogram", "reconcile_seconds", "what looking once takes", durations)
        yield _counter("reconcile_failures_total", "how often that failed", self._failures)
        yield _counter("api_writes_total", "writes to the Kubernetes API", self._writes)
        yield _counter("watch_events_total", "events from the watches", self._watch_events)
        yield _gauge(
            "watch_event_age_seconds",
            "how long a watch has been silent",
            by("kind", self.watch_ages),
        )
        yield _gauge(
            "watch_is_behind",
            "1 while a list shows a change that a watch has missed",
            by("kind", self.watches_behind),
        )
        yield from self._condition_families()
        yield from self._pool_families()

    def _condition_families(self) -> Iterator[Family]:
        values: list[Reading] = []
        reasons: list[Reading] = []
        for (kind, namespace, name), conditions in sorted(self._conditions.items()):
            for type_, (value, reason) in sorted(conditions.items()):
                labels = {"kind": kind, "namespace": namespace, "name": name, "type": type_}
                values.append((labels, value))
                if kind in _KINDS_WITH_REASONS:
                    reasons.append((labels | {"reason": reason}, 1))
        yield _gauge(
            "condition", "what an object's conditions say: 1 true, 0 false, -1 unknown", values
        )
        yield _gauge("condition_reason", "1 for the present reason of a condition", reasons)

    def _pool_families(self) -> Iterator[Family]:
        ends: list[Reading] = []
        lifetimes: list[Reading] = []
        claims: list[Reading] = []
        for (namespace, name), pool in sorted(self.pools.items()):
            labels = {"namespace": namespace, "name": name}
            if pool.certificate_end is not None:
                ends.append((labels, pool.certificate_end))
                lifetimes.append((labels, pool.certificate_lifetime))
            claims += [(labels | {"persistentvolumeclaim": each}, 1) for each in pool.claims]
        yield _gauge(
            "certificate_end_timestamp_seconds",
            "when the certificate that a pool's pods show each other ends",
            ends,
        )
        yield _gauge(
            "certificate_lifetime_seconds", "how long a pool's certificates last", lifetimes
        )
        yield _gauge("volume_claim", "1 for the claim of each storage pod", claims)


def page(families: list[Family]) -> str:
    """Return the text of `/metrics`."""
    return "".join(line for family in families for line in text_of(family))


def _family(type_: Type, name: str, said: str, samples: Iterable[Reading]) -> Family:
    return Family(f"stator_operator_{name}", type_, said, samples)


def _gauge(name: str, said: str, samples: Iterable[Reading]) -> Family:
    return _family("gauge", name, said, samples)


def _counter(name: str, said: str, counts: Counter[str]) -> Family:
    """Return a counter that is labelled by the kind of object."""
    return _family("counter", name, said, by("kind", counts))
