"""Asks the other Regions about tables that may have forgotten that they are replicas.

A quorum recovery and a pool's restore mark such tables, and a marked plain table takes no writes.
The mark goes when a peer has confirmed the table's agreement, or when every known Region has
answered without a replica of that name here, or is given up. After a restart all are asked again.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from contextlib import suppress

from stator_core.errors import DynamoDBError
from stator_core.features.global_tables.membership import rewinding
from stator_core.model.replicas.agreement import Agreement
from stator_core.model.replicas.marks import marked
from stator_core.model.tables.replication import UNCONFIRMED
from stator_core.model.tables.table import Table
from stator_node.features.global_tables.membership import advice, joining
from stator_node.features.global_tables.membership.context import (
    UNREADABLE,
    Problem,
    RegionsContext,
)
from stator_node.pending import Tasks

# Without `--regions`, the Regions are known only from the operator's specs, which come every 10 s.
SPECS_SECONDS = 25.0
ASK_SECONDS = 0.5


class UnconfirmedTables:
    def __init__(self, context: RegionsContext, tasks: Tasks) -> None:
        self._context = context
        self._tasks = tasks
        self._cleared: dict[str, set[str]] = defaultdict(set)  # Regions, by TableId
        self._asking: set[str] = set()
        self._knows_regions_at = context.clock.monotonic()
        if not context.endpoints:
            self._knows_regions_at += SPECS_SECONDS

    def look(self) -> None:
        """Unmark the confirmed tables, and ask the Regions about the rest. Raises StorageFailed."""
        tables = self._marked()
        for table_id in self._cleared.keys() - {each.table_id for each in tables}:
            del self._cleared[table_id]
        regions = self._regions() if tables else set()
        for table in tables:
            if self._is_confirmed(table, regions):
                self._context.life.save(marked(table, UNCONFIRMED, None))
        for region in sorted(regions - self._asking):
            if waiting := self._waiting_for(region):
                self._asking.add(region)
                self._tasks.start(self._ask(region, waiting))

    def give_up(self, region: str, name: str | None) -> list[str]:
        """Let one table, or all, wait for a Region no longer. Return those that have waited."""
        waiting = self._waiting_for(region) if region in self._regions() else []
        tables = [each for each in waiting if name in (None, each.name)]
        for each in tables:
            self._cleared[each.table_id].add(region)
            self._context.wake()
        return [each.name for each in tables]

    def problem(self, table: Table) -> Problem | None:
        if not table.awaits_regions:
            return None
        silent = self._regions() - self._cleared[table.table_id]
        return advice.unconfirmed(min(silent, default=None))

    def _marked(self) -> list[Table]:
        return [it for it in self._context.tables.values() if it.marks.get(UNCONFIRMED)]

    def _waiting_for(self, region: str) -> list[Table]:
        return [each for each in self._marked() if region not in self._cleared[each.table_id]]

    def _regions(self) -> set[str]:
        return {*self._context.endpoints, *self._context.contacts} - {self._context.region}

    def _is_confirmed(self, table: Table, regions: set[str]) -> bool:
        agreement = Agreement.of(table)
        if agreement and agreement.partners():
            return not rewinding.is_unconfirmed(agreement)
        knows_regions = self._context.clock.monotonic() >= self._knows_regions_at
        return knows_regions and regions <= self._cleared[table.table_id]

    async def _ask(self, region: str, tables: list[Table]) -> None:
        context, names = self._context, [each.name for each in tables]
        try:
            with suppress(DynamoDBError, *UNREADABLE):
                answer = await context.ask(region, {"tables": {}, "look": names})
                for table in tables:
                    there = joining.read_summary(answer["looks"][table.name])
                    if there is None or context.region not in there.members:
                        self._cleared[table.table_id].add(region)
                        context.news.set()
            await asyncio.sleep(ASK_SECONDS)
        finally:
            self._asking.discard(region)
