"""Tables' Kinesis destinations: the four operations, and the work behind their states.

    kinesis/TABLE_ID   a record of the control store, version 1: {"table_name", "destinations"}

The record is the truth, and the trigger follows it. Every step may be done again, so the control
role may die between any two. One that has ended has no trigger. A record goes when its table has
no more to send, which is at the purge or the undeletion.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import Final

import orjson

from stator_core.errors import DynamoDBError, LimitExceededException
from stator_core.features.triggers.batches import Event
from stator_core.features.triggers.kinesis import RECORDS_MAX
from stator_core.features.triggers.trigger import Definition, Settings, Target, Trigger
from stator_core.json_types import Json
from stator_core.model.feeds.stream import STAMPS
from stator_core.model.tables.deleted import KINESIS_DRAIN_SECONDS
from stator_core.model.tables.table import Table, TableTrigger
from stator_core.records import from_json, to_json
from stator_core.requests.tables import kinesis_destinations as requests
from stator_core.requests.tables.kinesis_destinations import Destination
from stator_node import machine, periodic
from stator_node.engine.storage.records import Records
from stator_node.features.triggers.service import ROUND_SECONDS, Status
from stator_node.features.triggers.wiring import Control
from stator_node.interfaces import Caller, StorageFailed
from stator_node.pending import rest
from stator_node.roles.control import ControlRole

logger = logging.getLogger(__name__)

KIND: Final = "kinesis"
LOOK_SECONDS: Final = 30.0  # so long Enable tries an endpoint that is unavailable
DRAIN_SECONDS: Final = KINESIS_DRAIN_SECONDS  # so long Disable waits for the changes before it
NO_ENDPOINT: Final = "No Kinesis endpoint is configured: an administrator gives --kinesis-endpoint"
NO_LEADERS: Final = "Not all partitions of the table have a leader that knows of the change"
RESTORED: Final = "Its table was restored: enable it again"
UNSENT: Final = "the last changes of %s may not have been sent to %s: its table is deleted"
UNDRAINED: Final = "the changes of the last %d seconds of %s are not sent to %s: it is disabled"
ENABLED: Final = ("ENABLING", "ACTIVE", "UPDATING")


def as_restored(destination: Destination) -> Destination:
    return replace(destination, status="DISABLED", description=RESTORED)


class Destinations:
    """Manages the Kinesis destinations. `target` returns the endpoint, or None if there is none."""

    def __init__(
        self, role: ControlRole, kept: Control, target: Callable[[], Target | None]
    ) -> None:
        self._records = Records(role.store, KIND, role.life.storage_failed)
        self._catalog = role.catalog
        self._clock = role.clock
        self._leadership = role.leadership
        self._service = kept.service
        self._call = kept.call
        self._target = target
        self._news = asyncio.Event()
        self._working: dict[str, asyncio.Task[None]] = {}  # by table id, as are the next
        self._waits_for: dict[str, str] = {}
        for name in (requests.ENABLE, requests.DISABLE, requests.UPDATE):
            role.operations[name] = partial(self._change, name)
        role.operations[requests.DESCRIBE] = self._describe
        role.run(self.run)

    def enabled(self) -> Iterator[tuple[str, Destination]]:
        """Yield each enabled destination with its table's name."""
        for table_id, record in self._records.items():
            newest = self._known(table_id)[0]
            if newest.status in ENABLED and self._table(table_id):
                yield record["table_name"], newest

    def restore(self, table: Table, ended: Destination) -> None:
        """Store an archived destination, unless the table has had one. Raises StorageFailed."""
        if table.table_id not in self._records:
            self._store(table, ended)
            self._news.set()

    async def run(self) -> None:
        try:
            await periodic.restarting(self._run_rounds)
        finally:
            for task in self._working.values():
                task.cancel()

    async def _run_rounds(self) -> None:
        while True:
            for table_id in self._records:
                if table_id not in self._working and self._has_work(table_id):
                    self._working[table_id] = asyncio.create_task(self._work(table_id))
            if not self._records:
                await self._news.wait()
            await rest(self._news, ROUND_SECONDS)

    def _change(self, operation: str, body: Json, _: Caller) -> bytes:
        request = requests.parse_change(operation, body)
        (table,) = self._catalog.selected(request.table_name)
        self._catalog.check_key(table)
        changed = request.apply(table, self._known(table.table_id), str(machine.new_uuid()))
        self._store(table, changed)
        self._news.set()
        return orjson.dumps(request.answer(changed))

    def _describe(self, body: Json, _: Caller) -> bytes:
        (table,) = self._catalog.selected(requests.parse_describe(body))
        shown = [self._with_problem(table, it).shown() for it in self._known(table.table_id)]
        return orjson.dumps({"TableName": table.name, "KinesisDataStreamDestinations": shown})

    def _with_problem(self, table: Table, destination: Destination) -> Destination:
        if destination.has_ended:
            return destination
        status = self._service.statuses.get(destination.uuid, Status())
        problem = self._waits_for.get(table.table_id) or status.progress.problem
        return replace(destination, description=problem if self._target() else NO_ENDPOINT)

    def _known(self, table_id: str) -> list[Destination]:
        stored = self._records.get(table_id, {}).get("destinations", ())
        return [from_json(Destination, each) for each in stored]

    def _store(self, table: Table, changed: Destination) -> None:
        listed = [*map(to_json, requests.with_changed(self._known(table.table_id), changed))]
        self._records.save({table.table_id: {"table_name": table.name, "destinations": listed}})

    def _table(self, table_id: str) -> Table | None:
        table = self._catalog.tables.get(self._records[table_id]["table_name"])
        return table if table is not None and table.table_id == table_id else None

    def _has_work(self, table_id: str) -> bool:
        status = self._records[table_id]["destinations"][0]["status"]
        if self._table(table_id) is not None:
            return status in ("ENABLING", "UPDATING", "DISABLING")
        return not (status in ENABLED and self._has_partitions(table_id))

    def _has_partitions(self, table_id: str) -> bool:
        """Return whether a table, deleted or not, can still send and say what it has left."""
        return self._table(table_id) is not None or table_id in self._service.draining_tables()

    async def _work(self, table_id: str) -> None:
        """Try once to settle a table's destination. While there is work, `run` tries again."""
        newest = self._known(table_id)[0]
        try:
            if (table := self._table(table_id)) is None:
                self._pass_on(table_id, newest)
                status = self._service.statuses.get(newest.uuid)
                if status is not None and not status.is_drained:
                    logger.error(UNSENT, self._records[table_id]["table_name"], newest.stream_arn)
                await self._delete_trigger(newest)
                self._records.save({table_id: None})
            elif (settled := await self._settled(table, newest)) is not None:
                self._store(table, settled)
                level = logging.WARNING if settled.description else logging.INFO
                said = table.name, settled.stream_arn, settled.description or settled.status
                logger.log(level, "the Kinesis destination of %s, %s: %s", *said)
            else:
                self._waits_for[table_id] = NO_LEADERS
                return
            self._waits_for.pop(table_id, None)
        except (DynamoDBError, StorageFailed) as error:
            self._waits_for[table_id] = str(error)
        finally:
            del self._working[table_id]

    def _pass_on(self, table_id: str, newest: Destination) -> None:
        """Show an enabled destination as disabled on the table that has replaced its own."""
        table = self._catalog.tables.get(self._records[table_id]["table_name"])
        if table is not None and table.replaces == table_id and newest.status in ENABLED:
            self.restore(table, as_restored(newest))

    async def _settled(self, table: Table, destination: Destination) -> Destination | None:
        """Return the destination in its final state, or None until all leaders follow it."""
        trigger = self._service.triggers.get(destination.uuid)
        if destination.status == "DISABLING":
            if trigger is not None and not await self._drain(trigger):
                return None
            await self._delete_trigger(destination)
            return replace(destination, status="DISABLED")
        if trigger is None and (problem := await self._why_not_there(destination)):
            return replace(destination, status="ENABLE_FAILED", description=problem)
        now = self._clock.now()
        # With the greatest start, each partition begins where it applies the new description. Its
        # earlier records have only the images that the table's stream shows.
        feed = trigger.feed if trigger else TableTrigger(destination.uuid, None, STAMPS - 1)
        is_fine = destination.precision == requests.MICROSECOND
        settings = Settings(batch_size=RECORDS_MAX, has_microseconds=is_fine)
        try:
            if trigger is None or trigger.settings != settings:
                await self._service.save(
                    Trigger(feed, table.name, table.table_id, destination.stream_arn, now, settings)
                )
        except LimitExceededException as error:
            return replace(destination, status="ENABLE_FAILED", description=str(error))
        is_settled = self._service.statuses[destination.uuid].is_settled
        return replace(destination, status="ACTIVE") if is_settled else None

    async def _why_not_there(self, destination: Destination) -> str | None:
        """Ask the endpoint for the stream. Raises StoreAway."""
        now = asyncio.get_running_loop().time
        until = now() + LOOK_SECONDS
        while (target := self._target()) is not None:
            await self._leadership.confirm()
            asked = Definition(destination.uuid, destination.stream_arn, Settings(), target)
            outcome = await self._call(asked, Event(()))
            if not outcome.is_away or now() >= until:
                return outcome.problem
            await asyncio.sleep(ROUND_SECONDS)
        return NO_ENDPOINT

    async def _drain(self, trigger: Trigger) -> bool:
        """Wait until the changes so far are sent. Those left after a time limit are logged as lost.

        Returns False if nobody knows what is left: a partition has not reported, or the table was
        purged or undeleted meanwhile.
        """
        now, status = asyncio.get_running_loop().time, self._service.statuses[trigger.uuid]
        began = now()
        await self._service.save(trigger)  # Then its progress is of now.
        last = status.progress.last_unsent
        while status.is_complete and self._has_partitions(trigger.table_id):
            if not 0 < status.progress.first_unsent <= last:
                return True
            if now() - began >= DRAIN_SECONDS:
                lag = max(status.progress.lag_seconds, DRAIN_SECONDS)
                logger.error(UNDRAINED, lag, trigger.table_name, trigger.function)
                return True
            await asyncio.sleep(ROUND_SECONDS / 10)
        return False

    async def _delete_trigger(self, destination: Destination) -> None:
        if destination.uuid in self._service.triggers:
            await self._service.delete(destination.uuid)
