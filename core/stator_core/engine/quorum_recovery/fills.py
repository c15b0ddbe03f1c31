"""Begins again the backfills, restores and imports that a recovery has interrupted.

Their progress is kept apart from what they have written, so after a recovery it may claim items
that are gone. An index gets a new identifier, which gives it empty partitions and new cursors. A
table is filled again in place, because what it holds may be the last copy.
"""

from __future__ import annotations

from collections.abc import Collection, Container, Iterable, Iterator
from dataclasses import replace
from typing import Final

from stator_core.engine.quorum_recovery.record import OF_DELETED, TableLoss
from stator_core.engine.quorum_recovery.rewind import Notes, Rewind
from stator_core.model.tables.table import Index, Table

UNFILLED: Final = "it was being created or filled, so check that it has all its items"
NO_PARTITIONS: Final = (
    "it lacks partitions, which were lost or deleted, so delete it or recover with --accept-empty"
)


def without_survivor(tables: Iterable[Table], covered: Container[int]) -> Iterator[TableLoss]:
    """Yield what is being filled and lacks a partition, which the planner would create empty.

    A plan has no step for these, since such a gap looks like a partition that is yet to be created.
    """
    for table in tables:
        if table.status == "DELETING" or not table.partitions_on_creation:
            continue
        if table.fill and table.identifier not in covered:
            yield TableLoss(table.name, table.name, 0)
        for index in table.global_indexes:
            if (table.fill or table.is_filling(index)) and index.identifier not in covered:
                yield TableLoss(f"{table.name}/{index.name}", table.name, 0)


def restarted(
    table: Table,
    rewind: Rewind,
    lost_since: dict[str, float],
    covered: Container[int],
    identifiers: Iterator[int],
    *,
    has_survivor: bool,
) -> Table:
    """Return the table with its fills at their beginning, and note them.

    `lost_since` has the time of each `TableLoss` by its name. `covered` are the identifiers of the
    tables and indexes that have a whole replica for every hash. `has_survivor` says that the table
    has one for some.
    """
    name, has_partitions = table.name, table.identifier in covered
    if not rewind.concerns(name):
        return table
    if table.status == "DELETING":
        # A last backup of emptied partitions would hide what the archive has of the table.
        is_emptied = lost_since.get(name) == 0
        return table if has_partitions and not is_emptied else table.unarchived()
    if table.status == "CREATING" and not table.undeletions:
        rewind.note(name, UNFILLED)
        return _refilled(table, identifiers, may_have_served=name in rewind.unconfirmed)
    if not has_partitions:
        rewind.note(name, NO_PARTITIONS)
    elif lost_since.get(name) == 0:
        rewind.note(name, "it may lack items of any age, so restore it again")

    def is_incomplete(index: Index) -> bool:
        since = lost_since.get(f"{name}/{index.name}") if index.identifier in covered else 0
        if index.status == "CREATING":
            return since is not None or name in rewind.lost_writes
        # Without a survivor an empty index is right, and a backfill would prevent a deletion.
        return index.status != "DELETING" and since == 0 and has_survivor

    if not (incomplete := [each.name for each in table.global_indexes if is_incomplete(each)]):
        return table
    rewind.note(name, f"the backfill of {', '.join(incomplete)} begins again")
    if not has_partitions:
        rewind.note(name, "that cannot end, nor the table be deleted, before such a recovery")
    renewed = _with_new_indexes(table, incomplete, identifiers)
    return renewed if table.status == "CREATING" else renewed.changed(status="UPDATING")


def restarted_kept(
    table: Table,
    notes: Notes,
    lost_since: dict[int, float],
    covered: Container[int],
    identifiers: Iterator[int],
) -> Table:
    """Return a kept table whose doubtful indexes are filled again, since no check repairs them."""
    if table.deletion is None or not table.is_kept:
        return table
    # A table that was being filled has the time 0 also with a survivor, and is known as unfinished.
    is_emptied = lost_since.get(table.identifier) == 0 and not table.is_being_filled
    if is_emptied or table.identifier not in covered:
        notes.add(table.name + OF_DELETED, "it lacks a partition, so it cannot be undeleted")
        is_lost = is_emptied or table.deletion.is_partly_lost
        # A last backup of emptied partitions would hide what the archive has of the table.
        return table.unarchived().changed(deletion=replace(table.deletion, is_partly_lost=is_lost))
    doubtful = [
        each.name
        for each in table.global_indexes
        if each.status != "DELETING"
        if {table.identifier, each.identifier} & lost_since.keys() or each.identifier not in covered
    ]
    return _with_new_indexes(table, doubtful, identifiers)


def _refilled(table: Table, identifiers: Iterator[int], *, may_have_served: bool) -> Table:
    """Return a table that is set back to be filled again.

    Its indexes are deferred, because writing an item again would give them no change.

    The protection keeps a failed job from deleting the table. The job lifts it when it succeeds,
    and that of a pool's restore sets the stream and the time to live again. Another Region fills
    a replica.
    """
    if table.fill is None or not table.fill.partitions or table.replication is not None:
        return table
    names = [each.name for each in table.global_indexes]
    return _with_new_indexes(table, names, identifiers).changed(
        fill=replace(table.fill, is_done=False, defers_indexes=bool(table.indexes)),
        deletion_protection=table.deletion_protection or may_have_served or table.fill.is_done,
        stream=None,
        latest_stream_label=None,
        time_to_live=None,
    )


def _with_new_indexes(table: Table, names: Collection[str], identifiers: Iterator[int]) -> Table:
    new = {it.identifier: next(identifiers) for it in table.global_indexes if it.name in names}
    backfilling = None if table.status == "CREATING" and not table.undeletions else False
    indexes = (
        replace(
            each,
            identifier=new[each.identifier],
            status="CREATING",
            backfilling=backfilling,
            is_filled=False,
        )
        if each.identifier in new
        else each
        for each in table.global_indexes
    )
    insights = (
        replace(each, identifier=new.get(each.identifier, each.identifier))
        for each in table.insights
    )
    return table.changed(global_indexes=tuple(indexes), insights=tuple(insights))
