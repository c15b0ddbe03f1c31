"""Answers GetInsightRuleReport with a rule's top contributors in a span of time, by period.

The tables and indexes that the rule covers are added one at a time. A key's value is a lower bound
(`sketch.py`), and totals are exact.
"""

from __future__ import annotations

import heapq
from typing import NamedTuple

import orjson

from stator_core.features.monitoring.insights.history import MINUTE, History
from stator_core.features.monitoring.insights.key_counter import Subject
from stator_core.features.monitoring.insights.rules import Rule
from stator_core.features.monitoring.insights.sketch import Sketch
from stator_core.json_types import Members
from stator_core.model.tables.table import KeyAttribute
from stator_core.model.values.item import Item


class Asked(NamedTuple):
    rule_name: str
    start: float
    end: float
    period: int
    limit: int
    order_by: str  # "Sum" or "Maximum"
    metrics: tuple[str, ...]


class _Contributor(NamedTuple):
    rank: float
    subject: Subject
    key: bytes
    points: list[tuple[int, float]]


class Report:
    """Holds no more contributors than were asked for, however many tables are added."""

    def __init__(self, asked: Asked, rule: Rule) -> None:
        self._asked = asked
        self._rule = rule
        self._top: list[_Contributor] = []
        self._unique = 0
        self._periods: dict[int, tuple[float, float, int]] = {}  # sum, greatest, keys

    def add(self, subject: Subject, history: History) -> None:
        asked, rule = self._asked, self._rule
        first = int(asked.start // MINUTE) * MINUTE
        periods: dict[int, Sketch] = {}
        found = history.minutes(subject.insight, rule.weights, rule.grain, asked.start, asked.end)
        for minute, sketch, weight in found:
            begins = minute - (minute - first) % asked.period
            periods.setdefault(begins, Sketch()).merge(sketch, weight)
        ranks: dict[bytes, float] = {}
        for begins, sketch in periods.items():
            total, most, keys = self._periods.get(begins, (0.0, 0.0, 0))
            most = max(most, *sketch.counts.values(), 0.0)
            self._periods[begins] = total + sketch.total, most, keys + len(sketch.counts)
            for key, count in sketch.counts.items():
                known = ranks.get(key, 0.0)
                ranks[key] = known + count if asked.order_by == "Sum" else max(known, count)
        self._unique += len(ranks)
        for key in heapq.nlargest(asked.limit, ranks, key=ranks.__getitem__):
            points = [(at, it.counts[key]) for at, it in periods.items() if key in it.counts]
            self._top.append(_Contributor(ranks[key], subject, key, sorted(points)))
        self._top = heapq.nlargest(asked.limit, self._top, key=lambda each: each.rank)

    def answer(self) -> Members:
        rule, periods = self._rule, self._periods.values()
        labels = ["PartitionKey", *(["SortKey"] if rule.grain == "item" else [])]
        is_sum = self._asked.order_by == "Sum"
        return {
            "KeyLabels": labels if rule.is_managed else [*labels, "TableName"],
            "AggregationStatistic": self._asked.order_by,
            "AggregateValue": sum((each[0] for each in periods), 0.0)
            if is_sum
            else max((each[1] for each in periods), default=0.0),
            "ApproximateUniqueCount": self._unique,
            "Contributors": [self._shown(each) for each in self._top],
            "MetricDatapoints": self._datapoints() if self._asked.metrics else [],
        }

    def _shown(self, contributor: _Contributor) -> Members:
        subject, rule = contributor.subject, self._rule
        schema = (subject.index or subject.table).key_schema
        key = subject.key_of(rule.grain, contributor.key)
        parts = (schema.hash, schema.range) if rule.grain == "item" else (schema.hash,)
        texts = [_text(attributes, key) for attributes in parts]
        return {
            "Keys": texts if rule.is_managed else [*texts, subject.name],
            "ApproximateAggregateValue": contributor.rank,
            "Datapoints": [
                {"Timestamp": at, "ApproximateValue": value} for at, value in contributor.points
            ],
        }

    def _datapoints(self) -> list[Members]:
        """Return the periods' statistics, but for those of single requests, which sketches lack."""
        points = []
        for at, (total, most, keys) in sorted(self._periods.items()):
            known = {
                "Sum": total,
                "Maximum": most,
                "MaxContributorValue": most,
                "UniqueContributors": float(keys),
            }
            desired = {name: known[name] for name in self._asked.metrics if name in known}
            points.append({"Timestamp": at, **desired})
        return points


def _text(attributes: tuple[KeyAttribute, ...], key: Item) -> str:
    """Return a key's value as text, or as a JSON list if it has several attributes."""
    contents: list[str] = [key[each.name][each.type] for each in attributes]
    return contents[0] if len(contents) == 1 else orjson.dumps(contents).decode()
