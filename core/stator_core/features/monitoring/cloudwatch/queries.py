"""Parses the MetricDataQueries of a request or an alarm, and checks them against each other.

An expression is computed in one period: its own Period, or else the least common multiple of the
periods of what it names. Invariants: every id that is named exists, and no query depends on itself.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from math import lcm
from typing import Final

from stator_core.errors import ValidationException
from stator_core.features.monitoring.cloudwatch import formulas, metric_math, search
from stator_core.features.monitoring.cloudwatch.formulas import Call, Reference
from stator_core.features.monitoring.cloudwatch.members import STATISTICS
from stator_core.features.monitoring.cloudwatch.search import Search
from stator_core.features.monitoring.cloudwatch.statistics import (
    MINUTE,
    Metric,
    check_percentile,
    check_period,
)
from stator_core.json_types import Members

QUERIES_MAX: Final = 500
CHAIN_MAX: Final = 32  # So many expressions may build on each other.
CHARACTERS_MAX: Final = 50_000  # All expressions of a request count together.
PERIOD_MAX: Final = 2**31


@dataclass(frozen=True, slots=True)
class Found:
    """A SEARCH, which gives a statistic of each matching series. `period` is 0 if it has none."""

    search: Search
    statistic: str
    period: int


@dataclass(frozen=True, slots=True)
class AllMetrics:
    """A call of METRICS, which gives the request's metrics whose ids contain `part`."""

    part: str


Step = formulas.Step | Found | AllMetrics


@dataclass(frozen=True, slots=True)
class Query:
    """A query has either a `metric` and its `statistic`, or the `steps` of an expression."""

    id: str
    label: str | None
    is_returned: bool
    period: int  # With 0, the period follows from the queries that it names.
    metric: Metric | None = None
    statistic: str = ""
    steps: tuple[Step, ...] = ()


class Queries:
    """Checks the queries of one request. Raises ValidationException or ServiceError."""

    def __init__(self, members: list[Members]) -> None:
        if not 0 < len(members) <= QUERIES_MAX:
            raise ValidationException(
                f"The collection MetricDataQueries must have from 1 to {QUERIES_MAX} members."
            )
        if sum(len(each.get("Expression", "")) for each in members) > CHARACTERS_MAX:
            raise ValidationException(
                f"All expressions together exceed {CHARACTERS_MAX} characters."
            )
        self.by_id = {each["Id"]: _query(each) for each in members}
        if len(self.by_id) < len(members):
            raise ValidationException("The values for parameter id in the queries are not unique.")
        self.periods: dict[str, int] = {}
        self._chains: dict[str, int] = {}
        for query in self.by_id.values():
            self._settle(query, ())

    def returned(self) -> list[Query]:
        return [query for query in self.by_id.values() if query.is_returned]

    def metrics(self, part: str = "") -> list[Query]:
        return [each for each in self.by_id.values() if each.metric and part in each.id]

    def label_of(self, query: Query) -> str:
        """Return a metric's label, with the statistic if the request has several of that metric."""
        assert query.metric is not None
        name = query.metric.series.metric
        return query.label or (f"{name} {query.statistic}" if name in self._ambiguous else name)

    @cached_property
    def _ambiguous(self) -> set[str]:
        asked = {(it.metric.series.metric, it.statistic) for it in self.by_id.values() if it.metric}
        return {name for name, count in Counter(name for name, _ in asked).items() if count > 1}

    def _settle(self, query: Query, above: tuple[str, ...]) -> None:
        if query.id in self.periods:
            return
        with said_of(query.id):
            if query.id in above:
                raise ValueError("it depends on itself")
            named, chain = list(self._named(query)), len(above)
            if chain <= CHAIN_MAX:
                for each in named:
                    self._settle(each, (*above, query.id))
                chain = max((self._chains[each.id] + 1 for each in named), default=0)
            if chain > CHAIN_MAX:
                raise ValueError(f"more than {CHAIN_MAX} expressions build on each other")
            periods = [self.periods[each.id] for each in named]
            periods += [it.period for it in query.steps if isinstance(it, Found) and it.period]
            period = query.period or lcm(MINUTE, *periods)
            if period > PERIOD_MAX:
                raise ValueError("its metrics have no period in common")
        self.periods[query.id], self._chains[query.id] = period, chain

    def _named(self, query: Query) -> Iterator[Query]:
        for step in dict.fromkeys(query.steps):
            if isinstance(step, AllMetrics):
                yield from self.metrics(step.part)
            elif isinstance(step, Reference):
                if step.id not in self.by_id:
                    raise ValueError(f"ID '{step.id[:255]}' not found")
                yield self.by_id[step.id]


@contextmanager
def said_of(query_id: str) -> Iterator[None]:
    """Turn a ValueError into a ValidationException that names the query."""
    try:
        yield
    except ValueError as error:
        raise ValidationException(f"Error in expression '{query_id}': {error}") from None


def _query(members: Members) -> Query:
    its_id = members["Id"]
    if not formulas.ID.fullmatch(its_id):
        raise ValidationException(
            f"The value {its_id} for parameter Id is not matching the expected pattern "
            f"^{formulas.ID.pattern}$."
        )
    if ("MetricStat" in members) == ("Expression" in members):
        raise ValidationException(f"The query {its_id} needs either MetricStat or Expression.")
    named = its_id, members.get("Label"), members.get("ReturnData", True)
    check_period(members.get("Period", 0))
    if "Expression" in members:
        with said_of(its_id):
            return Query(*named, members.get("Period", 0), steps=_steps(members["Expression"]))
    stat = members["MetricStat"]
    _check(stat["Stat"], stat["Period"])
    return Query(*named, stat["Period"], Metric.of(stat["Metric"], stat.get("Unit")), stat["Stat"])


def _check(statistic: str, period: int) -> None:
    check_period(period)
    if statistic not in STATISTICS:
        check_percentile(statistic)


def _steps(text: str) -> tuple[Step, ...]:
    if text.lstrip()[:7].upper() == "SELECT ":
        raise ValueError("Stator does not answer queries of Metrics Insights; use SEARCH")
    steps: list[Step] = []
    for step in formulas.parse(text):
        if not isinstance(step, Call) or step.name in metric_math.NAMES:
            steps.append(step)
        else:
            at = len(steps) - step.operands
            steps[at:] = [_source(step.name, steps[at:])]
    return tuple(steps)


def _source(name: str, operands: list[Step]) -> Step:
    """Parse a call of METRICS or SEARCH. Its operands are constants, so each is one step."""
    match name, operands:
        case "METRICS", []:
            return AllMetrics("")
        case "METRICS", [str(part)]:
            return AllMetrics(part)
        case "SEARCH", [str(), str()]:
            return _source(name, [*operands, 0.0])
        case "SEARCH", [str(text), str(statistic), float(period)]:
            _check(statistic, int(period))
            return Found(search.of_text(text), statistic, int(period))
        case "METRICS" | "SEARCH", _:
            raise ValueError(f"Unsupported operand type(s) for {name}")
    raise ValueError(f"Stator does not have the function {name[:100]}")
