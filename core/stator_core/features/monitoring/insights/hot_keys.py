"""Parses and answers StatorListHotKeys, and computes the hottest key's share for Prometheus."""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from stator_core.features.monitoring.insights.history import KEPT_SECONDS, MINUTE, History
from stator_core.features.monitoring.insights.key_counter import (
    ACCESSED,
    THROTTLED,
    Subject,
    Weights,
)
from stator_core.features.monitoring.insights.sketch import SIZE
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import INTEGER, STRING, Structure, check
from stator_core.requests.tables.members import read_table_name

SHAPE = Structure(
    "StatorListHotKeysInput", {"TableName": STRING, "Minutes": INTEGER, "Limit": INTEGER}
)
KINDS: Final[dict[str, Weights]] = {"accessed": ACCESSED, "throttled": THROTTLED}
MINUTES: Final = 5
MINUTES_MAX: Final = KEPT_SECONDS // MINUTE
LIMIT: Final = 10


class ListHotKeys(NamedTuple):
    table_name: str | None
    minutes: int
    limit: int

    def entry(self, subject: Subject, history: History, now: float) -> dict[str, Any]:
        """Return a table's or index's entry, with a ranking of each kind and grain in use."""
        found = []
        for kind, weights in KINDS.items():
            for grain in subject.grains:
                start = now - self.minutes * MINUTE
                whole = history.over(subject.insight, weights, grain, start, now + MINUTE)
                if not whole.total:
                    continue
                top = whole.top(self.limit)
                keys = [{"Key": subject.key_of(grain, key), "Count": count} for key, count in top]
                ranking = {"Kind": kind, "Grain": grain, "Total": whole.total, "Error": whole.error}
                found.append({**ranking, "Keys": keys})
        index = {} if subject.index is None else {"IndexName": subject.index.name}
        return {"TableName": subject.table.name, **index, "Rankings": found}


def parse(body: dict[str, Any]) -> ListHotKeys:
    check(body, SHAPE)
    name = None if body.get("TableName") is None else read_table_name(body)
    violations = Violations()
    violations.range("minutes", body.get("Minutes"), 1, MINUTES_MAX)
    violations.range("limit", body.get("Limit"), 1, SIZE)
    violations.raise_any()
    return ListHotKeys(name, body.get("Minutes") or MINUTES, body.get("Limit") or LIMIT)


def hottest_shares(subject: Subject, history: History, now: float) -> dict[str, float]:
    """Return the hottest partition key's share of the last minutes, for each kind with counts."""
    shares = {}
    for kind, weights in KINDS.items():
        start = now - MINUTES * MINUTE
        whole = history.over(subject.insight, weights, "partition", start, now + MINUTE)
        if whole.total:
            shares[kind] = max(whole.counts.values(), default=0.0) / whole.total
    return shares
