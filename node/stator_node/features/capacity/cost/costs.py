"""Answers StatorEstimateCost, and computes the cost metrics in the background.

Invariants: a slice of the scheduler reads one series; the metrics are computed so seldom that they
take at most a hundredth of the time.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Mapping
from pathlib import Path
from typing import Final

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.errors import ValidationException
from stator_core.exposition import Family, Labels
from stator_core.features.backups.archive.schedule import INTERVAL_SECONDS
from stator_core.features.capacity.cost import estimate, extras, load, request
from stator_core.features.capacity.cost.estimate import Estimate
from stator_core.features.capacity.cost.load import MINUTE, Load, Span
from stator_core.features.capacity.cost.prices import Prices
from stator_core.json_types import Members
from stator_core.model import samples
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.description import TableStatistics
from stator_core.model.tables.table import Table
from stator_node.engine.commit.storage_errors import for_client
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.usage.deltas import ROUND_SECONDS, MinuteHistory
from stator_node.features.capacity.cost import price_file
from stator_node.features.capacity.cost.watched import WATCHED
from stator_node.interfaces import ApiOperation, Caller, Clock, StorageFailed
from stator_node.pending import Pending, Tasks
from stator_node.roles.control import StorageNodes
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

PAGE_TABLES: Final = 500
PAGE_SECONDS: Final = 2.0  # a gateway waits for eight
METRICS_SECONDS: Final = 300.0  # or sooner, when the number of tables has changed
REST_FACTOR: Final = 100
COST_HELP: Final = "what a table would cost on AWS in a month like its last day"

# Given a time: by table and kind, the kept backups and the jobs since then, as in `extras.py`.
BilledAmounts = Callable[[float], Mapping[str, Mapping[str, int]]]


class Costs:
    """Estimates the tables' costs.

    `gather` brings `past` up to date. The file `prices` is read again each time; None stands for
    Stator's own.
    """

    def __init__(
        self,
        catalog: Catalog,
        statistics: Callable[[Table], TableStatistics],
        past: MinuteHistory,
        gather: Callable[[], Awaitable[None]],
        clock: Clock,
        prices: Path | None,
        view: StorageNodes,
        billed_amounts: BilledAmounts = lambda _: {},
        archive_interval: Callable[[], float] = lambda: INTERVAL_SECONDS,
    ) -> None:
        self._catalog = catalog
        self._statistics = statistics
        self._past = past
        self._gather = gather
        self._clock = clock
        self._prices = prices
        self._view = view
        self._billed_amounts = billed_amounts
        self._archive_interval = archive_interval
        self._tasks = Tasks()
        self._worked = 0.0  # seconds
        self._metrics: list[tuple[Labels, float]] = []

    def operations(self) -> dict[str, ApiOperation]:
        return {"StatorEstimateCost": self._start}

    def families(self) -> Iterable[Family]:
        yield Family("stator_table_cost_dollars_per_month", "gauge", COST_HELP, self._metrics)

    async def run(self) -> None:
        tables, due = 0, 0.0
        while True:
            await asyncio.sleep(ROUND_SECONDS)
            if len(self._catalog.tables) == tables and (not tables or self._now() < due):
                continue
            tables, due = len(self._catalog.tables), self._now() + METRICS_SECONDS
            worked = self._worked
            try:
                self._metrics = await self._computed()
            except (price_file.PricesRefused, StorageFailed) as error:
                logger.error("there are no cost metrics: %s", error)
                self._metrics = []
            await asyncio.sleep((self._worked - worked) * REST_FACTOR)

    def _now(self) -> float:
        return self._clock.monotonic()

    async def _computed(self) -> list[tuple[Labels, float]]:
        prices, spans = price_file.read(self._prices)[1], self._spans(request.WINDOW_SECONDS)
        metrics: list[tuple[Labels, float]] = []
        for table in self._catalog.selected(None):
            if found := await self._of(table, spans, prices, WorkClass.HOUSEKEEPING):
                modes = {"on_demand": found[0].on_demand, "provisioned": found[0].provisioned}
                metrics += [({"table": table.name, "mode": m}, it) for m, it in modes.items()]
        return metrics

    def _start(self, body: Members, _: Caller) -> Pending[bytes]:
        return self._tasks.start(self._answer(request.parse(body)))

    async def _answer(self, asked: request.EstimateCost) -> bytes:
        try:
            return orjson.dumps(await self._page(asked))
        except price_file.PricesRefused as error:
            raise ValidationException(f"The server's prices cannot be used: {error}") from None
        except StorageFailed as error:
            raise for_client(error, ()) from None

    async def _page(self, asked: request.EstimateCost) -> Members:
        prices = asked.prices or price_file.read(self._prices)[1]
        tables = {each.name: each for each in self._catalog.selected(asked.table_name)}
        names = sorted(name for name in tables if name > asked.after)
        await self._gather()
        spans, deadline = self._spans(asked.window_seconds), self._now() + PAGE_SECONDS
        page: Members = {"Region": prices.region, "WindowSeconds": asked.window_seconds}
        page["StorageNodes"] = max(1, len(self._view.nodes))
        page["DollarsPerMillionArchiveRequests"] = prices.archive.million_requests
        page["DollarsPerMillionArchiveReads"] = prices.archive.million_reads
        page["ArchiveIntervalSeconds"] = self._archive_interval()
        # Jobs are too few for one day to stand for a month, so those of the last month count.
        billed, shown = self._billed_amounts(self._clock.now() - extras.MONTH_SECONDS), []
        for number, name in enumerate(names):
            if number and (number == PAGE_TABLES or self._now() > deadline):
                page["LastEvaluatedTableName"] = names[number - 1]
                break
            its = billed.get(name, {})
            if found := await self._of(tables[name], spans, prices, WorkClass.PAGES, its):
                shown.append(found[1])
        return {**page, "Tables": shown}

    def _spans(self, window_seconds: int) -> list[Span]:
        """Return the spans of a window in which metrics were taken. It begins on a whole minute."""
        now = self._clock.now()
        start = (now - window_seconds) // MINUTE * MINUTE
        minutes = self._past.minutes(WATCHED, start, now + MINUTE)
        return load.spans_of(((at, point.total) for at, point in minutes), start, now)

    async def _of(
        self,
        table: Table,
        spans: list[Span],
        prices: Prices,
        work_class: WorkClass,
        billed: Mapping[str, int] | None = None,
    ) -> tuple[Estimate, Members] | None:
        """Return a table's estimate and its members, or None if it is being deleted.

        The metrics pass no `billed`, and so get no extras.
        """
        start = max(table.created, spans[0][0] if spans else self._clock.now())
        time = load.measured(spans, start)
        loads: dict[str | None, tuple[Load, Load]] = {}
        for index in (None, *(each.name for each in table.global_secondary_indexes)):
            reads, writes = [
                await self._load(
                    samples.of_table(metric, table.name, index), start, time, work_class
                )
                for metric in ("ConsumedReadCapacityUnits", "ConsumedWriteCapacityUnits")
            ]
            loads[index] = reads, writes
        page_items = 0.0
        for operation in () if billed is None else ("Query", "Scan"):
            series = samples.series("ReturnedItemCount", TableName=table.name, Operation=operation)
            page_items += (await self._load(series, start, time, work_class)).mean
        present = self._catalog.tables.get(table.name)
        if present is None or present.status == "DELETING" or present.table_id != table.table_id:
            return None
        began, size = self._now(), self._statistics(present)
        bill = estimate.estimate(table, size, loads, prices)
        shown = estimate.members(table, size, loads, bill, time.seconds)
        if billed is not None:
            used = size, loads, page_items, billed
            shown["ExtraDollarsPerMonth"] = extras.extra_dollars(table, *used, prices.extras)
        if present.recovery_days:
            known = self._view.partitions_of(table.identifier, 0, HASH_SPACE)
            shown["ArchivedPartitions"] = max(1, len(known))
            shown["RecoveryPeriodInDays"] = present.recovery_days
        self._worked += self._now() - began
        return bill, shown

    async def _load(
        self, series: samples.Series, start: float, time: load.Measured, work_class: WorkClass
    ) -> Load:
        await running_scheduler().next_slice(work_class)
        began = self._now()
        minutes = self._past.minutes(series, start // MINUTE * MINUTE, self._clock.now() + MINUTE)
        found = load.load_of(((at, point.total) for at, point in minutes), time)
        self._worked += self._now() - began
        return found
