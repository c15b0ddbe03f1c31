"""Which tables a recovery copies, and what each copy and its source become.

Invariant: a copy has a new TableId, and nothing that deletes or sends. So no feature has to doubt
its own records.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

import orjson

from stator_core.engine.system_partition.records import SYSTEM_IDENTIFIER
from stator_core.features.backups.requests import restore_all
from stator_core.model.policies.documents import CLOSED
from stator_core.model.replicas import lost_replicas
from stator_core.model.tables.deleted import deletion_record, table_deleted
from stator_core.model.tables.deletion import NO_END, Undeletion
from stator_core.model.tables.deletion_stage import Stage, stage_of
from stator_core.model.tables.former import arn_with_name
from stator_core.model.tables.revisions import in_force
from stator_core.model.tables.status import is_of_rehearsal, table_active
from stator_core.model.tables.table import Fill, ResourcePolicy, Table

UNFINISHED_PREFIX: Final = "stator-recovery."
NAME_CHARACTERS_MAX: Final = 255
KEPT_SECONDS_MIN: Final = 86_400  # A table that seems deleted may have been undeleted since.
REPLACED: Final = "a recovery has copied it, and it stays until that is accepted"
NOT_SERVING: Final = "the survivors of a lost quorum had it as deleted or unfinished"


def latest_tables(
    catalog: Iterable[Table], next_identifier: int, described: Iterable[Table]
) -> list[Table]:
    """Return the greatest revision of each table that has items for clients.

    The catalog may have missed changes, and so may any replica.
    """
    tables = {table.identifier: table for table in catalog}
    for table in described:
        known = tables.get(table.identifier)
        is_new = known is None and table.identifier >= next_identifier
        if is_new or (known is not None and table.revision > known.revision):
            tables[table.identifier] = table
    return sorted(filter(_has_items, tables.values()), key=lambda table: table.identifier)


def _has_items(table: Table) -> bool:
    if table.identifier == SYSTEM_IDENTIFIER or stage_of(table) is Stage.PURGED:
        return False
    if table.deletion is not None and table.deletion.is_partly_lost:
        return False
    is_scratch = is_of_rehearsal(table) or unfinished_plan(table) is not None
    return not (is_scratch or table.is_witness)


def serving_identifiers(tables: Sequence[Table]) -> set[int]:
    """Return the tables that are to serve. Only a deletion frees a name for a later table."""
    living = (table for table in tables if in_force(table).status in ("ACTIVE", "UPDATING"))
    by_name = {table.name: table for table in sorted(living, key=lambda table: table.revision)}
    return {table.identifier for table in by_name.values()}


def unfinished_name(plan_id: str, source: Table) -> str:
    return f"{UNFINISHED_PREFIX}{plan_id}.{source.identifier}"


def unfinished_plan(table: Table) -> str | None:
    """Return the id of the recovery that was filling this table, if one was."""
    if not table.name.startswith(UNFINISHED_PREFIX) or in_force(table).is_served:
        return None
    return table.name.removeprefix(UNFINISHED_PREFIX).partition(".")[0]


def closed(table: Table, source: Table) -> Table:
    """Close a table to all but administrators, because it has its source's items by another name.

    Policies that withhold the source's name do not cover it. The source's statements stay behind
    the Deny, for the administrator who opens it.
    """
    document = orjson.loads(source.policy_text(None) or "{}")
    statements = document.get("Statement", [])
    kept = statements if isinstance(statements, list) else [statements]
    text = orjson.dumps({"Version": "2012-10-17"} | document | {"Statement": [CLOSED, *kept]})
    return table.changed(policies=(ResourcePolicy(text.decode(), "1"),))


def differ_only_in_access(before: Table, after: Table) -> bool:
    names = "policies", "policy_deletions", "tags", "stream_tags", "has_guard"
    return after.changed(**{name: getattr(before, name) for name in names}) == before


def name_of_copy(source: Table, plan_id: str) -> str:
    """A copy of a global table would diverge from the other Regions in silence under its name."""
    if source.replication is None:
        return source.name
    ending = f"-recovered-{plan_id}"
    return source.name[: NAME_CHARACTERS_MAX - len(ending)] + ending


def serving_copy(filled: Table, source: Table, name: str, table_id: str, now: float) -> Table:
    """Return a filled table under its name, with its source's settings.

    Its partitions know it under the name that it was filled under, so it counts as undeleted.
    """
    quiet = source.changed(time_to_live=None, replication=None, parted=None)
    if source.replication is not None:
        quiet = closed(quiet.changed(arn=arn_with_name(source, name), marks={}), source)
        quiet = quiet.changed(stream=None, latest_stream_label=None)
    named = filled.changed(name=name, arn=quiet.arn, table_id=table_id, fill=Fill(is_done=True))
    return table_active(restore_all.with_settings(named, quiet, now)).changed(
        undeletion=Undeletion(1, filled.first_table_id),
        owner=source.owner,
        barred_name=lost_replicas.barred_name(source),
        has_guard=source.has_guard,
        letters_of=source.letters_of,
        parted=source.parted if source.replication is None else None,
        replaces=source.table_id if source.replication is None else None,
        inherited_lineage_id=source.lineage_id if source.replication is None else None,
    )


def stems_from(table: Table, source: Table) -> bool:
    """Return whether a table with the `name_of_copy` is that copy, or a later recovery's of it.

    A new table has another lineage, and one from the archive does not count as undeleted. The copy
    of a global table inherits no lineage, but its name has the recovery's id.
    """
    is_related = source.replication is not None or table.lineage_id == source.lineage_id
    return is_related and table.undeletion is not None


def kept_copy(copy: Table, source: Table, now: float) -> Table:
    """Return a `serving_copy` as a kept table, because its source did not serve."""
    deletion = source.deletion or deletion_record(source, now, "REQUESTED", NOT_SERVING, now)
    until = max(deletion.kept_until or now, now + KEPT_SECONDS_MIN)
    deletion = replace(deletion, kept_until=until, is_unfinished=False)
    quiet = copy.changed(stream=None, latest_stream_label=None, replaces=None)
    own_policies = tuple(policy for policy in copy.policies if policy.stream_label is None)
    return table_deleted(quiet.changed(status="DELETING", deletion=deletion, policies=own_policies))


def replaced(source: Table, now: float) -> Table:
    """Return a source as a kept table that cannot be undeleted, and that only a person purges."""
    deletion = deletion_record(source, now, "REQUESTED", REPLACED, NO_END)
    deletion = replace(deletion, is_unfinished=False, is_partly_lost=True)
    dropped = source.changed(status="DELETING", fill=None, deletion=deletion)
    return table_deleted(dropped).unarchived()


def with_new_indexes(table: Table, identifiers: Mapping[int, int]) -> Table:
    """Return a table whose indexes are filled again, each under the identifier given for it."""
    indexes = (
        replace(
            index,
            identifier=identifiers[index.identifier],
            status="CREATING",
            backfilling=False,
            is_filled=False,
        )
        if index.identifier in identifiers
        else index
        for index in table.global_indexes
    )
    insights = (
        replace(insight, identifier=identifiers.get(insight.identifier, insight.identifier))
        for insight in table.insights
    )
    status = "UPDATING" if table.status == "ACTIVE" else table.status
    return table.changed(status=status, global_indexes=tuple(indexes), insights=tuple(insights))


def notes(source: Table, name: str) -> Iterator[str]:
    """Yield a sentence for each thing of a serving source that waits for a person."""
    if source.expires_by:
        yield f"{name}: time to live by {source.expires_by} is off until you switch it on."
    if source.triggers:
        yield f"{name}: its triggers and Kinesis destination send nothing until you enable them."
    if source.replication is not None:
        yield f"{name}: its resource policy refuses all but administrators, until one changes it."
    elif source.stream_view:
        yield f"{name}: it has a new stream, and the records of the old one cannot be read."
