"""Decides the policies and the time to live that a pool's restore gives a table.

They are those of the instant. Invariants: the table allows nothing that it refused when it had
these items, or that it refused last; a time to live never meets items of a time without it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Set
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
from stator_core.model.policies.resource_tags import ANY_TAG, tags_read_by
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
    """Narrow the policies of a table and its stream."""
    for label, others in _compared(table, known).items():
        own = both = statements_of(table.policy_text(label), Kind.RESOURCE)
        for other in others:
            both = narrowed(both, statements_of(other.policy_text(label), Kind.RESOURCE))
        if both != own:
            table = _with_policy(table, label, both)
    return table


def closed_if_retagged(table: Table, known: Descriptions, tags_read: Set[str]) -> Table:
    """Close a table or its stream if it has had another value of a tag that a policy may read.

    `tags_read` are those of the account's policies. Administrators have none, so only a Deny of
    the table's own may concern them. Call this after `with_revocations`, which gathers those.
    """
    for label, others in _compared(table, known).items():
        changed = {key for other in others for key in _changed_tags(table, other, label)}
        texts = (policy.document for each in (table, *others) for policy in each.policies)
        if changed and (
            ANY_TAG in tags_read or changed & {*tags_read, *tags_read_by(texts, Kind.RESOURCE)}
        ):
            own = statements_of(table.policy_text(label), Kind.RESOURCE)
            kept = [each for each in own if each != CLOSED]
            concerns_all = changed & tags_read_by([text_of(denials(kept))], Kind.RESOURCE)
            table = _with_policy(table, label, [*kept, DENY_EVERYBODY if concerns_all else CLOSED])
    return table


def _compared(table: Table, known: Descriptions) -> dict[str | None, list[Table]]:
    """Return the descriptions that count for the table (None), and for its stream's label."""
    later = [_with_stream_of(table, each) for each in known.later]
    compared: dict[str | None, list[Table]] = {
        None: [known.of_items, *later] if known.of_items else later
    }
    compared.setdefault(table.latest_stream_label, later)  # A new stream has no old items.
    return compared


def _with_policy(table: Table, label: str | None, statements: list[Statement]) -> Table:
    policies = {each.stream_label: each for each in table.policies}
    if statements:
        policy = table.policy_of(label) or ResourcePolicy("", str(int(table.created * 1000)), label)
        policies[label] = replace(policy, document=text_of(statements))
    else:
        policies.pop(label, None)
    return table.changed(policies=tuple(policies.values()))


def _with_stream_of(table: Table, other: Table) -> Table:
    """A recovery's copy has a new stream, which stands for that of its source."""
    if other.first_table_id == table.first_table_id:
        return other
    label = table.latest_stream_label
    return other.changed(latest_stream_label=label, policies=policies_for(other, table.arn, label))


def _changed_tags(table: Table, other: Table, label: str | None) -> set[str]:
    if label is None:
        return {key.lower() for key, _ in {*table.tags} ^ {*other.tags}}
    if label == other.latest_stream_label:
        return {key.lower() for key, _ in {*table.stream_tags} ^ {*other.stream_tags}}
    return set()


def has_foreign_expiry(table: Table, plan: TablePlan, known: Descriptions) -> bool:
    """Return whether the table has a time to live that it had not when it had these items."""
    if not (table.time_to_live and table.expires_by and plan.timeline):
        return False
    if known.of_items is not None:
        return known.of_items.expires_by != table.expires_by
    return table.time_to_live.modified > seconds_of(plan.stamp) + 0.001
