"""The page that OpenTelemetry's own exporter writes, which the product's is compared with."""

from __future__ import annotations

from collections.abc import Iterable

from opentelemetry.exporter.prometheus import PrometheusMetricReader
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import (
    MetricReader,
)
from opentelemetry.sdk.resources import Resource
from prometheus_client import CollectorRegistry, generate_latest

from stator_core.exposition import Family
from stator_core.sdk_metrics import Producer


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
