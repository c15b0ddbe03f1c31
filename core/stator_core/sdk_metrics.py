"""Converts metric families for OpenTelemetry's SDK, and renders its Prometheus page.

Pods use it to push, and the operator for its page. Importing it takes 0.1 s and 9 MB. The
SDK has no observable histogram, and recording each request would cost a fifth of a GetItem, so
readers get finished points from a `MetricProducer`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

from opentelemetry.exporter.prometheus import PrometheusMetricReader
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import (
    AggregationTemporality,
    DataT,
    Gauge,
    Histogram,
    HistogramDataPoint,
    Metric,
    MetricProducer,
    MetricReader,
    NumberDataPoint,
    ScopeMetrics,
    Sum,
)
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.util.instrumentation import InstrumentationScope
from prometheus_client import CollectorRegistry, generate_latest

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


def page(families: Iterable[Family]) -> str:
    """Prometheus' text format 0.0.4, with no names or labels but those of the families."""
    registry = CollectorRegistry()
    reader = PrometheusMetricReader(
        disable_target_info=True, scope_info_enabled=False, registry=registry
    )
    # This reader's constructor does not hand producers on to its base class.
    MetricReader.__init__(reader, metric_producers=[Producer(lambda: families, lambda: 0)])
    provider = MeterProvider([reader], Resource.get_empty(), shutdown_on_exit=False)
    try:
        return generate_latest(registry).decode()
    finally:
        provider.shutdown()
