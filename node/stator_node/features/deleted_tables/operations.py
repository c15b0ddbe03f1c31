"""Answers StatorListDeletedTables, StatorUndeleteTable and StatorPurgeTable."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Container
from dataclasses import replace
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import orjson

from stator_core.features.deleted_tables import requests, undeletion
from stator_core.json_types import Members
from stator_core.model.evidence.purges import purge_requested
from stator_core.model.tables.description import description
from stator_core.model.tables.table import Table
from stator_core.times import time_text
from stator_node import machine
from stator_node.interfaces import Caller
from stator_node.pending import Pending, Tasks

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole

logger = logging.getLogger(__name__)

REPEATED: Final = (
    "It was undeleted already, at {}, with time to live, triggers and replicas off. Nothing was "
    "changed now."
)


class KeptTableOperations:
    """The operations on kept tables, which add themselves to the control role."""

    def __init__(self, role: ControlRole) -> None:
        self._catalog, self._life, self._clock = role.catalog, role.life, role.clock
        self._role, self._requests = role, Tasks()
        role.operations["StatorListDeletedTables"] = self.list_tables
        role.operations["StatorUndeleteTable"] = self.undelete
        role.operations["StatorPurgeTable"] = self.purge

    def list_tables(self, body: Members, _caller: Caller) -> bytes:
        name = requests.parse_list(body)
        kept = [self._summary(each) for each in self._catalog.kept() if name in (None, each.name)]
        kept.sort(key=itemgetter("TableName", "DeletionDateTime"))
        why_none = self._why_none_is_kept()
        return orjson.dumps({"DeletedTables": kept, "Notes": [why_none] if why_none else []})

    def undelete(self, body: Members, caller: Caller) -> bytes:
        choice, name = requests.parse_undelete(body)
        holder, now = self._catalog.tables.get(name), self._clock.now()
        is_any_kept = any(each.is_kept and choice.matches(each) for each in self._tables())
        if holder is not None and choice.has_become(holder) and not is_any_kept:
            return self._answer(holder, [REPEATED.format(time_text(holder.created))])
        kept = self._chosen(choice)
        undeletion.check_name(kept, name, holder, now)
        self._check_key(kept)
        table = undeletion.undeleted(kept, name, str(machine.new_uuid()), now)
        self._life.check_new(table, caller)
        notes = [*undeletion.notes(kept, table)]
        for check in self._role.before_undeletion:
            notes += check(kept, table)
        assert kept.deletion is not None
        with_recovery = self._role.with_recovery
        if days := kept.deletion.recovery_days:
            notes.append(
                undeletion.recovery_note(kept, days, has_archive=with_recovery is not None)
            )
        if with_recovery is None:
            table = table.unarchived()
        elif days and table.archive_timeline is None:
            table = with_recovery(table, days)
        self._life.save(table)
        logger.info("table %s (%s) is undeleted as %s", kept.name, kept.table_id, name)
        return self._answer(table, notes)

    def purge(self, body: Members, _caller: Caller) -> bytes | Pending[bytes]:
        choice, awaited = requests.parse_purge(body), self._life.awaited_partitions
        holder = self._catalog.tables.get(choice.table_name)
        stuck = [holder.identifier] if holder and holder.is_kept and awaited(holder) else []
        kept = self._chosen(choice, stuck)
        if self._life.why_not_collected(kept) is None:
            return self._purge(kept)

        async def after_check() -> bytes:
            await asyncio.gather(*(check(kept) for check in self._role.before_purge))
            return self._purge(self._chosen(replace(choice, table_id=kept.table_id), stuck))

        return self._requests.start(after_check())

    def _purge(self, kept: Table) -> bytes:
        shown = self._summary(kept)
        self._life.purge(kept, purge_requested(kept))
        return orjson.dumps({"DeletedTable": shown})

    def _check_key(self, kept: Table) -> None:
        """Raise unless the kept table's key is available.

        The holders of its data are asked too, because the key's name may be another key's by now.
        """
        is_enabled = self._life.keys.state(kept.key_name or "") == "Enabled"
        missing = self._catalog.missing_keys
        if not is_enabled or missing.is_keyless(kept) or missing.is_locked(kept):
            raise undeletion.key_missing(kept)

    def _tables(self) -> list[Table]:
        return [*self._catalog.deleted.values(), *self._catalog.tables.values()]

    def _chosen(self, choice: requests.Choice, stuck: Container[int] = ()) -> Table:
        return choice.among(self._tables(), self._why_none_is_kept(), stuck)

    def _why_none_is_kept(self) -> str:
        return requests.why_none_is_kept(self._life.kept_seconds("REQUESTED"))

    def _summary(self, kept: Table) -> Members:
        return requests.summary(
            kept, self._life.statistics(kept), self._life.why_not_collected(kept)
        )

    def _answer(self, table: Table, notes: list[str]) -> bytes:
        shown = description(table, self._life.shown(table))
        return orjson.dumps({"TableDescription": shown, "Notes": notes})
