"""Compares a Table with its pool's record: is its spec the same, edited, or perhaps older? Pure.

Invariant: an edit's revision is in the object before the pool gets it, and any other spec's only
afterwards. So wherever the operator stops, an edit stays an edit and an old copy stays one.

Generations alone cannot order specs, because a few edits would take an old copy past the pool's.
The revision is not in the status, which is written last and which Velero loses.

An object without the annotation is judged by its generation. Within a namespace, a second Table of
the same `tableName` takes the table while the first is absent.
"""

from __future__ import annotations

from dataclasses import replace

from stator_core.features.operator_api.specs import losses
from stator_core.features.operator_api.specs.holder import Claim, Holder, Origin
from stator_core.model.tables.owner import POOL
from stator_operator.kubernetes.applied import digest
from stator_operator.pools.planning.actions import Waiting
from stator_operator.tables.last_seen import LastSeen
from stator_operator.tables.object import (
    ACCEPT_LOSS_ANNOTATION,
    START_EMPTY_ANNOTATION,
    SupervisorEntry,
    TableObject,
)


def is_sent(table: TableObject, entry: SupervisorEntry) -> bool:
    """Return whether the pool has this very spec, for the table that it has now."""
    if (entry.object_uid, entry.generation) != (table.uid, table.generation) or entry.is_deleting:
        return False
    holder = entry.holder
    is_same = holder.digest == table.digest and holder.table_id in ("", entry.table_id)
    return is_same and not (holder.withheld and table.accepted_loss == _loss_id(entry))


def _loss_id(entry: SupervisorEntry) -> str:
    """Return the value that accepts a loss, which fits only this table's present record.

    The revision alone would not do: it begins again in a restored pool and for a new table.
    """
    holder = entry.holder
    record = {"table": entry.table_id, "object": holder.uid, "spec": holder.digest}
    return f"{holder.revision}-{digest(record).hex()[:12]}"


def is_behind(table: TableObject, entry: SupervisorEntry) -> bool:
    """Return whether the pool has heard from a later state of this object.

    A spec may reach the pool without a revision, so the generation counts too for the same UID.
    """
    is_earlier = table.generation < entry.generation
    if not table.seen.revision:
        return is_earlier
    is_rewound = is_earlier and entry.object_uid == table.uid
    return is_rewound or table.seen.revision < entry.holder.revision


def why_outdated(table: TableObject, entry: SupervisorEntry) -> str | None:
    """Return why the object's deletion policies do not count for the table."""
    holder = entry.holder
    if entry.description is not None and holder.table_id not in ("", entry.table_id):
        return "it is newer than this Table's"
    if is_behind(table, entry) or {losses.PROTECTION, losses.DELETION} & {*holder.withheld}:
        return "the pool has seen a later state of this Table"
    return None


def next_claim(table: TableObject, entry: SupervisorEntry) -> tuple[Claim, LastSeen]:
    """Return what accompanies the spec, and what the object must note before it is sent."""
    holder, seen, origin = entry.holder, table.seen, Origin.UNKNOWN
    revision = _next_revision(seen, holder, table.generation)
    mirrored = _unsent_mirrored(seen, holder)
    if _continues_record(table, entry):
        seen = replace(seen, revision=revision, generation=table.generation, mirrored=mirrored)
        origin = Origin.EDITED
    elif _is_old_copy(table, entry, holder):
        origin = Origin.OUTDATED
    elif table.generation == 1 and not table.has_manifest and seen.table_id == entry.table_id:
        origin = Origin.MIRRORED
    if table.accepted_loss == _loss_id(entry):
        origin = Origin.CONFIRMED
    namespace = table.namespace if table.is_of_team else POOL
    claim = Claim(
        namespace, table.name, revision, table.digest, entry.table_id, origin, table.deletes
    )
    return replace(claim, mirrored=mirrored), seen


def seen_mirrored(table: TableObject, entry: SupervisorEntry, written: dict[str, str]) -> LastSeen:
    """Return what the object is to note in the write that mirrors the parts with these digests."""
    seen, holder, generation = table.seen, entry.holder, table.generation + 1
    if not _continues_record(table, entry):
        return seen
    mirrored = _unsent_mirrored(seen, holder) | written
    revision = _next_revision(seen, holder, generation)
    return replace(seen, revision=revision, generation=generation, mirrored=mirrored)


def _continues_record(table: TableObject, entry: SupervisorEntry) -> bool:
    """Return whether the object has the spec that the pool knows, or one that came of it."""
    may_be_edit = (
        table.seen.revision or table.generation > entry.generation or is_sent(table, entry)
    )
    return entry.object_uid == table.uid and bool(may_be_edit) and not is_behind(table, entry)


