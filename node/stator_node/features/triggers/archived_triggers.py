"""Offers mappings and Kinesis destinations to the archive, and brings them back with a pool.

    restored-triggers/TABLE   a record of the control store and the archive, version 1:
                              {"version", "mappings", "destinations"}; it waits for its table

Invariant: all come back disabled. The new pool may be a trial beside the old one, and its writes
must not reach the same functions and streams unasked. `Trigger` objects make their mappings again.
"""

from __future__ import annotations

import asyncio
import logging
from collections import defaultdict
from typing import Final

from stator_core import records
from stator_core.errors import DynamoDBError
from stator_core.features.triggers import mappings
from stator_core.features.triggers.trigger import trigger_json, trigger_of
from stator_core.json_types import Json
from stator_core.model.tables.table import Table
from stator_core.requests.tables.kinesis_destinations import Destination
from stator_node.engine.storage.records import Records
from stator_node.features.triggers.destinations import Destinations, as_restored
from stator_node.features.triggers.service import ROUND_SECONDS, TriggerService
from stator_node.interfaces import StorageFailed
from stator_node.pending import rest
from stator_node.roles.archived_records import ArchivedRecords, ByName
from stator_node.roles.control import ControlRole

logger = logging.getLogger(__name__)

KIND: Final = "restored-triggers"
VERSION: Final = 1


class ArchivedTriggers:
    def __init__(
        self, role: ControlRole, service: TriggerService, destinations: Destinations
    ) -> None:
        self._waiting = Records(role.store, KIND, role.life.storage_failed)
        self._catalog = role.catalog
        self._clock = role.clock
        self._service = service
        self._destinations = destinations
        self._news = asyncio.Event()
        self._giving = asyncio.Lock()
        role.archived["triggers"] = ArchivedRecords(
            self.offer, self.restore, _counts, finish=self._give_to_active_tables
        )
        role.run(self.run)

    def offer(self) -> ByName:
        offered: dict[str, Json] = defaultdict(
            lambda: {"version": VERSION, "mappings": [], "destinations": []}
        )
        for _, each in sorted(self._service.triggers.items()):
            if mappings.is_mapping(each) and not each.owner and each.ended is None:
                offered[each.table_name]["mappings"].append(trigger_json(each))
        for name, destination in self._destinations.enabled():
            offered[name]["destinations"].append(records.to_json(as_restored(destination)))
        return dict(offered)

    def restore(self, archived: ByName) -> None:
        known = {name: each for name, each in archived.items() if each["version"] == VERSION}
        for name in archived.keys() - known:
            logger.error("the triggers of %s are not restored: a later version wrote them", name)
        self._waiting.save(known)
        self._news.set()

    async def run(self) -> None:
        while True:
            await self._give_to_active_tables()
            if not self._waiting:
                await self._news.wait()
            await rest(self._news, ROUND_SECONDS)

    async def _give_to_active_tables(self) -> None:
        async with self._giving:
            for name in list(self._waiting):
                table = self._catalog.tables.get(name)
                if table is not None and table.status == "ACTIVE":
                    try:
                        await self._give(table, self._waiting[name])
                        self._waiting.save({name: None})
                    except (DynamoDBError, StorageFailed) as error:
                        logger.debug("the triggers of %s wait: %s", name, error)

    async def _give(self, table: Table, record: Json) -> None:
        """Give a restored table its destinations and mappings.

        It is safe to do twice, and what the table has got meanwhile stays.
        """
        for each in record["destinations"]:
            self._destinations.restore(table, records.from_json(Destination, each))
        for old in map(trigger_of, record["mappings"] if table.stream_view else ()):
            own = (it for it in self._service.triggers.values() if it.table_id == table.table_id)
            called = mappings.version_called(old)
            if not any(it.uuid == old.uuid or mappings.version_called(it) == called for it in own):
                await self._service.save(mappings.restored(old, table, self._clock.now()))
                logger.warning("mapping %s of %s is restored, disabled", old.uuid, table.name)


def _counts(archived: ByName) -> dict[str, int]:
    nouns = {"mappings": "disabled mappings", "destinations": "disabled Kinesis destinations"}
    counts = {
        noun: sum(len(each.get(member, ())) for each in archived.values())
        for member, noun in nouns.items()
    }
    return {noun: count for noun, count in counts.items() if count}
