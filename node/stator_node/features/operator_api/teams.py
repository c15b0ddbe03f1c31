"""Records the teams' prefixes, and gives each new table its owner (docs/design/catalog.md).

    teams/prefixes   a record of the control store, version 1: {"namespaces": by prefix}

They are recorded because tables are also created without the operator. Invariant: a prefix decides
only about a name that has no owner.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from stator_core.errors import ValidationException
from stator_core.features.triggers import dead_letters
from stator_core.json_types import Members
from stator_core.model.tables.owner import POOL
from stator_core.model.tables.status import SCRATCH
from stator_core.model.tables.table import Table
from stator_node.engine.storage.records import Records
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.features.operator_api.http_messages import OperatorRequest, malformed
from stator_node.interfaces import ItemStore

PREFIXES: Final = "prefixes"


class Teams:
    """Every change raises StorageFailed."""

    def __init__(self, store: ItemStore, catalog: Catalog, life: TableLifecycle) -> None:
        self._catalog = catalog
        self._records = Records(store, "teams", life.storage_failed)
        # The namespace of the Table object that waits for a table of this name.
        self.waiting_for: Callable[[str], str | None] = lambda _: None
        self.inherit = self._records.inherit
        life.owner_of_new, life.owner_of_replica = self.owner_of_new, self.owner_of_replica

    @property
    def namespaces(self) -> dict[str, str]:
        """The teams by their prefixes."""
        return dict(self._records.get(PREFIXES, {}).get("namespaces", {}))

    async def put(self, request: OperatorRequest) -> Members:
        if not all(isinstance(each, str) for each in request.members.values()):
            raise malformed("each member is a prefix, with the name of a namespace")
        self._records.save({PREFIXES: {"namespaces": request.members}})
        return {}

    def owner(self, name: str) -> str | None:
        """Return who owns the table of this name, or will, whatever the prefixes say."""
        table = self._catalog.tables.get(name)
        if table is not None and table.owner is not None:
            return table.owner
        if (source := self._source_of(name)) is not None and source.owner is not None:
            return source.owner
        return self.waiting_for(name) if table is None else None

    def owner_of_new(self, name: str) -> str:
        owner = self.owner(name)
        return self._by_prefix(name) if owner is None else owner

    def owner_of_replica(self, name: str, at_source: str | None) -> str:
        """A prefix must not give a team the items that another owner has in the other Region."""
        if at_source is None or self.owner(name) is not None:
            return self.owner_of_new(name)
        return at_source if at_source in self.namespaces.values() else POOL

    def before_undeletion(self, kept: Table, table: Table) -> list[str]:
        """Raise ValidationException for a new name that the table's owner could not create.

        A withdrawn team has no prefix, so its table needs one of the pool's own names.
        """
        if table.name == kept.name:
            return []
        prefix = next((it for it, team in self.namespaces.items() if team == kept.owner), None)
        receiver = self._by_prefix(table.name)
        if prefix is not None and receiver != kept.owner:
            raise ValidationException(
                f"The deleted table {kept.name} belongs to the team of namespace {kept.owner}. "
                f"Undelete it under its own name, or one that begins with {prefix!r}."
            )
        if prefix is None and receiver != POOL:
            raise ValidationException(
                f"The name {table.name} belongs to the team of namespace {receiver}, and the "
                "deleted table does not. Undelete it under its own name, or one without any "
                "team's prefix."
            )
        return []

    def _source_of(self, name: str) -> Table | None:
        """Return the table whose dead letters have this name: a living one, or the last deleted."""
        if not name.endswith(dead_letters.SUFFIX):
            return None
        deleted = (table for _, table in sorted(self._catalog.deleted.items(), reverse=True))
        sources = (
            table
            for table in (*self._catalog.tables.values(), *deleted)
            if dead_letters.is_named_after(name, table.name)
        )
        return next(sources, None)

    def _by_prefix(self, name: str) -> str:
        source = dead_letters.source_name(name)
        teams = (team for prefix, team in self.namespaces.items() if source.startswith(prefix))
        return POOL if name.startswith(SCRATCH) else next(teams, POOL)
