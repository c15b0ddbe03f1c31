"""Corrects a catalog that has gone back in time, from the descriptions that partitions hold.

The supervisor sends the catalog's descriptions to all partitions, which would undo every change
that the surviving system replica has missed. So a partition that has kept its majority *confirms*
its table: its description is taken whole, and a new member of `Table` needs no rule here. Parts
that are provably newer are then taken from any description. Where neither decides, the choice that
keeps data wins, and a table that nothing confirms has its time to live switched off.
Descriptions from before a table's last undeletion count for nothing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from stator_core.engine.quorum_recovery.evidence import (
    DeletionEvent,
    NameTaken,
    deletion_reported,
    events_of,
    name_taken,
)
from stator_core.engine.quorum_recovery.record import OF_DELETED
from stator_core.engine.quorum_recovery.rewind import Notes
from stator_core.model.replicas.memberships import with_newer_replicas
from stator_core.model.tables.deleted import deletion_record, table_deleted
from stator_core.model.tables.deletion_order import furthest, name_order
from stator_core.model.tables.status import DELETED, table_active
from stator_core.model.tables.table import Index, Table

# The members of `Table` by what people call them.
SETTINGS: Final = {
    "resource policies": ("policies",),
    "tags": ("tags", "stream_tags"),
    "time to live": ("time_to_live",),
    "deletion protection": ("deletion_protection",),
    "point-in-time recovery": ("recovery_days",),
    "encryption key": ("sse", "key_name"),
    "indexes": ("global_indexes",),
    "stream": ("stream", "latest_stream_label"),
    "triggers": ("triggers",),
    "replicas": ("replication",),
    "capacity": ("billing_mode", "throughput", "on_demand_throughput", "warm_throughput"),
    "table class": ("table_class",),
    "contributor insights": ("insights",),
}
UNCONFIRMED: Final = "changes of its resource policies, tags and other settings may be lost"
NO_EXPIRY: Final = "time to live by {} is switched off, so enable it again if it is still wanted"
KEPT_ANEW: Final = "it may have been undeleted or changed near the loss, so its period begins again"
UNKNOWN_PERIOD_SECONDS: Final = 86_400


class Description(NamedTuple):
    """A table as a replica describes it.

    It `confirms` if it is the leader's, in a partition of the table that has kept its majority.
    """

    table: Table
    confirms: bool = False


@dataclass
class Corrections:
    """The whole corrected catalog. `deleted` are kept, or have only their streams left."""

    tables: dict[str, Table]
    deleted: dict[int, Table] = field(default_factory=dict)
    unconfirmed: set[str] = field(default_factory=set)
    notes: Notes = field(default_factory=Notes)
    events: list[DeletionEvent] = field(default_factory=list)


def corrections(
    recorded: Collection[Table],
    next_identifier: int,
    described: Iterable[Description],
    copied: Iterable[Table] = (),
    *,
    deleted: Iterable[Table] = (),
    kept_from: float,
) -> Corrections:
    """Compare the catalog's tables with the descriptions that their replicas report.

    `copied` is the supervisor's own copy of the catalog, which may be of any age. `deleted` are the
    catalog's deleted tables. `kept_from` is the present time.
    """
    known, copies = {it.identifier: it for it in recorded}, {it.table_id: it for it in copied}
    found = Corrections({}, {each.identifier: each for each in deleted})
    for table in [each for each in found.deleted.values() if each.is_kept]:  # A purge is final.
        known[table.identifier] = found.deleted.pop(table.identifier)
    reported: dict[int, list[Description]] = defaultdict(list)
    for each in described:
        # The catalog knows of the deletion of any other.
        if each.table.identifier in known or each.table.identifier >= next_identifier:
            reported[each.table.identifier].append(each)
    every = {key: [each.table for each in some] for key, some in reported.items()}
    every |= {key: [table, *every.get(key, ())] for key, table in known.items()}
    for last in sorted(map(furthest, every.values()), key=name_order, reverse=True):
        before, first_new = known.get(last.identifier), next_identifier
        others = [
            it for it in reported[last.identifier] if it.table.undeletions == last.undeletions
        ]
        if before is not None and before.undeletions < last.undeletions:
            before, first_new = None, 0
        if evidence := deletion_reported(before, last):
            found.events += events_of(evidence, before, is_kept=last.is_kept)
        if last.status == DELETED and last.deletion is not None:
            found.deleted[last.identifier] = _kept_anew(last, others, kept_from, found.notes)
            continue
        table = _newest(before, others, first_new).changed(deletion=last.deletion)
        table = _with_newer_settings(table, copy := copies.get(table.table_id, table))
        if copy.status != "DELETING":  # Or a deleted replica would pass for a sound plain table.
            table = with_newer_replicas(table, copy)
        table = _kept_anew(table, others, kept_from, found.notes)
        if last.status == DELETED:
            found.deleted[table.identifier] = table_deleted(table)
        elif taken := name_taken(table, found.tables.get(table.name)):
            if others:
                _keep_without_name(found, taken, kept_from)
            found.events += events_of(taken, table, is_kept=table.identifier in found.deleted)
        else:
            _keep(found, table, before, others)
    return found


def with_later_revision(table: Table, epoch: int) -> Table:
    """Raise the access revision above any that was lost, by the epoch of the recovery.

    A gateway may remember a lost one, and would ignore new policies until they had counted as far.
    A new table keeps its 0, by which the restore of a pool knows that it has not served.
    """
    is_new = table.status == "CREATING" and not table.access_revision
    return table if is_new else table.changed(access_revision=table.access_revision + epoch)


def _kept_anew(table: Table, others: Sequence[Description], now: float, notes: Notes) -> Table:
    """Give a kept table that nothing confirms its whole period again."""
    deletion = table.deletion
    if deletion is None or deletion.kept_until is None or _confirming(others):
        return table
    notes.add(table.name + OF_DELETED, KEPT_ANEW)
    until = deletion.kept_until + max(0, now - deletion.time)
    return table.changed(deletion=replace(deletion, kept_until=until))


def _keep_without_name(found: Corrections, taken: NameTaken, now: float) -> None:
    """Keep a table whose name another has taken.

    Its name was free, so it was deleted. But it may have been kept, and even undeleted.
    """
    table, until = taken.table, now + UNKNOWN_PERIOD_SECONDS
    unknown = deletion_record(table, now, "REQUESTED", taken.reason, until)
    deleting = table.changed(status="DELETING", deletion=table.deletion or unknown)
    if deleting.is_kept and not table.is_witness:
        found.deleted[table.identifier] = table_deleted(deleting)
        found.notes.add(table.name + OF_DELETED, KEPT_ANEW)


def _keep(
    found: Corrections, table: Table, before: Table | None, others: Sequence[Description]
) -> None:
    name, is_confirmed = table.name, any(each.confirms for each in others)
    found.tables[name] = table
    if table.status == "DELETING":
        return
    if before is None:
        found.notes.add(name, "the control store lacked it")
    elif differing := ", ".join(_differences(before, [table, *_confirming(others)])):
        found.notes.add(name, f"these were changed near the loss, so check them: {differing}")
    if is_confirmed:
        return
    found.unconfirmed.add(name)
    found.notes.add(name, UNCONFIRMED)
    if expires_by := table.expires_by:
        assert table.time_to_live is not None
        # Its time stays, so that the setting may be changed at once, and any later change wins.
        off = replace(table.time_to_live, status="DISABLED")
        found.tables[name] = table.changed(time_to_live=off)
        found.notes.add(name, NO_EXPIRY.format(expires_by))


def _confirming(others: Sequence[Description]) -> list[Table]:
    return [each.table for each in others if each.confirms]


def _newest(before: Table | None, others: Sequence[Description], next_identifier: int) -> Table:
    confirming, own = _confirming(others), [before] if before else []
    every = [*confirming, *own, *(each.table for each in others)]
    # One partition that serves proves that the table's restore or import has ended.
    table = min(every, key=lambda each: (each.fill is not None, not each.partitions_on_creation))
    is_deleted = any(each.status in ("DELETING", DELETED) for each in every)
    if before and not is_deleted and table == table_active(before) and before.fill is None:
        table = before  # Partitions hear of ACTIVE first, and some may not even exist yet.
    for other in every:
        table = _with_newer_parts(table, other)
    if before and before.recovery_days > table.recovery_days:
        timeline = table.archive_timeline or before.archive_timeline
        table = table.changed(archive_timeline=timeline, recovery_days=before.recovery_days)
    recorded = {index.identifier for each in own for index in each.global_indexes}
    indexes = [
        index
        for each in every
        for index in each.global_indexes
        if index.identifier in recorded or index.identifier >= next_identifier
    ]
    deleted = _deleted_indexes(before, confirming)
    indexes = [index for index in indexes if index.identifier not in deleted]
    table = _with_newest_indexes(table, indexes, confirming)
    # A partition is told of a deletion only once that is recorded.
    return table.changed(status="DELETING", fill=None) if is_deleted else table


def _deleted_indexes(before: Table | None, confirming: list[Table]) -> set[int]:
    """Return the recorded indexes that the confirming partitions lack, and so were deleted.

    All partitions know of an index that came with its table, or whose backfill is recorded.
    """
    if before is None or not confirming:
        return set()
    present = {index.name for each in confirming for index in each.global_indexes}
    known = (index for index in before.global_indexes if index.backfilling is not False)
    return {index.identifier for index in known if index.name not in present}


def _with_newer_parts(table: Table, other: Table) -> Table:
    if _stream_order(other) > _stream_order(table):
        label, tags = other.latest_stream_label, other.stream_tags
        table = table.changed(stream=other.stream, latest_stream_label=label, stream_tags=tags)
    return with_newer_replicas(_with_newer_settings(table, other), other)


def _with_newer_settings(table: Table, other: Table) -> Table:
    """Adopt what guards the table's items, and needs no work of its partitions."""
    if other.access_revision > table.access_revision:
        revision = other.access_revision
        table = table.changed(policies=other.policies, tags=other.tags, access_revision=revision)
    if _expiry_order(other) > _expiry_order(table):
        table = table.changed(time_to_live=other.time_to_live)
    if other.deletion_protection and not table.deletion_protection:
        table = table.changed(deletion_protection=True)
    return table


