"""Defines insight rules: the managed ones of a table or index, and custom ones that users put.

Stator has no CloudWatch Logs, so a custom rule ranks the keys of the tables that have insights:

    {"Schema": {"Name": "DynamoDBContributorInsights", "Version": 1},
     "Metrics": [names, which are added up], "GroupBy": ["partitionKey", "sortKey"],
     "TableName": optional}
"""

from __future__ import annotations

from typing import Final, NamedTuple

import orjson

from stator_core.features.monitoring.cloudwatch.members import invalid_value
from stator_core.features.monitoring.insights.key_counter import (
    ACCESSED,
    THROTTLED,
    Grain,
    Subject,
    Weights,
)
from stator_core.json_types import Members
from stator_core.requests.members.constraints import is_table_name
from stator_core.requests.tables.contributor_insights import rule_names

SCHEMA: Final = {"Name": "DynamoDBContributorInsights", "Version": 1}
MANAGED_SCHEMA: Final = {"Name": "ServiceLogRule", "Version": 1}
METRICS: Final[dict[str, Weights]] = {
    "ConsumedReadCapacityUnits": {"read": 1.0},
    "ConsumedWriteCapacityUnits": {"write": 1.0},
    "ConsumedThroughputUnits": ACCESSED,
    "ThrottledRequests": THROTTLED,
}
GROUPS: Final[dict[Grain, list[str]]] = {
    "partition": ["partitionKey"],
    "item": ["partitionKey", "sortKey"],
}


class Rule(NamedTuple):
    """A managed rule has a `subject`. A custom one covers `table_name`, or else all tables."""

    definition: str
    weights: Weights
    grain: Grain
    table_name: str | None = None
    subject: Subject | None = None

    @property
    def is_managed(self) -> bool:
        return self.subject is not None

    def covers(self, subject: Subject) -> bool:
        return self.table_name in (None, subject.table.name)

    def description(self, name: str, state: str) -> Members:
        schema = orjson.dumps(MANAGED_SCHEMA if self.is_managed else SCHEMA).decode()
        shown = {"Name": name, "State": state, "Schema": schema, "Definition": self.definition}
        return {**shown, "ManagedRule": self.is_managed}


def names_of(subject: Subject) -> list[str]:
    return list(rule_names(subject.table, subject.index).values())


def managed(subject: Subject) -> dict[str, Rule]:
    """Return the managed rules of a table or index by name."""
    rules = {}
    for kind, name in rule_names(subject.table, subject.index).items():
        grain: Grain = "partition" if kind.startswith("PK") else "item"
        metric = "ConsumedThroughputUnits" if kind.endswith("C") else "ThrottledRequests"
        said = {"Schema": MANAGED_SCHEMA, "Metrics": [metric], "GroupBy": GROUPS[grain]}
        definition = orjson.dumps({**said, "TableName": subject.name}).decode()
        rules[name] = Rule(definition, METRICS[metric], grain, subject=subject)
    return rules


def defined(definition: str) -> Rule:
    """Parse the definition of a custom rule. Raises ServiceError."""
    try:
        said = orjson.loads(definition)
    except orjson.JSONDecodeError as error:
        raise _wrong(f"it is no JSON: {error}") from None
    if not isinstance(said, dict) or said.get("Schema") != SCHEMA:
        raise _wrong(f"there are no logs here, so Schema must be {orjson.dumps(SCHEMA).decode()}")
    if unknown := said.keys() - {"Schema", "Metrics", "GroupBy", "TableName"}:
        raise _wrong(f"{min(unknown)} is none of Schema, Metrics, GroupBy and TableName")
    metrics, names = said.get("Metrics"), list(METRICS)
    if not metrics or not isinstance(metrics, list) or any(it not in names for it in metrics):
        raise _wrong(f"Metrics must be a list out of {', '.join(METRICS)}")
    weights: Weights = {}
    for metric in dict.fromkeys(metrics):
        for measure, weight in METRICS[metric].items():
            weights[measure] = weights.get(measure, 0.0) + weight
    grain = next((each for each, group in GROUPS.items() if group == said.get("GroupBy")), None)
    if grain is None:
        raise _wrong('GroupBy must be ["partitionKey"] or ["partitionKey", "sortKey"]')
    if "TableName" in said and not is_table_name(said["TableName"]):
        raise _wrong("TableName must be the name of a table")
    return Rule(definition, weights, grain, said.get("TableName"))


def _wrong(why: str) -> Exception:
    return invalid_value(f"The RuleDefinition is not valid: {why}.")
