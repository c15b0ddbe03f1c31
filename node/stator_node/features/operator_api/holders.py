"""Stores which Table object holds each table, and that object's spec.

    holder/TABLE   a record of the control store, version 1: a `Holder`, with its "spec"

A holder may be without a spec. That of a deleted table stays for a while, so that its object
follows it, and a renamed successor does not start empty. And the archive has holders alone.
"""

from __future__ import annotations

from typing import Final

from stator_core.features.operator_api.specs.holder import Holder, TableSpec
from stator_core.json_types import Members
from stator_core.model.tables.table import Table
from stator_core.records import from_json, to_json
from stator_node.engine.storage.records import Records
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import Clock
from stator_node.roles.archived_records import ArchivedRecords, ByName

DELETED_SECONDS: Final = 3_600  # or for as long as the table can be undeleted
DELETED_MAX: Final = 1_000


class Holders:
    """The holders of all tables. Every change raises StorageFailed."""

    def __init__(self, records: Records, catalog: Catalog, clock: Clock) -> None:
        self._records, self._catalog, self._clock = records, catalog, clock
        self._offered: ByName | None = None

    def get(self, name: str) -> Holder:
        if name not in self._records:
            return Holder()
        members = {key: value for key, value in self._records[name].items() if key != "spec"}
        holder = from_json(Holder, members)
        return Holder() if self._has_expired(name, holder) else holder

    def waiting_for(self, name: str) -> str | None:
        """Return the namespace of the object that wants this table, or had it in the archive."""
        holder = self.get(name)
        return holder.namespace if holder.deleted_at is None else None

    def specs(self) -> dict[str, TableSpec]:
        stored = {name: self._stored_spec(name) for name in self._records}
        return {name: from_json(TableSpec, spec) for name, spec in stored.items() if spec}

    def save(self, name: str, holder: Holder) -> None:
        """Store a table's holder, and keep its spec."""
        self._save(name, holder, self._stored_spec(name))

    def save_with(self, name: str, holder: Holder, spec: TableSpec) -> None:
        self._save(name, holder, to_json(spec))

    def forget_spec(self, name: str) -> None:
        """Remove a spec, and its holder unless the table was deleted."""
        if (holder := self.get(name)).deleted_at:
            self._save(name, holder, None)
        else:
            self._records.save({name: None})
            self._offered = None

    def archived(self) -> ArchivedRecords:
        return ArchivedRecords(self._offer, self._restore, lambda _: {}, completed=_with_owner)

    def _stored_spec(self, name: str) -> Members | None:
        return self._records.get(name, {}).get("spec")

    def _save(self, name: str, holder: Holder, spec: Members | None) -> None:
        dropped = [] if holder.deleted_at is None else self._oldest_deleted()
        self._records.save({**dict.fromkeys(dropped), name: to_json(holder) | {"spec": spec}})
        self._offered = None

    def _oldest_deleted(self) -> list[str]:
        """Return the names whose records must go to make room for one more deleted table."""
        deleted = sorted(
            (record["deleted_at"], name)
            for name, record in self._records.items()
            if record["deleted_at"] and name not in self._catalog.tables and not record.get("spec")
        )
        return [name for _, name in deleted[: 1 - DELETED_MAX]]

    def _has_expired(self, name: str, holder: Holder) -> bool:
        if holder.deleted_at is None:
            return False
        if (table := self._catalog.tables.get(name)) is not None:
            return holder.table_id not in (table.table_id, table.replaces)
        is_kept = any(each.table_id == holder.table_id for each in self._catalog.kept())
        return not is_kept and self._clock.now() - holder.deleted_at > DELETED_SECONDS

    def _offer(self) -> ByName:
        if self._offered is None:
            self._offered = {
                name: {it: self._records[name][it] for it in ("namespace", "name", "table_id")}
                for name in self._catalog.tables
                if self.get(name).namespace is not None
            }
        return self._offered

    def _restore(self, archived: ByName) -> None:
        self._records.save(
            {
                name: to_json(from_json(Holder, members)) | {"spec": self._stored_spec(name)}
                for name, members in archived.items()
                if not self.get(name).name
            }
        )
        self._offered = None


def _with_owner(archived: ByName, table: Table) -> Table:
    """Give a table without an owner the namespace of its holder."""
    if table.owner is not None:
        return table
    return table.changed(owner=from_json(Holder, archived.get(table.name, {})).namespace)