def _with_newest_indexes(table: Table, indexes: list[Index], confirming: list[Table]) -> Table:
    newest = {each.name: each for each in table.global_indexes if each in indexes}
    for index in indexes:
        newest[index.name] = max(newest.get(index.name, index), index, key=_index_order)
    present = {index.identifier for each in confirming for index in each.global_indexes}
    kept = tuple(
        index
        for index in newest.values()
        # All partitions have heard of an index that is past CREATING, so it was deleted since.
        if not confirming or index.identifier in present or index.status == "CREATING"
    )
    if kept == table.global_indexes:
        return table
    defined = [it for index in (*table.local_indexes, *kept) for it in index.defined_attributes]
    by_name = {each.name: each for each in (*table.key_attributes, *defined)}
    table = table.changed(global_indexes=kept, attribute_definitions=tuple(by_name.values()))
    return table_active(table) if table.status in ("ACTIVE", "UPDATING") else table


def _stream_order(table: Table) -> tuple[str, bool]:
    return table.latest_stream_label or "", table.stream_view is None


def _expiry_order(table: Table) -> tuple[float, bool]:
    return table.time_to_live.modified if table.time_to_live else 0.0, table.expires_by is None


def _index_order(index: Index) -> tuple[int, bool, bool, bool]:
    is_filled = index.backfilling is None
    return index.identifier, index.status == "DELETING", is_filled, bool(index.backfilling)


def _differences(recorded: Table, others: list[Table]) -> Iterator[str]:
    first, *rest = map(table_active, (recorded, *others))
    for setting, members in SETTINGS.items():
        if any(getattr(first, name) != getattr(each, name) for name in members for each in rest):
            yield setting
