"""Parses the requests of CloudWatch's operations on insight rules, and makes their errors.

`cloudwatch/members.py` has their shapes.
AWS: Amazon CloudWatch API Reference, which gives no texts for these errors.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

from stator_core.features.monitoring.cloudwatch.members import (
    checked,
    invalid_value,
    place_of,
    token,
)
from stator_core.features.monitoring.insights import rules
from stator_core.features.monitoring.insights.history import KEPT_SECONDS, MINUTE
from stator_core.features.monitoring.insights.report import Asked
from stator_core.features.monitoring.insights.sketch import SIZE
from stator_core.json_types import Members
from stator_core.requests.tables.contributor_insights import RULE_PREFIX
from stator_core.services import ServiceError

ENABLED, DISABLED = "ENABLED", "DISABLED"
RULES_MAX: Final = 100  # AWS: CloudWatch service quotas
PAGE_RULES: Final = 500
CONTRIBUTORS: Final = 10
STATISTICS: Final = (
    *("UniqueContributors", "MaxContributorValue", "SampleCount"),
    *("Sum", "Minimum", "Maximum", "Average"),
)
MANAGED: Final = f"Rules named {RULE_PREFIX}* are changed by UpdateContributorInsights alone."


def parse_put(body: Members, present: Collection[str]) -> tuple[str, str, str]:
    """Return a rule's name, definition and state. `present` names the existing custom rules."""
    known = checked("PutInsightRule", body)
    name, definition = known["RuleName"], known["RuleDefinition"]
    if not (name.isascii() and name.isprintable() and definition.isascii()):
        raise invalid_value("RuleName and RuleDefinition must be ASCII.")
    if name.startswith(RULE_PREFIX):
        raise invalid_value(MANAGED)
    if known.get("Tags"):
        raise invalid_value("Insight rules have no tags here.")
    if (state := known.get("RuleState", ENABLED)) not in (ENABLED, DISABLED):
        raise invalid_value(f"RuleState must be {ENABLED} or {DISABLED}.")
    rules.defined(definition)
    if name not in present and len(present) >= RULES_MAX:
        raise ServiceError("LimitExceededException", f"There can be {RULES_MAX} insight rules.")
    return name, definition, state


def parse_names(body: Members) -> list[str]:
    """Return the names in a DeleteInsightRules, EnableInsightRules or DisableInsightRules."""
    return list(dict.fromkeys(checked("DeleteInsightRules", body)["RuleNames"]))


def failure(name: str) -> Members:
    """Return the entry of `Failures` for a name that is a managed rule's, or no rule's."""
    error = invalid_value(MANAGED) if name.startswith(RULE_PREFIX) else no_rule(name)
    return {
        "FailureResource": name,
        "ExceptionType": error.shape,
        "FailureCode": error.code,
        "FailureDescription": error.message,
    }


def page(body: Members, names: Iterable[str]) -> tuple[list[str], str | None]:
    """Return one page of names for DescribeInsightRules, and the token of the next page."""
    known = checked("DescribeInsightRules", body)
    (after,) = place_of(known, "DescribeInsightRules", "")
    rest = sorted(name for name in names if name > after)
    limit = known.get("MaxResults", PAGE_RULES)
    more = token("DescribeInsightRules", rest[limit - 1]) if len(rest) > limit else None
    return rest[:limit], more


def parse_report(body: Members) -> Asked:
    known = checked("GetInsightRuleReport", body)
    start, end, period = known["StartTime"], known["EndTime"], known["Period"]
    limit, order_by = known.get("MaxContributorCount", CONTRIBUTORS), known.get("OrderBy", "Sum")
    metrics = tuple(known.get("Metrics", ()))
    for is_right, rule in (
        (start < end, "StartTime must be less than the parameter EndTime"),
        (end - start <= KEPT_SECONDS + MINUTE, "EndTime must be within 24 hours of StartTime"),
        (period % MINUTE == 0, "Period must be a multiple of 60"),
        (1 <= limit <= SIZE, f"MaxContributorCount must be from 1 to {SIZE}"),
        (order_by in ("Sum", "Maximum"), "OrderBy must be Sum or Maximum"),
        (set(metrics) <= set(STATISTICS), f"Metrics must be out of {', '.join(STATISTICS)}"),
    ):
        if not is_right:
            raise invalid_value(f"The parameter {rule}.")
    return Asked(
        known["RuleName"], start, end, period, limit, order_by, tuple(dict.fromkeys(metrics))
    )


def no_rule(name: str) -> ServiceError:
    return ServiceError("ResourceNotFoundException", f"There is no rule {name}.", status=404)
