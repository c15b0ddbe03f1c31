"""Decides the policies and the time to live that a pool's restore gives a table.

They are those of the instant. Invariants: the table allows nothing that it refused when it had
these items, or that it refused last; a time to live never meets items of a time without it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from stator_core.features.backups.archive.pool_plan import TablePlan, seconds_of
from stator_core.features.backups.requests.restore_all import policies_for
from stator_core.model.policies.documents import CLOSED, DENY_EVERYBODY
from stator_core.model.policies.overlaps import (
    Statement,
    denials,
    narrowed,
    statements_of,
    text_of,
)
from stator_core.model.policies.policy import Kind
from stator_core.model.tables.table import ResourcePolicy, Table


class Descriptions(NamedTuple):
    """What the archive has of a table, other than at the instant."""

    of_items: Table | None  # if its items are of another time
    later: Sequence[Table]


def last_of(table: Table, newest: Iterable[Table], others: Iterable[Table]) -> list[Table]:
    """Return the table in the newest record, and in timelines or backups if it is later there.

    All must be of one pool, because each pool counts its own revisions.
    """
    own = [each for each in newest if each.lineage_id == table.lineage_id]
    known = max(each.revision for each in (table, *own))
    its = (each for each in others if each.lineage_id == table.lineage_id)
    later = [each for each in its if each.revision > known]
    return own + sorted(later, key=lambda each: each.revision)[-1:]


def with_revocations(table: Table, known: Descriptions) -> Table:
    """Narrow the policies of a table and its stream, and close either if its tags have changed."""
    later = [_with_stream_of(table, each) for each in known.later]
    policies = {each.stream_label: each for each in table.policies}
    for label in dict.fromkeys((None, table.latest_stream_label)):
        policy = table.policy_of(label)
        own = both = statements_of(table.policy_text(label), Kind.RESOURCE)
        # A new stream has no old items.
        others = [known.of_items, *later] if known.of_items and not label else later
        for other in others:
            both = narrowed(both, statements_of(other.policy_text(label), Kind.RESOURCE))
        if any(_is_retagged(table, other, label) for other in others):
            both = _closed(both)
        if both and both != own:
            policy = policy or ResourcePolicy("", str(int(table.created * 1000)), label)
            policies[label] = replace(policy, document=text_of(both))
        elif not both:
            policies.pop(label, None)
    return table.changed(policies=tuple(policies.values()))


def _with_stream_of(table: Table, other: Table) -> Table:
    """A recovery's copy has a new stream, which stands for that of its source."""
    if other.first_table_id == table.first_table_id:
        return other
    label = table.latest_stream_label
    return other.changed(latest_stream_label=label, policies=policies_for(other, table.arn, label))


def _is_retagged(table: Table, other: Table, label: str | None) -> bool:
    if label is None:
        return dict(table.tags) != dict(other.tags)
    return label == other.latest_stream_label and dict(table.stream_tags) != dict(other.stream_tags)


def _closed(statements: list[Statement]) -> list[Statement]:
    """Refuse all whom a tag may concern, since the archive lacks some policies that may read it.

    Administrators have no policies, so only the condition of a Deny here may concern them.
    """
    others = [each for each in statements if each != CLOSED]
    concerns_all = any("Condition" in each for each in denials(others))
    return [*others, DENY_EVERYBODY if concerns_all else CLOSED]


def has_foreign_expiry(table: Table, plan: TablePlan, known: Descriptions) -> bool:
    """Return whether the table has a time to live that it had not when it had these items."""
    if not (table.time_to_live and table.expires_by and plan.timeline):
        return False
    if known.of_items is not None:
        return known.of_items.expires_by != table.expires_by
    return table.time_to_live.modified > seconds_of(plan.stamp) + 0.001
