"""Update-, Describe- and ListContributorInsights: the setting, and the names of its rules.

In: a request body, then the table. Out: the table with its setting changed, or the answer. The
setting is a replica's own, and no restore or `Table` object knows of it. The states follow ACK's
captures DDB-TABLE-089 to -092. What is counted is the business of
`stator_core.features.monitoring.insights`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Final

from stator_core.errors import ResourceNotFoundException, ValidationException
from stator_core.json_types import Members
from stator_core.model.tables.history import InsightUpdate
from stator_core.model.tables.table import ALL_KEYS, THROTTLED_KEYS, Index, Insight, Table
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import INTEGER, STRING, Structure, check
from stator_core.requests.tables.members import read_table_name

ACTION, MODE = "ContributorInsightsAction", "ContributorInsightsMode"
DESCRIBE_SHAPE = Structure(
    "DescribeContributorInsightsInput", {"TableName": STRING, "IndexName": STRING}
)
UPDATE_SHAPE = Structure(
    "UpdateContributorInsightsInput",
    {"TableName": STRING, "IndexName": STRING, ACTION: STRING, MODE: STRING},
)
LIST_SHAPE = Structure(
    "ListContributorInsightsInput",
    {"TableName": STRING, "NextToken": STRING, "MaxResults": INTEGER},
)
RESULTS_MAX: Final = 100
RULE_PREFIX: Final = "DynamoDBContributorInsights-"
RESOURCE_CHARACTERS_MAX: Final = 80  # of a rule's 128
NOT_NOW = "Table or Index is not in a valid state to update Key Access Insights: "
PASSING_SECONDS: Final = 1.0  # for which ENABLING and DISABLING are shown, at least

# Whether those who serve the table or index count by this setting, which is so many seconds old.
IsInForce = Callable[[Insight, float], bool]


@dataclass(frozen=True, slots=True)
class Target:
    """What Describe and Update name."""

    table_name: str
    index_name: str | None

    def index_of(self, table: Table) -> Index | None:
        """Return the named global index, or None for the table. Raises ResourceNotFoundException.

        A local index is counted with its table.
        """
        if self.index_name is None:
            return None
        index = table.index(self.index_name)
        if index not in table.global_secondary_indexes:
            raise ResourceNotFoundException(
                f"Requested resource not found: Index: {self.index_name} not found for table: "
                f"{table.name}"
            )
        return index

    def summary(self, table: Table, now: float, is_in_force: IsInForce) -> Members:
        """Return the answer of UpdateContributorInsights."""
        return _summary(table, self.index_of(table), now, is_in_force)

    def description(self, table: Table, now: float, is_in_force: IsInForce) -> Members:
        shown, index = self.summary(table, now, is_in_force), self.index_of(table)
        if table.insight(index) is not None:
            shown["ContributorInsightsRuleList"] = list(rule_names(table, index).values())
        if (update := _last_update(table, index)) is not None:
            shown["LastUpdateDateTime"] = update.at
        return shown


@dataclass(frozen=True, slots=True)
class UpdateInsights:
    target: Target
    mode: str | None  # None: off

    def apply(self, table: Table, now: float, is_in_force: IsInForce) -> Table:
        """Return the changed table, or the same one if nothing changes. Raises DynamoDBError."""
        index = self.target.index_of(table)
        present = table.insight(index)
        if self.mode == (present and present.mode):
            return table
        if self.mode is not None:
            for word, status in ("Table", table.shown_status), ("Index", index and index.status):
                if status in ("CREATING", "DELETING"):
                    raise ValidationException(
                        f"{NOT_NOW}{word}Status must be ACTIVE to enable ContributorInsights."
                    )
        elif _status(table, index, now, is_in_force) == "ENABLING":
            raise ValidationException(
                f"{NOT_NOW}ContributorInsights Status must be ENABLED or FAILED to perform DISABLE "
                "operation."
            )
        identifier = (index or table).identifier
        living = {table.identifier, *(it.identifier for it in table.global_secondary_indexes)}
        others = living - {identifier}
        insights = tuple(each for each in table.insights if each.identifier in others)
        if self.mode is not None:  # Another mode keeps the names of the rules.
            since = present.since if present else int(now * 1000)
            insights += (Insight(identifier, self.mode, since),)
        mode = self.mode or (present.mode if present else ALL_KEYS)
        updates = [update for update in table.insight_updates if update.identifier in others]
        updates.append(InsightUpdate(identifier, mode, int(now * 1000) / 1000))
        return table.changed(insights=insights, insight_updates=tuple(updates))


@dataclass(frozen=True, slots=True)
class ListInsights:
    table_name: str | None
    after: str
    limit: int

    def answer(self, tables: Iterable[Table], now: float, is_in_force: IsInForce) -> Members:
        """Return one page of what is not DISABLED. The token is the last entry's `TABLE/INDEX`."""
        found = {
            f"{table.name}/{index.name if index else ''}": (table, index)
            for table in tables
            if table.insights or table.insight_updates
            for index in (None, *table.global_secondary_indexes)
            if table.insight(index) or _status(table, index, now, is_in_force) == "DISABLING"
        }
        names = sorted(name for name in found if name > self.after)
        summaries = [_summary(*found[name], now, is_in_force) for name in names[: self.limit]]
        page: Members = {"ContributorInsightsSummaries": summaries}
        if len(names) > self.limit:
            page["NextToken"] = names[self.limit - 1]
        return page


