"""Schedules the checks of all tables in the control role, stores their progress, and reports them.

Each check under way has a task. The tasks take turns by rounds, so a large table holds up no other.
"""

from __future__ import annotations

import asyncio
import logging
import math
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.errors import DynamoDBError, ResourceInUseException, ServiceUnavailable
from stator_core.exposition import Family, by
from stator_core.features.checks import records
from stator_core.features.checks.entries import FAULTS
from stator_core.features.checks.records import Check, Record
from stator_core.json_types import Members
from stator_core.model.tables.table import Table
from stator_core.problems import Cause
from stator_core.requests.members import shapes
from stator_core.requests.tables.members import read_table_name
from stator_node import maintenance, periodic
from stator_node.engine.storage.records import Records
from stator_node.features.checks.calls import Calls
from stator_node.features.checks.checker import Checker
from stator_node.features.checks.regions import Regions
from stator_node.interfaces import Caller, StorageFailed
from stator_node.pending import doubling_pauses
from stator_node.roles.control import ControlRole
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

START_SECONDS: Final = 5.0  # A start has more urgent work.
IDLE_SECONDS: Final = 600.0  # A new index, or a deleted table's record, is noticed this late.
BUSY_SECONDS: Final = 5.0
BACKFILL_SECONDS: Final = 1.0
PATIENCE_SECONDS: Final = 30.0  # A check that has failed for so long is undecided.
RETRY_SECONDS: Final = 15.0  # of an undecided check
GRACE_SECONDS: Final = 60.0  # A server that was switched off gets this long to catch up.
REQUESTED_AT_ONCE: Final = 4
NODES_PER_LANE, LANES_MAX = 3, 16
SHAPE: Final = shapes.Structure("Check", {"TableName": shapes.STRING})
NO_RECORD: Final = Record()


@dataclass(slots=True)
class _Running:
    task: asyncio.Task[None]
    since: float  # monotonic: when it last had to wait for its table, or began
    reason: str = ""  # why it waits


