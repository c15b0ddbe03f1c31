"""Matches series against the filters of ListMetrics and the terms of SEARCH.

A search expression may have a schema `{Namespace,Dimension…}`, and then terms that must
all hold. A term is a value or `Name=value`, where a value is a word (any part, in any case), a
text in double quotes (the whole), or `(value OR value…)`.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final

from stator_core.features.monitoring.cloudwatch.statistics import namespace_of
from stator_core.json_types import Members
from stator_core.model.samples import UNLISTED, Series

_VALUE: Final = r'(?:"[^"]*"|[\w./-]+)'
_SCHEMA: Final = re.compile(rf"\s*\{{\s*({_VALUE}(?:\s*,\s*{_VALUE})*)\s*\}}")
_TERM: Final = re.compile(
    rf"\s*(?:({_VALUE})\s*=\s*)?({_VALUE}|\(\s*{_VALUE}(?:\s+OR\s+{_VALUE})*\s*\))"
)
TERMS_MAX: Final = 30
_ANY: Final = ""  # Every value contains it.


@dataclass(frozen=True, slots=True)
class Term:
    name: str | None  # With None, the term may match any name or value.
    wholes: frozenset[str] = frozenset()
    parts: tuple[str, ...] = ()  # in lower case

    def holds(self, known: dict[str, str]) -> bool:
        if self.name is None:
            return any(map(self._takes, (*known, *known.values())))
        return self.name in known and self._takes(known[self.name])

    def _takes(self, value: str) -> bool:
        return value in self.wholes or any(part in value.lower() for part in self.parts)


@dataclass(frozen=True, slots=True)
class Search:
    terms: tuple[Term, ...]
    dimensions: frozenset[str] | None = None  # A series must have exactly these.

    @property
    def metric(self) -> str | None:
        """Return the metric's name, if the terms allow only one."""
        for term in self.terms:
            if term.name == "MetricName" and len(term.wholes) == 1 and not term.parts:
                return next(iter(term.wholes))
        return None

    def finds(self, series: Series) -> bool:
        if series.metric.startswith(UNLISTED):
            return False
        known = dict(series.dimensions)
        if self.dimensions is not None and known.keys() != self.dimensions:
            return False
        known |= {"Namespace": namespace_of(series), "MetricName": series.metric}
        return all(term.holds(known) for term in self.terms)


def of_filters(body: Members) -> Search:
    """Make a search of the filters of a ListMetrics."""
    asked = [(name, body[name]) for name in ("Namespace", "MetricName") if name in body]
    asked += [(each["Name"], each.get("Value")) for each in body.get("Dimensions", ())]
    return Search(
        tuple(
            Term(name, parts=(_ANY,)) if value is None else Term(name, frozenset({value}))
            for name, value in asked
        )
    )


def of_text(text: str) -> Search:
    """Parse a search expression. Raises ValueError."""
    terms, dimensions, at, text = [], None, 0, text.rstrip()
    if schema := _SCHEMA.match(text):
        namespace, *names = (each.strip('"') for each in re.findall(_VALUE, schema[1]))
        terms.append(Term("Namespace", frozenset({namespace})))
        dimensions, at = frozenset(names), schema.end()
    while at < len(text):
        term = _TERM.match(text, at)
        if term is None or term[0].strip() in ("OR", "NOT"):
            raise ValueError(f"Stator's SEARCH does not understand: {text[at:].strip()[:100]}")
        if term[0].strip() != "AND":
            values = [each for each in re.findall(_VALUE, term[2]) if each != "OR"]
            wholes = frozenset(each[1:-1] for each in values if each[0] == '"')
            parts = tuple(each.lower() for each in values if each[0] != '"')
            terms.append(Term(term[1] and term[1].strip('"'), wholes, parts))
        at = term.end()
    if sum(max(1, len(term.parts)) for term in terms) > TERMS_MAX:
        raise ValueError(f"a SEARCH has at most {TERMS_MAX} terms")
    return Search(tuple(terms), dimensions)
