"""Gives the tables, backups, windows, exports and triggers of 0.5.0 the owners that it inferred.

    holder/TABLE          its "namespace" had the table, whatever the prefixes said
    deleted-by/TABLE_ID   so had this "namespace" a deleted table, and its "name" if that is there
    teams/prefixes        all other names went with their prefixes

Earlier releases recorded neither namespaces nor prefixes. Their tables stay without an owner until
their Tables are next reconciled.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from stator_core.features.backups.archive.timelines import OUTDATED_COPY
from stator_core.features.triggers import dead_letters
from stator_core.json_types import Json
from stator_core.model.tables import table as descriptors
from stator_core.model.tables.former import former_tables
from stator_core.model.tables.owner import POOL
from stator_core.model.tables.status import SCRATCH
from stator_core.model.tables.table import Table
from stator_node.engine.tables.catalog import (
    DELETED_PREFIX,
    TABLE_PREFIX,
    descriptor_operation,
    read_descriptors,
)
from stator_node.interfaces import ItemStore, Operation
from stator_node.migrations.feature_records import Writes, read, written

_DELETED_BY: Final = b"deleted-by/"


@dataclass(frozen=True, slots=True)
class _Inferred:
    by_id: dict[str, str | None]
    by_name: dict[str, str | None]
    by_prefix: dict[str, str] | None
    teams: set[str]

    def give(self, record: Json) -> str | None:
        """Give the "table" of a record its owner. Return that, or None if nothing has changed."""
        table = descriptors.from_json(record["table"]) if "table" in record else None
        if table is None or table.owner is not None:
            return None
        if (owner := self.owner(table.name, table.table_id)) is not None:
            record["table"] = descriptors.to_json(table.changed(owner=owner))
        return owner

    def owner(self, name: str, table_id: str) -> str | None:
        if table_id in self.by_id:
            return self.by_id[table_id]
        if name in self.by_name:
            return self.by_name[name]
        if name.endswith(dead_letters.SUFFIX):
            return self.owner(name.removesuffix(dead_letters.SUFFIX), "")
        if self.by_prefix is None:
            return None
        teams = (team for prefix, team in self.by_prefix.items() if name.startswith(prefix))
        return POOL if name.startswith(SCRATCH) else next(teams, POOL)


def changes(store: ItemStore) -> Writes:
    tables = {
        prefix + name.encode(): table
        for prefix in (TABLE_PREFIX, DELETED_PREFIX)
        for name, table in read_descriptors(store, prefix)
        if isinstance(table, Table)
    }
    inferred = _inferred(store, list(tables.values()))
    if not (inferred.by_id or inferred.by_name or inferred.by_prefix):
        return
    revision = max((table.revision for table in tables.values()), default=0)
    for key, table in sorted(tables.items(), key=lambda each: each[1].identifier):
        if (
            table.owner is None
            and (owner := inferred.owner(table.name, table.table_id)) is not None
        ):
            revision += 1  # Partitions take it only then, and gateways have it from them.
            yield [descriptor_operation(key, table.changed(owner=owner, revision=revision))]
    for key, stored in (*read(store, b"archive/pins/"), *read(store, b"archive/lines/")):
        if (owner := inferred.give(stored)) is not None:
            if owner != POOL and "note" in stored:  # A team restores from the store's copy too.
                stored["note"][OUTDATED_COPY] = True
            yield [written(key, stored)]
    for key, stored in (*read(store, b"trigger/"), *read(store, b"kept-trigger/")):
        trigger = stored["record"]["trigger"]
        namespace = trigger["owner"].partition("/")[0]
        if lacks_team := namespace in inferred.teams and trigger.get("team") is None:
            trigger["team"] = namespace
        if inferred.give(stored["record"]) is not None or lacks_team:
            yield [written(key, stored)]
    for key, stored in read(store, b"job/"):
        facts = stored["job"]["facts"]
        if stored["job"]["kind"] == "export" and "table_owner" not in facts:
            name = facts["shown"]["TableArn"].rpartition("/")[2]
            facts["table_owner"] = inferred.owner(name, facts["shown"]["TableId"])
            yield [written(key, stored)]
    removals: list[Operation] = [("meta", key, None) for key, _ in read(store, _DELETED_BY)]
    if removals:
        yield removals


def _inferred(store: ItemStore, tables: list[Table]) -> _Inferred:
    teams = _records(store, b"teams/").get("prefixes")
    by_prefix = teams["namespaces"] if teams else None
    by_id: dict[str, str | None] = {}
    by_name: dict[str, str | None] = {}
    of_deleted: dict[str, str | None] = {}
    for name, holder in _records(store, b"holder/").items():
        if holder["deleted_at"] is not None:
            if holder["namespace"] is not None:
                by_id[holder["table_id"]] = holder["namespace"]
        elif holder["namespace"] is not None or not holder["name"]:  # Else it was released.
            by_name[name] = holder["namespace"]
    known = {*(by_prefix or {}).values(), *by_name.values(), *by_id.values()}
    for table_id, record in _records(store, _DELETED_BY).items():
        # It may have the name of the pool's own namespace, which nothing tells from that of a
        # withdrawn team. 0.5.0 undeleted the tables of both as the pool's.
        by_id[table_id] = record["namespace"] if record["namespace"] in known else POOL
        if "name" in record:
            of_deleted[record["name"]] = by_id[table_id]
    inferred = _Inferred(by_id, of_deleted | by_name, by_prefix, {team for team in known if team})
    for table in tables:
        if table.deletion is None and table.name in by_name:
            by_id[table.table_id] = by_name[table.name]
        if (owner := inferred.owner(table.name, table.table_id)) is not None:
            by_id |= {it.table_id: owner for it in former_tables(table) if it.table_id not in by_id}
    return inferred


def _records(store: ItemStore, prefix: bytes) -> dict[str, Json]:
    return {key[len(prefix) :].decode(): stored["record"] for key, stored in read(store, prefix)}
