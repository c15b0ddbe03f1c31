"""StatorRestoreAll: its members, and the settings that a restore of one table leaves out."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, replace

from stator_core.errors import ValidationException
from stator_core.features.backups.archive.pool_plan import TablePlan, some
from stator_core.features.backups.requests.members import invalid
from stator_core.json_types import Members
from stator_core.model.policies.moved_tables import for_new_stream
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.replicas.lost_replicas import barred_name
from stator_core.model.replicas.marks import RESTORED, marked, may_be_outdated
from stator_core.model.replicas.time_to_live import without_outdated
from stator_core.model.tables.arn import region_of
from stator_core.model.tables.description import stream_label
from stator_core.model.tables.replication import Mark
from stator_core.model.tables.table import ResourcePolicy, Table, TimeToLive
from stator_core.requests.members.shapes import BOOLEAN, DOUBLE, STRING, Structure, check

SHAPE = Structure(
    "StatorRestoreAll",
    {
        "Owner": STRING,
        "RestoreDateTime": DOUBLE,
        "DryRun": BOOLEAN,
        "Cancel": BOOLEAN,
        "AllowEmpty": BOOLEAN,
    },
)
OWNER_PATTERN = "^[0-9a-f]{32}$"


@dataclass(frozen=True, slots=True)
class RestoreAll:
    """A parsed StatorRestoreAll.

    An `owner` of None means the archive's only other pool. `seconds` of None means the latest
    instant.
    """

    owner: str | None
    seconds: float | None
    is_dry_run: bool
    cancels: bool
    allows_empty: bool = False


def parse(body: Members) -> RestoreAll:
    check(body, SHAPE)
    owner, flags = body.get("Owner"), (bool(body.get("DryRun")), bool(body.get("Cancel")))
    if owner is not None and not re.fullmatch(OWNER_PATTERN, owner):
        raise invalid("Owner has 32 hexadecimal digits, as `stator archive list` shows it")
    if all(flags):
        raise invalid("Give either DryRun or Cancel")
    return RestoreAll(owner, body.get("RestoreDateTime"), *flags, bool(body.get("AllowEmpty")))


def check_empty_tables(request: RestoreAll, tables: Iterable[TablePlan]) -> None:
    """Refuse to make tables empty unasked: clients would take that for their state."""
    if (empty := [each.name for each in tables if not each.timeline]) and not request.allows_empty:
        raise ValidationException(
            f"The archive has no items of {some(empty)}, for lack of point-in-time recovery or a "
            "backup. To restore them as empty tables, give --allow-empty (AllowEmpty in a request, "
            "spec.allowEmpty in a Restore)"
        )


def guarded_as(new: Table, source: Table) -> Table:
    """Give a table that is yet to be filled its source's own policy, tags, owner and lineage.

    Gateways hear of a change after the catalog does, so a policy that came later could be removed
    by a user whom it denies. A table whose job fails is kept with them, too.
    """
    owner = new.owner if source.owner is None else source.owner
    return new.changed(
        policies=policies_for(source, new.arn, None),
        tags=source.tags,
        owner=owner,
        inherited_lineage_id=source.lineage_id,
        letters_of=source.letters_of,
    )


def with_settings(filled: Table, source: Table, now: float) -> Table:
    """Give a restored table its source's settings.

    Call this before the table is served, but after it is filled, so its stream shows no items.
    """
    label = None if source.stream_view is None else stream_label(now)
    had = {each.name: each for each in source.global_indexes}
    indexes = tuple(
        replace(each, warm_throughput=had[each.name].warm_throughput)
        for each in filled.global_indexes
    )
    identifiers = {had[each.name].identifier: each.identifier for each in indexes}
    identifiers[source.identifier] = filled.identifier
    agreement = Agreement.of(source)
    expires_by = (without_outdated(source, agreement, now) if agreement else source).expires_by
    if source.replication or may_be_outdated(source):
        filled = marked(filled, RESTORED, Mark(region_of(source.arn), now))
    return filled.changed(
        global_indexes=indexes,
        warm_throughput=source.warm_throughput,
        stream=source.stream if label else None,
        latest_stream_label=label,
        stream_tags=source.stream_tags if label else (),
        time_to_live=None if expires_by is None else TimeToLive(expires_by, "ENABLED", now),
        table_class=source.table_class,
        deletion_protection=source.deletion_protection,
        barred_name=barred_name(source),
        tags=source.tags,
        policies=policies_for(source, filled.arn, label),
        insights=tuple(
            replace(each, identifier=identifiers[each.identifier], since=int(now * 1000))
            for each in source.insights
            if each.identifier in identifiers
        ),
    )


def policies_for(source: Table, arn: str, label: str | None) -> tuple[ResourcePolicy, ...]:
    """Return the source's policies, with that of its stream rewritten to name the new stream."""
    own = [each for each in source.policies if each.stream_label is None]
    old = source.latest_stream_label
    if label is None or old is None or (policy := source.policy_of(old)) is None:
        return tuple(own)
    text = for_new_stream(policy.document, source.arn, old, arn, label)
    return (replace(policy, document=text, stream_label=label), *own)
