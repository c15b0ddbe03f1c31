"""The states of a deleted table, and the way back. Each step is one write to the catalog.

    DELETING -> DELETED, kept -> DELETED, collected, with only its streams -> no record
                     `-> CREATING -> ACTIVE

A DELETED table has given up its name, and no client sees it. Every table is *kept* first, if only
for a period of 0. It then has its items, indexes, policies and key, but nothing acts on its
settings. Undeleting makes a new table, with a new TableId, of the same identifiers, so no item
moves.

Invariant: no item goes before the record that collects its table, and that record is final.

A kept table is not renamed to a hidden name: a feature that forgot to skip it would serve, expire
or bill it. It keeps all its copies, so that an undeletion has nothing to copy. It has no units, so
its small partitions may merge, and split again after an undeletion.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_core.model.tables.deletion import (
    FORMER_TABLES_MAX,
    Cause,
    Deletion,
    FormerTable,
    Undeletion,
)
from stator_core.model.tables.description import next_stream_label
from stator_core.model.tables.former import arn_with_name, former_tables
from stator_core.model.tables.replication import PARTED_BY_LEAVING
from stator_core.model.tables.revisions import in_force
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Fill, Index, Table, TableTrigger

KINESIS_DRAIN_SECONDS: Final = 10.0


def deletion_record(
    table: Table, now: float, cause: Cause, reason: str, kept_until: float
) -> Deletion:
    """Record a living table's deletion, with the settings that the deletion ends."""
    return Deletion(
        now,
        cause,
        reason,
        kept_until,
        is_unfinished=table.status == "CREATING" and not in_force(table).is_served,
        recovery_days=table.recovery_days,
        was_replica=table.replication is not None,
        had_kinesis=any(each.stream_label is None for each in table.triggers),
    )


def table_deleted(table: Table) -> Table:
    """Return a table once it has given up its name. Its streams end, and nothing expires.

    It goes on feeding the archive until its last backup is whole, and Kinesis while it is kept.
    """
    assert table.status == "DELETING"
    return table.changed(status=DELETED, change_under_way=None, replication=None)


def feeds_kinesis(deleted: Table) -> bool:
    """Return whether a deleted table still sends its last changes to a Kinesis destination."""
    assert deleted.deletion is not None
    return not deleted.deletion.is_partly_lost and _of_streams(deleted) != deleted.triggers


def awaits_kinesis(kept: Table, now: float) -> bool:
    """Return whether its last changes have had less time to leave than a Disable gives them."""
    assert kept.deletion is not None
    return feeds_kinesis(kept) and now < kept.deletion.time + KINESIS_DRAIN_SECONDS


def _of_streams(table: Table) -> tuple[TableTrigger, ...]:
    return tuple(each for each in table.triggers if each.stream_label is not None)


def table_purged(table: Table) -> Table:
    """Return a kept table as collected: its items and indexes are to go, and its streams stay."""
    assert table.status == DELETED
    assert table.deletion is not None
    return table.unarchived().changed(
        deletion=replace(table.deletion, kept_until=None),
        triggers=_of_streams(table),
        global_indexes=tuple(replace(each, status="DELETING") for each in table.global_indexes),
    )


def table_undeleted(kept: Table, name: str, table_id: str, now: float) -> Table:
    """Return the CREATING table that a kept one becomes. A stream that was on begins anew."""
    assert kept.status == DELETED
    assert kept.is_kept
    assert kept.deletion is not None
    last_label = kept.latest_stream_label or ""
    is_unfinished = kept.deletion.is_unfinished
    return kept.changed(
        name=name,
        table_id=table_id,
        arn=arn_with_name(kept, name),
        status="CREATING",
        created=now,
        latest_stream_label=next_stream_label(kept, now)
        if kept.stream
        else kept.latest_stream_label,
        time_to_live=None,
        triggers=tuple(trigger.ended_with(last_label) for trigger in _of_streams(kept)),
        # A job may have deferred the indexes. A local one has no status that could say so.
        fill=Fill(is_done=True) if is_unfinished and kept.local_indexes else None,
        global_indexes=tuple(
            _backfilled(each) if is_unfinished else each for each in kept.global_indexes
        ),
        parted=PARTED_BY_LEAVING if kept.deletion.was_replica else kept.parted,
        deletion=None,
        undeletion=Undeletion(kept.undeletions + 1, kept.first_table_id, _former(kept, now)),
    )


def _backfilled(index: Index) -> Index:
    """Return an index that came with its table as one that is filled while the table serves."""
    if index.status == "DELETING" or index.backfilling is not None:
        return index
    return replace(index, status="CREATING", backfilling=True)


def may_be_renamed(kept: Table, now: float) -> bool:
    """Return whether, after a new name now, the next undeletion forgets only expired streams."""
    forgotten = _former(kept, now)[: 1 - FORMER_TABLES_MAX]
    return all(now - each.undeleted >= 2 * STREAM_RETENTION_SECONDS for each in forgotten)


def _former(kept: Table, now: float) -> tuple[FormerTable, ...]:
    """Return the former tables with the kept one added.

    It replaces the last entry if that has its name, or had no stream of its own.
    """
    earlier = former_tables(kept)
    labels = ["", *(each.latest_stream_label for each in earlier)]
    if earlier and (earlier[-1].name == kept.name or labels[-1] == labels[-2]):
        earlier = earlier[:-1]
    last = FormerTable(kept.name, kept.table_id, kept.latest_stream_label or "", now)
    return (*earlier, last)[-FORMER_TABLES_MAX:]
