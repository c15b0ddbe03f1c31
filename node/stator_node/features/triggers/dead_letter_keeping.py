"""Creates a table's table of dead letters when the first is due, and says how that is.

Invariant: records go only to a table that was made for their source, so nobody gets them by taking
its name, or the source's. One write creates it with all that it needs, so nothing else is stored.

It has its source's own encryption key, so its records are unreadable whenever the items are. It
follows its source to another key of its own, but keeps its key when the source goes back to the
default one. While it is a team's, it gets no item of another owner.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Literal

from stator_core.features.triggers import dead_letters
from stator_core.features.triggers.dead_letters import SHARED, Source
from stator_core.model.tables.owner import POOL
from stator_core.model.tables.table import Table, TimeToLive
from stator_node.engine.tables.lifecycle import Change
from stator_node.interfaces import Caller
from stator_node.pending import answer_to
from stator_node.roles.control import ControlRole


class DeadLetterKeeping:
    """Manages the tables of dead letters. `last` is always the source's last description."""

    def __init__(self, role: ControlRole) -> None:
        self._catalog = role.catalog
        self._role = role
        self._asked: dict[str, tuple[Source, Table | None]] = {}  # by a CreateTable under way
        role.life.amendments.append(self._marked)

    def readable(self, source: Source) -> list[str]:
        """Return the tables that may have its letters. An undeletion can bring back a second."""
        marks = source.lineage_id, SHARED
        return [table.name for table in self._named(source) if table.letters_of in marks]

    def state(
        self, source: Source, last: Table | None
    ) -> tuple[Literal["absent", "ready", "full"], str]:
        """Return whether a table takes its letters, and that table's name."""
        table = next(iter(self._own(source)), None)
        if table is None or not table.is_served or _is_anothers(table, last):
            return "absent", ""
        size = self._role.life.shown(table).size_bytes
        return "full" if size >= dead_letters.TABLE_BYTES_MAX else "ready", table.name

    def lacking_key(self, source: Source) -> list[str]:
        """Return the tables of a living source that lack the key of its own that it has got."""
        living = self._catalog.tables.get(source.name)
        if living is None or living.lineage_id != source.lineage_id or not living.key_name:
            return []
        active = (table for table in self._own(source) if table.status == "ACTIVE")
        return [table.name for table in active if table.key_name != living.key_name]

    async def give_key(self, source: Source) -> None:
        """Give its key to one of the tables that are `lacking_key`. Raises as `make` does."""
        if names := self.lacking_key(source):
            key = self._catalog.tables[source.name].sse
            body = {"TableName": names[0], "SSESpecification": key}
            await answer_to(self._role.operations["UpdateTable"](body, self._role.caller))

    async def make(self, source: Source, last: Table | None) -> None:
        """Take one step towards a `ready` table. Raises DynamoDBError or StorageFailed."""
        own = self._own(source)
        if not own:
            await self._create(source, last)
        elif own[0].is_served and _is_anothers(own[0], last):
            self._role.life.save(own[0].changed(owner=POOL))

    async def _create(self, source: Source, last: Table | None) -> None:
        """It is asked for as by a client, so that it gets an object in Kubernetes."""
        life, caller, names = self._role.life, self._role.caller, source.table_names
        name = next((each for each in names if each not in self._catalog.tables), names[-1])
        body = dead_letters.definition(source.name) | {"TableName": name}
        # A key that was named before encryption was on is not the table's, and may not exist.
        if last and last.sse and last.key_name != "" and life.keys.encrypts:
            body["SSESpecification"] = last.sse
        if name in self._asked:  # for a namesake
            return
        self._asked[name] = source, last
        try:
            await answer_to(self._role.operations["CreateTable"](body, caller))
        finally:
            del self._asked[name]

    def _marked(self, change: Change, caller: Caller) -> Change:
        """Add to the table of `_create` what no request can say."""
        table = change.after
        if change.before or table.name not in self._asked or caller is not self._role.caller:
            return change
        source, last = self._asked[table.name]
        marked = table.changed(
            letters_of=source.lineage_id,
            time_to_live=TimeToLive(dead_letters.EXPIRES, "ENABLED", table.created),
            owner=table.owner if last is None or last.owner is None else last.owner,
        )
        return replace(change, after=marked)

    def _own(self, source: Source) -> list[Table]:
        return [table for table in self._named(source) if source.owns(table)]

    def _named(self, source: Source) -> list[Table]:
        return [*filter(None, map(self._catalog.tables.get, source.table_names))]


def _is_anothers(letters: Table, source: Table | None) -> bool:
    """Return whether the dead letters belong to a team that does not own this source."""
    if source is None or source.owner is None:
        return False
    return letters.owner not in (None, POOL, source.owner)