def parse_describe(body: Members) -> Target:
    check(body, DESCRIBE_SHAPE)
    violations = Violations()
    target = _target(body, violations)
    violations.raise_any()
    return target


def parse_update(body: Members) -> UpdateInsights:
    check(body, UPDATE_SHAPE)
    violations = Violations()
    target = _target(body, violations)
    violations.require("contributorInsightsAction", body.get(ACTION))
    violations.enum("contributorInsightsAction", body.get(ACTION), ("ENABLE", "DISABLE"))
    violations.enum("contributorInsightsMode", body.get(MODE), (ALL_KEYS, THROTTLED_KEYS))
    violations.raise_any()
    mode = body.get(MODE) or ALL_KEYS
    return UpdateInsights(target, mode if body[ACTION] == "ENABLE" else None)


def parse_list(body: Members) -> ListInsights:
    check(body, LIST_SHAPE)
    name = None if body.get("TableName") is None else read_table_name(body)
    violations = Violations()
    violations.range("maxResults", body.get("MaxResults"), 0, RESULTS_MAX)
    violations.raise_any()
    token = body.get("NextToken") or ""
    if token and token.count("/") != 1:
        raise ValidationException("Invalid NextToken")
    return ListInsights(name, token, body.get("MaxResults") or RESULTS_MAX)


def rule_names(table: Table, index: Index | None) -> dict[str, str]:
    """Return the names of the rules by kind.

    PK is the partition key and SK the whole key; C counts accesses and T throttles.
    """
    insight = table.insight(index)
    if insight is None:
        return {}
    resource = table.name if index is None else f"{table.name}-{index.name}"
    if len(resource) > RESOURCE_CHARACTERS_MAX:
        mark = f"-{insight.identifier}"
        resource = resource[: RESOURCE_CHARACTERS_MAX - len(mark)] + mark
    grains = ("PK", "SK") if (index or table).key_schema.range else ("PK",)
    kinds = [grain + of for of in ("CT" if insight.mode == ALL_KEYS else "T") for grain in grains]
    return {kind: f"{RULE_PREFIX}{kind}-{resource}-{insight.since}" for kind in kinds}


def _target(body: Members, violations: Violations) -> Target:
    table_name, index_name = read_table_name(body), body.get("IndexName")
    if index_name is not None:
        violations.name("indexName", index_name, both=True)
    return Target(table_name, index_name)


def _last_update(table: Table, index: Index | None) -> InsightUpdate | None:
    """Return the time and mode of the last update. A restored setting has had none noted."""
    identifier = (index or table).identifier
    noted = {update.identifier: update for update in table.insight_updates}.get(identifier)
    if (insight := table.insight(index)) is None:
        return noted
    at = max(noted.at if noted else 0, insight.since / 1000)
    return InsightUpdate(identifier, insight.mode, at)


def _status(table: Table, index: Index | None, now: float, is_in_force: IsInForce) -> str:
    if (update := _last_update(table, index)) is None:
        return "DISABLED"
    seconds = abs(now - update.at)
    if (insight := table.insight(index)) is None:
        return "DISABLING" if seconds < PASSING_SECONDS else "DISABLED"
    return (
        "ENABLING" if seconds < PASSING_SECONDS or not is_in_force(insight, seconds) else "ENABLED"
    )


def _summary(table: Table, index: Index | None, now: float, is_in_force: IsInForce) -> Members:
    status = _status(table, index, now, is_in_force)
    shown: Members = {"TableName": table.name, "ContributorInsightsStatus": status}
    if index is not None:
        shown["IndexName"] = index.name
    if (update := _last_update(table, index)) is not None:
        shown[MODE] = update.mode
    return shown
