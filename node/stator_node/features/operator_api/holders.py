"""Stores which Table object holds each table.

    holder/TABLE   a record of the control store, version 1: a `Holder`

It is written together with the table's spec, but has its own key because 0.4.0 cannot read a spec
with more members. The record of a table that was deleted with its object stays for a while, so that
the object's renamed successor does not start empty.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import asdict
from functools import partial
from typing import Final

from stator_core.features.operator_api.specs.holder import HOME, Holder
from stator_node.engine.storage.records import Records
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import Clock, Operation
from stator_node.roles.archived_records import ArchivedRecords, ByName

DELETED_SECONDS: Final = 3_600  # or for as long as the table can be undeleted
DELETED_MAX: Final = 1_000


class Holders:
    """The holders of all tables. Every change raises StorageFailed."""

    def __init__(
        self, records: Records, catalog: Catalog, clock: Clock, uids: Mapping[str, str]
    ) -> None:
        """`uids` are those of the stored specs, which an older version may have replaced."""
        self._records, self._catalog, self._clock = records, catalog, clock
        self._outdated = {
            name
            for name, each in records.items()
            if each["uid"] not in ("", uids.get(name)) and (name in uids or not each["deleted_at"])
        }
        self._offered: ByName | None = None

    def get(self, name: str) -> Holder:
        if name not in self._records or name in self._outdated:
            return Holder()
        holder = Holder(**self._records[name])
        return Holder() if self._has_expired(name, holder) else holder

    def namespaces(self, table_name: str | None = None) -> dict[str, str]:
        """Return the namespace that holds each table.

        That includes a deleted one that is not yet gone, and one that a pool's restore is to bring.
        `table_name` leaves only the names that it begins with, as dead letters do with their table.
        """
        names = *self._catalog.tables, *(each.name for each in self._catalog.deleted.values())
        restored = (name for name, each in self._records.items() if not each["uid"])
        asked = (it for it in (*names, *restored) if (table_name or it).startswith(it))
        found = {name: self.get(name).namespace for name in asked}
        return {name: each for name, each in found.items() if each is not None}

    def save(self, name: str, holder: Holder | None, *along: Operation) -> None:
        """Write the record and the other operations atomically."""
        dropped = list(self._outdated)
        if holder is not None and holder.deleted_at is not None:
            gone = (each for each in self._records if each not in self._catalog.tables)
            deleted = sorted((at, it) for it in gone if (at := self._records[it]["deleted_at"]))
            dropped += [each for _, each in deleted[: 1 - DELETED_MAX]]
        record = None if holder is None else asdict(holder)
        self._records.save({**dict.fromkeys(dropped), name: record}, along)
        self._outdated, self._offered = set(), None

    def archived(self, team_of: Callable[[str], str | None]) -> ArchivedRecords:
        """`team_of` gives the namespace whose prefix a table has in this pool."""
        obstacle = partial(_foreign_prefix, team_of)
        return ArchivedRecords(self._offer, self._restore, lambda _: {}, obstacle=obstacle)

    def _has_expired(self, name: str, holder: Holder) -> bool:
        if holder.deleted_at is None:
            return False
        if (table := self._catalog.tables.get(name)) is not None:
            return table.table_id != holder.table_id
        is_kept = any(each.table_id == holder.table_id for each in self._catalog.kept())
        return not is_kept and self._clock.now() - holder.deleted_at > DELETED_SECONDS

    def _offer(self) -> ByName:
        if self._offered is None:
            self._offered = {
                name: {it: self._records[name][it] for it in ("namespace", "name", "table_id")}
                for name in self.namespaces()
                if name in self._catalog.tables
            }
        return self._offered

    def _restore(self, archived: ByName) -> None:
        free = [name for name in archived if not self.get(name).name]
        self._records.save({name: asdict(Holder(**archived[name])) for name in free})
        self._outdated, self._offered = self._outdated - set(free), None


def _foreign_prefix(team_of: Callable[[str], str | None], archived: ByName) -> str | None:
    """Return why a restore would open a table to a team that only has its prefix.

    The team's key may work already, and its Deny for that table would come only after the table.
    """
    for name, each in sorted(archived.items()):
        if (team := team_of(name)) not in (None, each["namespace"]):
            owner = "the pool's own" if each["namespace"] == HOME else each["namespace"]
            return (
                f"Table {name} has the prefix of the team {team}, but belongs to another namespace "
                f"({owner}): take that team out of spec.teams until the restore has ended"
            )
    return None
