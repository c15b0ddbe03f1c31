"""Converts metric families for OpenTelemetry's SDK, which pushes them to a collector.

Importing it takes 0.1 s and 9 MB. The SDK has no observable histogram, and recording each request
would cost a fifth of a GetItem, so readers get finished points from a `MetricProducer`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from opentelemetry.sdk.metrics.export import (
    AggregationTemporality,
    DataT,
    Gauge,
    Histogram,
    HistogramDataPoint,
    Metric,
    MetricProducer,
    NumberDataPoint,
    ScopeMetrics,
    Sum,
)
from opentelemetry.sdk.util.instrumentation import InstrumentationScope

from stator_core.exposition import Buckets, Family

SCOPE = InstrumentationScope("stator")
CUMULATIVE = AggregationTemporality.CUMULATIVE


class Producer(MetricProducer):
    """Counts are cumulative from its making on. `now` is in nanoseconds since the epoch."""

    def __init__(self, families: Callable[[], Iterable[Family]], now: Callable[[], int]) -> None:
        self._families = families
        self._now = now
        self._began = now()

    def produce(self, timeout_millis: float = 10_000) -> Iterable[ScopeMetrics]:
        families, now = self._families(), self._now()
        metrics = [Metric(each.name, each.help, "", self._data(each, now)) for each in families]
        return [ScopeMetrics(SCOPE, metrics, "")] if metrics else []

    def _data(self, family: Family, now: int) -> DataT:
        numbers, histograms = [], []
        for labels, value in family.samples:
            if isinstance(value, Buckets):
                bounds, counts, total = value
                histograms.append(
                    HistogramDataPoint(
                        labels, self._began, now, sum(counts), total, counts, bounds, None, None
                    )
                )
            else:
                numbers.append(NumberDataPoint(labels, self._began, now, float(value)))
        if family.type == "histogram":
            return Histogram(histograms, CUMULATIVE)
        return Sum(numbers, CUMULATIVE, True) if family.type == "counter" else Gauge(numbers)
