"""Metrics as Prometheus' own parser reads them from a page."""

from __future__ import annotations

import urllib.request
from collections.abc import Iterable

from prometheus_client.parser import text_string_to_metric_families

from stator_core.exposition import Family
from support.monitoring.sdk_page import page


class MetricsPage:
    """A page, or the one that these families make."""

    def __init__(self, told: str | Iterable[Family]) -> None:
        self.text = told if isinstance(told, str) else page(told)
        families = text_string_to_metric_families(self.text)
        self.samples = [sample for family in families for sample in family.samples]

    def of(self, name: str, /, **labels: str) -> float | None:
        """The sum over the series that have these labels; None where there is none."""
        found = [
            each.value
            for each in self.samples
            if each.name == name and labels.items() <= each.labels.items()
        ]
        return sum(found) if found else None

    def values_of(self, label: str, name: str = "") -> set[str]:
        """What a label says anywhere, or in the series whose names begin so."""
        return {
            each.labels[label]
            for each in self.samples
            if label in each.labels and each.name.startswith(name)
        }


def scraped(port: int) -> MetricsPage:
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=30) as answer:
        return MetricsPage(answer.read().decode())


def pushed(requests):
    """Of each push by OTLP: the attributes of its Resource, and its metrics by name."""
    return [
        (
            {each.key: each.value.string_value for each in of.resource.attributes},
            {metric.name: metric for scope in of.scope_metrics for metric in scope.metrics},
        )
        for request in requests
        for of in request.resource_metrics
    ]
