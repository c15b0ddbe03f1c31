"""Keeps a deleted table in its team: no other gets its name, its stream or its undeletion.

    teams/prefixes          a record of the control store, version 1: {"namespaces": by prefix}
    deleted-by/TABLE_ID     likewise: {"namespace"} that has held a deleted table, and its "name"
                            unless a later table of that name was deleted; "stays" if the name had
                            another team's prefix before the teams were last changed

A table without an object goes with its prefix. So the object's namespace is recorded before the
object is gone. The teams are recorded too, because an undeletion must work without the operator.

A table's backups outlive it under its name. So a name with another team's prefix stays on record
for good. Only the tables that existed when a prefix was given can have such a name.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from stator_core.errors import ValidationException
from stator_core.features.triggers import dead_letters
from stator_core.json_types import Members
from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_core.model.tables.former import former_tables
from stator_core.model.tables.table import Table
from stator_node.engine.storage.records import Record, Records
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.operator_api.http_messages import OperatorRequest, malformed
from stator_node.interfaces import ItemStore

PREFIXES: Final = "prefixes"


class TeamTables:
    """The teams, and the team of each deleted table. Every change raises StorageFailed."""

    def __init__(self, store: ItemStore, catalog: Catalog, life: TableLifecycle) -> None:
        self._catalog = catalog
        self._teams = Records(store, "teams", life.storage_failed)
        self._deleted_by = Records(store, "deleted-by", life.storage_failed)

    @property
    def namespaces(self) -> dict[str, str]:
        """The teams by their prefixes."""
        return dict(self._teams.get(PREFIXES, {}).get("namespaces", {}))

    async def put(self, request: OperatorRequest) -> Members:
        if not all(isinstance(each, str) for each in request.members.values()):
            raise malformed("each member is a prefix, with the name of a namespace")
        staying = {it: {**each, "stays": True} for it, each in self._staying().items()}
        self._deleted_by.save({**self._needless(), **staying})
        self._teams.save({PREFIXES: {"namespaces": request.members}})
        return {}

    def note_deletion(self, table: Table, namespace: str) -> None:
        """Record whose the table is, and forget those that need no record any more."""
        record: Record = {"namespace": namespace, "name": table.name}
        if (staying := {**record, "stays": True}) in self._staying().values():
            record = staying
        if self._deleted_by.get(table.table_id) == record:
            return
        earlier = {
            table_id: {"namespace": each["namespace"]}
            for table_id, each in self._deleted_by.items()
            if each.get("name") == table.name
        }
        self._deleted_by.save({**earlier, **self._needless(), table.table_id: record})

    def _staying(self) -> dict[str, Record]:
        """Return the records whose names have, or have had, another team's prefix."""
        return {
            table_id: each
            for table_id, each in self._deleted_by.items()
            if each.get("stays")
            or self.team_of(each.get("name", "")) not in (None, each["namespace"])
        }

    def _needless(self) -> dict[str, Record | None]:
        """Return the removal of the records that protect nothing any more."""
        tables = *self._catalog.tables.values(), *self._catalog.deleted.values()
        left = {each.table_id for each in tables}
        left |= {former.table_id for each in tables for former in former_tables(each)}
        left |= self._staying().keys()
        return {each: None for each in self._deleted_by if each not in left}

    def holders(self, now: float) -> dict[str, str]:
        """Return the namespace of each name that a deleted table keeps from its prefix."""
        for_good = {it["name"]: it["namespace"] for it in self._staying().values()}
        return for_good | {
            name: self._deleted_by[table_id]["namespace"]
            for _, name, table_id in sorted(self._remains(now))
            if table_id in self._deleted_by
        }

    def _remains(self, now: float) -> Iterator[tuple[int, str, str]]:
        """Yield their identifiers, names and ids. An undeleted table's old stream keeps its ARN."""
        for table in (*self._catalog.tables.values(), *self._catalog.deleted.values()):
            for former in former_tables(table):
                is_recent = now - former.undeleted < 2 * STREAM_RETENTION_SECONDS
                if is_recent and former.latest_stream_label and former.name != table.name:
                    yield table.identifier, former.name, former.table_id
        for table in self._catalog.deleted.values():
            yield table.identifier, table.name, table.table_id

    def before_undeletion(self, kept: Table, table: Table) -> list[str]:
        """Raise ValidationException if the new name is not of the deleted table's team.

        The table of a withdrawn team counts as the pool's own.
        """
        recorded = self._deleted_by.get(kept.table_id)
        owner = self.team_of(kept.name) if recorded is None else recorded["namespace"]
        prefix = next((it for it, team in self.namespaces.items() if team == owner), None)
        receiver = self.team_of(table.name)
        if prefix is not None and receiver != owner:
            raise ValidationException(
                f"The deleted table {kept.name} belongs to the team of namespace {owner}. Undelete "
                f"it under a name that begins with {prefix!r}."
            )
        if prefix is None and receiver is not None:
            raise ValidationException(
                f"The name {table.name} belongs to the team of namespace {receiver}, and the "
                "deleted table does not. Undelete it under a name without any team's prefix."
            )
        return []

    def team_of(self, name: str) -> str | None:
        """Return the namespace whose prefix a table has, if any.

        Dead letters go with their table.
        """
        source = name.removesuffix(dead_letters.SUFFIX)
        return next((team for it, team in self.namespaces.items() if source.startswith(it)), None)
