"""What else a request needs if it reaches items outside their table: in its dead letters.

They hold whole items, also earlier ones, under keys of their own. Invariant: whoever reads, writes
or copies them may scan their source and read its stream, whatever the keys and attributes. They
may be the only copy, so whoever changes or deletes them may do the same to their source.
Where the source is not known, only administrators may.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from stator_core.features.access.authorization.items import selection
from stator_core.features.access.authorization.required import (
    ARCHIVED_TABLE,
    KEPT_TABLE,
    ON_ITEMS,
    ONLY_ADMINISTRATORS,
    TABLE,
    Permission,
    TableLookup,
    policy_in_force,
)
from stator_core.features.triggers import dead_letters
from stator_core.features.triggers.dead_letters import Source
from stator_core.model.policies.context import SELECT
from stator_core.model.tables.arn import stream_arn
from stator_core.model.tables.description import stream_label
from stator_core.model.tables.table import Table

_REACH_ITEMS: Final = frozenset(
    f"dynamodb:{action}"
    for action in (
        *ON_ITEMS,
        *("BatchGetItem", "ConditionCheckItem", "SearchVectors", "StartBulkPutItems"),
        *("PartiQLSelect", "PartiQLInsert", "PartiQLUpdate", "PartiQLDelete"),
        *("GetShardIterator", "GetRecords", "EnableKinesisStreamingDestination"),
        *("CreateBackup", "ExportTableToPointInTime", "CreateTableReplica"),
        *("RestoreTableFromBackup", "RestoreTableToPointInTime", "StatorUndeleteTable"),
    )
)
_CHANGE: Final = frozenset(
    f"dynamodb:{action}"
    for action in (
        *("PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "StartBulkPutItems"),
        *("PartiQLInsert", "PartiQLUpdate", "PartiQLDelete"),
        *("UpdateTable", "UpdateTimeToLive", "DeleteTable", "DeleteTableReplica"),
        *("UpdateContinuousBackups", "DeleteBackup", "StatorPurgeTable"),
        *("PutResourcePolicy", "DeleteResourcePolicy"),
    )
)
_OF_SOURCE: Final = (
    ". The table {} holds its items, so that needs dynamodb:Scan on it and dynamodb:GetRecords on "
    "its stream, without conditions on keys or attributes"
)
_OF_A_CHANGE: Final = ". The table {} holds its items, so a change needs the same permission on it"
_OF_AN_UNKNOWN_SOURCE: Final = (
    ". It may hold items of a table whose policy is not known, such as a deleted one. Ask an "
    "administrator to read or delete it, or use `stator triggers dead-letters`"
)


def on_sources(needs: Iterable[Permission], table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions that these need besides, on the sources of dead letters."""
    reaching = {
        (need.member, need.resource, need.action): need
        for need in needs
        if dead_letters.SUFFIX in need.resource
        and (need.action in _REACH_ITEMS or need.action in _CHANGE)
    }
    return [
        replace(each, member=need.member)
        for need in reaching.values()
        for each in _on_sources(need, table_lookup)
    ]


def _on_sources(need: Permission, table_lookup: TableLookup) -> Iterator[Permission]:
    name, _, part = need.resource.partition(":table/")[2].partition("/")
    if not name.endswith(dead_letters.SUFFIX):
        return
    note = _OF_SOURCE.format(name)
    region = need.lookup.region if need.lookup else ""
    if table_lookup.is_remote or region not in ("", table_lookup.region):
        yield from _in_another_region(need, name, part, note, table_lookup)
        return
    sources, are_known = _sources_of(need, name, part, table_lookup)
    for source in sources:
        # The source may be dead letters too.
        if need.action in _REACH_ITEMS:
            reading = [replace(each, note=note) for each in _reading(source)]
            yield from reading + on_sources(reading[:1], table_lookup)
        if need.action in _CHANGE:
            same = _same_change(need, source.arn, name, part)
            if not part:
                same.table, same.tags = source, source.tags
                same.policy = policy_in_force(source, None)
            yield from (same, *on_sources([same], table_lookup))
    if not are_known:
        yield _for_administrators(need)