def _next_revision(seen: LastSeen, holder: Holder, generation: int) -> int:
    """Return a revision after the pool's. A generation keeps the one that it was given."""
    noted = seen.revision if seen.generation == generation else seen.revision + 1
    return max(holder.revision + 1, noted)


def _unsent_mirrored(seen: LastSeen, holder: Holder) -> dict[str, str]:
    return seen.mirrored if seen.revision > holder.revision else {}


def _is_old_copy(table: TableObject, entry: SupervisorEntry, holder: Holder) -> bool:
    """Return whether the object is an old copy of the one that the pool knows.

    A bare manifest is not: it is what somebody wants now. A new table's revisions may begin again.
    """
    if entry.object_uid == table.uid and is_behind(table, entry):
        return True
    if not (holder.name and holder.uid):
        return False
    if (table.seen.table_id or table.table_id) not in (None, entry.table_id):
        return True
    return bool(table.seen.revision and (is_behind(table, entry) or holder.withheld))


def may_keep_indexes(table: TableObject, entry: SupervisorEntry) -> bool:
    """Return whether the pool may withhold the deletion of indexes that this spec lacks."""
    origin = next_claim(table, entry)[0].origin
    if origin is Origin.CONFIRMED:
        return False
    if entry.description is not None and entry.description.get("Replicas"):
        return True
    is_same_table = entry.holder.table_id in ("", entry.table_id)
    return not (origin is Origin.EDITED and is_same_table) or bool(entry.holder.withheld)


def seen_now(table: TableObject, entry: SupervisorEntry | None) -> LastSeen:
    """Return what the object is to note after the pool's answer."""
    if table.is_ending:
        return table.seen
    if entry is None or not is_sent(table, entry):
        return replace(table.seen, table_id=table.seen.table_id or table.table_id or "")
    revision = entry.holder.revision
    table_id = entry.table_id or table.seen.table_id or table.table_id or ""
    return LastSeen(revision, table.generation, table_id, table.seen.pool)


def follows_deletion(table: TableObject, entry: SupervisorEntry) -> bool:
    """Return whether a client or another Region has deleted this object's table."""
    holder = entry.holder
    is_gone = entry.table_status in (None, "DELETING")
    return is_gone and holder.is_final and holder.uid == table.uid


def missing_table(table: TableObject, entry: SupervisorEntry) -> Waiting | None:
    """Return why no empty table may be created for this object."""
    if entry.description is not None:
        return None
    absent = f"pool {table.pool} has no table {table.table_name}"
    remedy = "bring it back with `kubectl stator undelete` or a restore. To start empty instead,"
    if table.must_exist:
        return Waiting("TableMissing", f"{absent}: {remedy} set adoptionPolicy to AdoptOrCreate")
    holder, cause = entry.holder, "it has existed"
    lost = table.seen.table_id or table.table_id
    if holder.table_id and holder.namespace == (table.namespace if table.is_of_team else POOL):
        if holder.deleted_at is None and not entry.is_deleting:
            lost = holder.table_id
        elif holder.deleted_at and holder.name != table.name and not holder.is_final:
            lost, cause = holder.table_id, f"it had one until Table {holder.name} was deleted"
    if not lost or lost == table.starts_empty:
        return None
    annotation = f"annotate this Table {START_EMPTY_ANNOTATION}={lost}"
    return Waiting("TableMissing", f"{absent}, though {cause}: {remedy} {annotation}")


def missing_storage(table: TableObject) -> Waiting | None:
    """Return why no pool may be created: its empty claims would keep out those of a restore."""
    if (lost := table.seen.table_id or table.table_id) in (None, table.starts_empty):
        return None
    return Waiting(
        "TableMissing",
        f"StoragePool {table.pool} and its volumes are missing: restore them. For an empty pool,"
        f" annotate this Table {START_EMPTY_ANNOTATION}={lost} instead. Set adoptionPolicy to"
        " Adopt first if you will restore the table from an archive",
    )


def withheld_changes(table: TableObject, entry: SupervisorEntry | None) -> Waiting | None:
    """Return why the pool does not carry out all of the spec that it was just sent."""
    if entry is None or entry.object_uid != table.uid or table.is_ending:
        return None
    if not entry.holder.withheld:
        return None
    withheld = ", ".join(entry.holder.withheld)
    return Waiting(
        "ChangesWithheld",
        f"this spec may be older than its table, so it does not {withheld}. To keep that as it is,"
        " write it into the spec as the table has it. To go ahead, annotate this Table"
        f" {ACCEPT_LOSS_ANNOTATION}={_loss_id(entry)}",
    )