class CheckService:
    def __init__(self, role: ControlRole, calls: Calls) -> None:
        self.regions = Regions(role.catalog, calls, role.ask_region)
        self._role = role
        self._calls = calls
        self._clock = role.clock
        # Progress needs no sync: after a crash, a round is repeated.
        self._stored = Records(role.store, "check", role.life.storage_failed, sync=False)
        # These two are by the table's identifier.
        self._records = {int(name): records.from_json(it) for name, it in self._stored.items()}
        self._running: dict[int, _Running] = {}
        self._scheduled_slots = asyncio.Semaphore(1)
        self._requested_slots = asyncio.Semaphore(REQUESTED_AT_ONCE)
        self._repaired = Counter(dict.fromkeys(FAULTS, 0))
        self._news = asyncio.Event()

    def check_table(self, body: Members, _: Caller) -> bytes:
        """Answer StatorCheckTable: begin a check, or join a requested one that makes progress."""
        shapes.check(body, SHAPE)
        (table,) = self._role.catalog.selected(read_table_name(body))
        if not table.is_served:
            raise ResourceInUseException(
                f"Table {table.name} is {table.shown_status}, and can be checked only once ACTIVE"
            )
        current, regions = self._record(table).current, records.compared_regions(table)
        is_going = current and current.is_requested and not current.undecided
        if not (current and is_going and current.covers(table) and [*current.regions] == regions):
            try:
                self._request(table, regions)
            except StorageFailed as error:
                raise ServiceUnavailable(f"The check cannot be recorded: {error}") from None
        return orjson.dumps({"Tables": [self._described(table)]})

    def before_undeletion(self, kept: Table, _new: Table) -> list[str]:
        """Have a check that the deletion has interrupted go on, under the table's new name."""
        self._cancel(kept.identifier)
        self._news.set()
        if self._record(kept).current is None:
            return []
        return ["A check of its indexes was under way, and goes on: see `stator check --status`."]

    def last_check(self, table: Table) -> tuple[float, str] | None:
        """Return the end and the result of a table's last check, for `ControlRole.last_check`."""
        last = self._record(table).last
        return None if last is None else (last.ended_at, last.result)

    def describe_checks(self, body: Members, _: Caller) -> bytes:
        """Answer StatorDescribeChecks. Without a name, list the tables with an index or a check."""
        shapes.check(body, SHAPE)
        name = None if body.get("TableName") is None else read_table_name(body)
        tables = sorted(self._role.catalog.selected(name), key=lambda each: each.name)
        shown = [it for it in tables if name or it.indexes or it.identifier in self._records]
        return orjson.dumps({"Tables": [*map(self._described, shown)]})

    def families(self) -> Iterator[Family]:
        ends, results = [], []
        for table in self._role.catalog.tables.values() if self._records else ():
            record, labels = self._record(table), {"table": table.name}
            if record.last:
                ends.append((labels, record.last.ended_at))
            if record.current and record.current.undecided:
                results.append((labels | {"result": "UNDECIDED"}, 1))
            elif record.last:
                results.append((labels | {"result": record.last.result}, 1))
        said = "when the last complete check of a table ended"
        yield Family("stator_check_timestamp_seconds", "gauge", said, ends)
        yield Family("stator_check_result", "gauge", "1 for the result of a table's check", results)
        said, repaired = "index entries that checks have repaired", by("fault", self._repaired)
        yield Family("stator_check_repaired_entries_total", "counter", said, repaired)

    async def run(self) -> None:
        seconds = START_SECONDS
        while True:
            await maintenance.rest(self._news, seconds)
            seconds = BUSY_SECONDS
            with suppress(StorageFailed):  # The store reports its own failure.
                self._forget_deleted()
                next_at = await self._start_due()
                if not self._running:
                    seconds = min(max(BUSY_SECONDS, next_at - self._clock.now()), IDLE_SECONDS)
            self._report()

    def stop(self) -> None:
        while self._running:
            self._running.popitem()[1].task.cancel()
        self._report()

    def _forget_deleted(self) -> None:
        """Stop the checks of deleted tables. That of a kept one goes on after its undeletion."""
        catalog = self._role.catalog
        deleted = self._records.keys() - {each.identifier for each in catalog.tables.values()}
        gone = sorted(deleted - {each.identifier for each in catalog.kept()})
        for identifier in sorted(deleted):
            self._cancel(identifier)
        self._stored.save(dict.fromkeys(map(str, gone)))
        for identifier in gone:
            del self._records[identifier]

    async def _start_due(self) -> float:
        """Begin the checks that are due, resume stored ones, and return when the next is due."""
        next_at, tables = math.inf, self._role.catalog.tables.values()
        for table in [it for it in tables if it.indexes or it.identifier in self._records]:
            await running_scheduler().give_way(WorkClass.HOUSEKEEPING)
            record, now = self._record(table), self._clock.now()
            if (due_at := record.due_at(table, now)) <= now:
                self._save(table, record.begun(table, now, self._lanes(), (), is_requested=False))
                self._start(table)
            elif record.current and table.identifier not in self._running:
                self._start(table)
            next_at = min(next_at, due_at)
        return next_at

    def _request(self, table: Table, regions: list[str]) -> None:
        asked = table, self._clock.now(), self._lanes(), regions
        self._save(table, self._record(table).begun(*asked, is_requested=True))
        self._start(table)
        self._news.set()
        self._role.store.sync()

    def _start(self, table: Table) -> None:
        before = self._running.get(table.identifier)
        since = before.since if before else self._clock.monotonic()
        self._cancel(table.identifier)
        task = periodic.start(self._check, table.name, table.identifier)
        self._running[table.identifier] = _Running(task, since)

    def _cancel(self, identifier: int) -> None:
        if (running := self._running.pop(identifier, None)) is not None:
            running.task.cancel()

    async def _check(self, name: str, identifier: int) -> None:
        """Take a check to its end, unless its table is deleted first."""
        checker = Checker(self._calls, self.regions, self._clock, self._lanes())
        while (check := self._records[identifier].current) is not None:
            async with self._requested_slots if check.is_requested else self._scheduled_slots:
                pause = await self._advance(name, identifier, check, checker)
            if pause:
                await asyncio.sleep(pause)
        del self._running[identifier]
        maintenance.count("check")

    async def _advance(self, name: str, identifier: int, check: Check, checker: Checker) -> float:
        """Try a round until it succeeds or the patience ends. Return the pause before the next."""
        running, pauses = self._running[identifier], doubling_pauses(0.1, 2.0)
        deadline = self._clock.monotonic() + (0 if check.undecided else PATIENCE_SECONDS)
        while True:
            table = self._role.catalog.tables.get(name)
            if table is None or table.identifier != identifier or not table.is_served:
                running.reason = f"Table {name} is not ACTIVE"
                running.since = self._clock.monotonic()
                return BUSY_SECONDS
            fitted = check.narrowed_to(table).widened_to(table, self._lanes())
            if fitted.is_complete and (awaited := records.awaited_indexes(table)):
                running.reason = f"Index {awaited[0].name} is checked once its backfill has ended"
                running.since = self._clock.monotonic()
                return BACKFILL_SECONDS
            try:
                await self._round(table, fitted, checker)
            except (DynamoDBError, StorageFailed) as error:
                running.reason = str(error)
            except Exception as error:  # noqa: BLE001  # Whoever follows the check must hear of it.
                periodic.report(f"the check of table {name}", error)
                running.reason = "It has met an unexpected error: see the server's log"
            else:
                running.reason = ""
                return 0.0
            if self._clock.monotonic() >= deadline:
                self._note_undecided(table, replace(check, undecided=running.reason))
                return RETRY_SECONDS
            await asyncio.sleep(next(pauses))

    async def _round(self, table: Table, before: Check, checker: Checker) -> None:
        self._role.catalog.check_key(table)
        if before.repairs:
            await self._role.leadership.confirm()  # A successor must know what is owed.
        check = await checker.round(table, before)
        present = self._role.catalog.tables.get(table.name, table)
        if check.covers(present) and not records.awaited_indexes(present):
            record = self._record(table).advanced(check, self._clock.now())
        else:  # A result would vouch for an index that was not read.
            record = replace(self._record(table), current=replace(check, undecided=""))
        self._save(table, record)
        self._repaired.update(each.fault for each in set(before.repairs) - set(check.repairs))
        if record.current is None and check.result != "CONSISTENT":
            found = table.name, check.faults, check.regions
            logger.warning("check of table %s: repaired entries %s, different items %s", *found)
        if before.undecided or Cause.CHECK_OVERDUE in self._role.problems:
            self._report()

    def _note_undecided(self, table: Table, check: Check) -> None:
        record = replace(self._record(table), current=check)
        if record != self._record(table):
            self._records[table.identifier] = record  # It is shown even if it cannot be stored.
            with suppress(StorageFailed):
                self._save(table, record)
            self._report()

    def _report(self) -> None:
        """Set or clear the two problems."""
        undecided, overdue = [], []
        for table in self._role.catalog.tables.values() if self._running else ():
            if (check := self._record(table).current) and check.undecided:
                undecided.append(f"the check of table {table.name} cannot go on: {check.undecided}")
            if self._is_overdue(table):
                overdue.append(f"the check of table {table.name} should have ended by now")
        for cause, found in ((Cause.CHECK_UNDECIDED, undecided), (Cause.CHECK_OVERDUE, overdue)):
            if found:
                more = f" (and {len(found) - 1} more: see `stator check --status`)"
                self._role.problems.set(cause, found[0] + more * (len(found) > 1))
            else:
                self._role.problems.clear(cause)

    def _is_overdue(self, table: Table) -> bool:
        running = self._running.get(table.identifier)
        if running is None or self._clock.monotonic() - running.since < GRACE_SECONDS:
            return False
        return self._record(table).is_overdue(self._clock.now())

    def _described(self, table: Table) -> Members:
        record, running = self._record(table), self._running.get(table.identifier)
        shown = {"TableName": table.name, "State": "IDLE", "Overdue": self._is_overdue(table)}
        if record.last:
            shown["LastCheck"] = record.last.described()
        if record.current:
            shown["State"] = "UNDECIDED" if record.current.undecided else "RUNNING"
            shown["CurrentCheck"] = record.current.described()
            if reason := (running and running.reason) or record.current.undecided:
                shown["Reason"] = reason
        due_at = record.due_at(table, self._clock.now())
        return shown if due_at == math.inf else shown | {"NextCheckDateTime": due_at}

    def _record(self, table: Table) -> Record:
        return self._records.get(table.identifier, NO_RECORD)

    def _save(self, table: Table, record: Record) -> None:
        self._stored.save({str(table.identifier): records.to_json(record)})
        self._records[table.identifier] = record

    def _lanes(self) -> int:
        return min(max(1, len(self._role.view.nodes) // NODES_PER_LANE), LANES_MAX)