def _sources_of(
    need: Permission, name: str, part: str, table_lookup: TableLookup
) -> tuple[list[Table], bool]:
    """Return the living and deleted tables whose items a need may reach, and if those are all."""
    namesakes = _named_in(name, table_lookup)
    reached = _reached(need, name, part, table_lookup)
    if not reached:  # A table that is missing here has no items, or has only just been made.
        return namesakes, not (part or need.lookup)
    # With other keys it is somebody's own table of such a name.
    letters = [table for table in reached if table.key_names == dead_letters.KEYS]
    sources = [[it for it in namesakes if Source.of(it).owns(table)] for table in letters]
    return [source for its in sources for source in its], all(sources)


def _reached(need: Permission, name: str, part: str, table_lookup: TableLookup) -> list[Table]:
    """Return the known tables of this name that a need may be about."""
    present, kind = table_lookup.find(name), need.lookup and need.lookup.kind
    if kind == KEPT_TABLE:
        tables = filter(None, (present, *table_lookup.deleted()))
        return [table for table in tables if table.name == name and table.is_kept]
    return [present] if present and kind != ARCHIVED_TABLE and _is_of(present, part) else []


def _is_of(table: Table, part: str) -> bool:
    """Return whether a part is this table's. Streams and backups outlive earlier namesakes."""
    match part.split("/"):
        case ["stream", label]:
            return label >= stream_label(table.created)
        case ["backup", dated]:
            return dated >= f"{int(table.created * 1000):014d}"
    return True


def _named_in(name: str, table_lookup: TableLookup) -> list[Table]:
    """Return the living and deleted tables that dead letters of this name may be named after."""
    names = table_lookup.names() if _may_be_cut(name) else [dead_letters.source_name(name)]
    known = filter(None, (*table_lookup.deleted(), *map(table_lookup.find, names)))
    tables = {table.identifier: table for table in known}
    return [table for table in tables.values() if dead_letters.is_named_after(name, table.name)]


def _may_be_cut(name: str) -> bool:
    return len(name) == dead_letters.NAME_CHARACTERS_MAX


def _reading(source: Table) -> Iterator[Permission]:
    """Yield the permissions to read all of a table. Earlier streams must only not be denied."""
    yield Permission(
        "dynamodb:Scan",
        source.arn,
        {SELECT: selection(False)},
        source.tags,
        policy_in_force(source, None),
        source,
        is_of_any_item=True,
    )
    latest = source.latest_stream_label or "*"
    for label in dict.fromkeys((latest, *(it.stream_label or latest for it in source.policies))):
        yield Permission(
            "dynamodb:GetRecords",
            stream_arn(source.arn, label),
            policy=policy_in_force(source, label),
            table=source,
            is_implied=label != latest,
            is_of_any_item=True,
        )


def _same_change(need: Permission, source_arn: str, name: str, part: str) -> Permission:
    """Return the permission for this change on the source, or on such a backup or stream of it."""
    return Permission(
        need.action,
        f"{source_arn}/{part}" if part else source_arn,
        need.keys,
        is_implied=need.is_implied,
        implied_by=need.implied_by,
        is_of_any_item=need.action in _REACH_ITEMS,
        note=_OF_A_CHANGE.format(name),
    )


def _in_another_region(
    need: Permission, name: str, part: str, note: str, table_lookup: TableLookup
) -> Iterator[Permission]:
    source = dead_letters.source_name(name)
    arn = f"{need.resource.partition(':table/')[0]}:table/{source}"
    if _may_be_cut(name):
        yield _for_administrators(need)
    if need.action in _REACH_ITEMS:
        scan = Permission("dynamodb:Scan", arn, {SELECT: selection(False)}, is_of_any_item=True)
        yield table_lookup.looked_up(replace(scan, note=note), TABLE, source, need.region)
        yield Permission(
            "dynamodb:GetRecords", stream_arn(arn, "*"), is_of_any_item=True, note=note
        )
    if need.action in _CHANGE:
        same = _same_change(need, arn, name, part)
        yield same if part else table_lookup.looked_up(same, TABLE, source, need.region)


def _for_administrators(need: Permission) -> Permission:
    policy, note = ONLY_ADMINISTRATORS, _OF_AN_UNKNOWN_SOURCE
    return Permission(need.action, need.resource, policy=policy, is_implied=True, note=note)
