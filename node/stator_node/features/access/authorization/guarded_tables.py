"""Marks the tables that `LeadingKeys` or `Attributes` guard (`tables/guard.py`).

A gateway asks when it first meets such a condition, because only it sees the policies of sessions.
No request waits for that.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Any, Final

from stator_core.errors import DynamoDBError
from stator_core.model.tables.table import Table
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.interfaces import ApiOperation, Caller, StorageFailed
from stator_node.pending import answer_to
from stator_node.roles.gateway import KnownTables

logger = logging.getLogger(__name__)

GUARD: Final = "GuardTable"  # from gateways to their supervisor
RETRY_SECONDS: Final = 1.0


def guard(catalog: Catalog, life: TableLifecycle, body: dict[str, Any], _: Caller) -> bytes:
    """Answer the operation `GUARD`. Raises StorageFailed."""
    table = catalog.tables.get(body["TableName"])
    if table is not None and table.is_served and not table.is_guarded:
        life.save(table.changed(has_guard=True))
        logger.info("table %s is guarded by a policy: links do not compress it", table.name)
    return b"{}"


class GuardRequests:
    """Asks for a table's mark until the gateway sees it, or the table is gone."""

    def __init__(self, known: KnownTables, ask: ApiOperation, caller: Caller) -> None:
        self._known = known
        self._ask = ask
        self._caller = caller
        self._names: set[str] = set()
        self._news = asyncio.Event()

    def note(self, table: Table) -> None:
        self._names.add(table.name)
        self._news.set()

    async def run(self) -> None:
        while await self._news.wait():
            self._news.clear()
            for name in sorted(self._names):
                await self._ask_for(name)
            if self._names:
                self._news.set()
                await asyncio.sleep(RETRY_SECONDS)

    async def _ask_for(self, name: str) -> None:
        table = self._known.tables.get(name)
        if table is None or table.is_guarded:
            self._names.remove(name)
            return
        try:
            await answer_to(self._ask({"TableName": name}, self._caller))
        except (DynamoDBError, StorageFailed) as error:
            logger.debug("table %s is not marked as guarded yet: %s", name, error)
