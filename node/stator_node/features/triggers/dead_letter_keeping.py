"""Creates a table's table of dead letters when the first is due, and says how that is.

    dead-letters/NAME   a record of the control store, version 1: {"table_id", "is_ready"}
                        in the archive: {"version": 1}

Invariant: records go only to a table that was made here, so nobody gets them by taking the name.
It has its source's own encryption key, so its records are unreadable whenever the items are. While
it is a team's, it gets no item of another owner.

It follows its source to another key of its own, but keeps its key when the source goes back to the
default one. A later table of the source's name shares it, and gives it that table's own key.
"""

from __future__ import annotations

from typing import Final, Literal

from stator_core.errors import DynamoDBError, ResourceInUseException
from stator_core.features.triggers import dead_letters
from stator_core.json_types import Json
from stator_core.model.tables.owner import POOL
from stator_core.model.tables.table import Table
from stator_node.engine.storage.records import Records
from stator_node.pending import answer_to
from stator_node.roles.archived_records import ArchivedRecords, ByName
from stator_node.roles.control import ControlRole

KIND: Final = "dead-letters"


class DeadLetterKeeping:
    """Manages the tables of dead letters. `source` always names the table that a trigger is on."""

    def __init__(self, role: ControlRole) -> None:
        self._records = Records(role.store, KIND, role.life.storage_failed)
        self._catalog = role.catalog
        self._role = role
        role.archived[KIND] = ArchivedRecords(
            self.archived, self.restore, lambda _: {}, adopts_tables=True
        )

    def readable(self, source: str) -> Table | None:
        table = self._own(dead_letters.table_name(source))
        is_ready = table is not None and table.is_served and self._records[table.name]["is_ready"]
        return table if is_ready else None

    def state(self, source: str, of: Table | None) -> Literal["absent", "ready", "full"]:
        """Return whether the table takes letters. `of` is as for `make`."""
        table = self.readable(source)
        if table is None or _is_anothers(table, of):
            return "absent"
        size = self._role.life.shown(table).size_bytes
        return "full" if size >= dead_letters.TABLE_BYTES_MAX else "ready"

    def lacks_key(self, source: str) -> bool:
        """Return whether the source has got a key of its own that its dead letters do not have."""
        # A name that had to be cut is not found, because sources with different keys may share it.
        of, table = self._catalog.tables.get(source), self._own(source + dead_letters.SUFFIX)
        if of is None or table is None or table.status != "ACTIVE":
            return False
        return bool(of.key_name) and of.key_name != table.key_name

    async def give_key(self, source: str) -> None:
        """Give the table its source's key, if it `lacks_key`. Raises as `make` does."""
        if self.lacks_key(source):
            name, key = dead_letters.table_name(source), self._catalog.tables[source].sse
            await self._ask("UpdateTable", {"TableName": name, "SSESpecification": key})

    async def make(self, source: str, of: Table | None) -> None:
        """Take one step towards a `ready` table. Raises DynamoDBError or StorageFailed.

        `of` is the last description of the source, which may be deleted.
        """
        name = dead_letters.table_name(source)
        table, record = self._catalog.tables.get(name), self._records.get(name)
        if table is None:
            self._records.save({name: {"table_id": None, "is_ready": False}})
            # A key that was named before encryption was on is not the table's, and may not exist.
            sse = of.sse if of and of.key_name != "" and self._role.life.keys.encrypts else None
            key = {"SSESpecification": sse} if sse else {}
            try:
                await self._ask("CreateTable", dead_letters.definition(source) | key)
            except DynamoDBError as error:
                if error.http_status < 500:  # Else the next table of that name would pass for ours.
                    self._records.save({name: record})
                raise
            table, record = self._catalog.tables.get(name), self._records[name]
        if table is None:
            return
        if record is None or record["table_id"] not in (None, table.first_table_id):
            raise ResourceInUseException(f"Somebody else has made a table {name}: delete it")
        if table.is_served and _is_anothers(table, of):
            self._role.life.save(table.changed(owner=POOL))
        is_ready = table.status == "ACTIVE"
        if is_ready and table.expires_by is None:
            expiry = {"Enabled": True, "AttributeName": dead_letters.EXPIRES}
            await self._ask(
                "UpdateTimeToLive", {"TableName": name, "TimeToLiveSpecification": expiry}
            )
        if record != (made := {"table_id": table.first_table_id, "is_ready": is_ready}):
            self._records.save({name: made})

    def follow_replacements(self) -> None:
        """Adopt the tables that have replaced those made here. Raises StorageFailed."""
        for name, record in list(self._records.items()):
            table = self._catalog.tables.get(name)
            if table is None or not table.replaces or self._own(name):
                continue
            replaced = (each for each in self._catalog.kept() if each.table_id == table.replaces)
            if record["table_id"] in (table.replaces, *(each.first_table_id for each in replaced)):
                self._records.save({name: record | {"table_id": table.first_table_id}})

    def archived(self) -> ByName:
        ready = (name for name, it in self._records.items() if it["is_ready"] and self._own(name))
        return {name: {"version": 1} for name in ready}

    def restore(self, archived: ByName) -> None:
        """Adopt the tables that the pool's restore has just begun. Raises StorageFailed."""
        tables = filter(None, map(self._catalog.tables.get, archived))
        self._records.save(
            {each.name: {"table_id": each.first_table_id, "is_ready": True} for each in tables}
        )

    async def _ask(self, operation: str, body: Json) -> None:
        await answer_to(self._role.operations[operation](body, self._role.caller))

    def _own(self, name: str) -> Table | None:
        table, record = self._catalog.tables.get(name), self._records.get(name)
        return table if table and record and record["table_id"] == table.first_table_id else None


def _is_anothers(letters: Table, source: Table | None) -> bool:
    """Return whether the dead letters belong to a team that does not own this source."""
    if source is None or source.owner is None:
        return False
    return letters.owner not in (None, POOL, source.owner)
