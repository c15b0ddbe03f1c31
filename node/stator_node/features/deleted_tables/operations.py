"""Answers StatorListDeletedTables, StatorUndeleteTable and StatorPurgeTable."""

from __future__ import annotations

from typing import TYPE_CHECKING

import orjson

from stator_core.errors import ResourceInUseException
from stator_core.features.deleted_tables import requests
from stator_core.json_types import Members
from stator_core.model.evidence.purges import purge_requested
from stator_core.model.tables.deleted import table_undeleted
from stator_core.model.tables.description import description
from stator_node import machine
from stator_node.interfaces import Caller

if TYPE_CHECKING:
    from stator_node.roles.control import ControlRole

STAY_OFF = "Time to live, triggers and replicas stay off until you switch them on again."


class KeptTableOperations:
    def __init__(self, role: ControlRole) -> None:
        self._catalog, self._life, self._clock = role.catalog, role.life, role.clock

    def list_tables(self, _body: Members, _caller: Caller) -> bytes:
        kept = [requests.summary(it, self._life.statistics(it)) for it in self._catalog.kept()]
        return orjson.dumps({"DeletedTables": kept})

    def undelete(self, body: Members, _caller: Caller) -> bytes:
        choice, name = requests.parse_undelete(body)
        kept = choice.among(self._catalog.deleted.values())
        if name in self._catalog.tables:
            raise ResourceInUseException(
                f"A table {name} exists. Undelete under another name, or delete that table first."
            )
        self._catalog.check_key(kept)
        table = table_undeleted(kept, name, str(machine.new_uuid()), self._clock.now())
        self._life.save(table)
        shown = description(table, self._life.statistics(table))
        return orjson.dumps({"TableDescription": shown, "Notes": [STAY_OFF]})

    def purge(self, body: Members, _caller: Caller) -> bytes:
        kept = requests.parse_purge(body).among(self._catalog.deleted.values())
        shown = requests.summary(kept, self._life.statistics(kept))
        self._life.purge(kept, purge_requested(kept))
        return orjson.dumps({"DeletedTable": shown})
