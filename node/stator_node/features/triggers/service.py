"""Keeps the triggers: has tables' descriptions name them, tells the leaders, and gathers progress.

    trigger/UUID   a record of the control store, version 1: {"trigger", "counts"}, and once its
                   table is deleted "table": the last description, whose policies still count

The records are the truth, and each round brings descriptions and nodes to them. So the control role
may die between any two steps. Without a trigger there are no rounds.
"""

from __future__ import annotations

import asyncio
import logging
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from stator_core.engine.quorum_recovery.rewind import Rewind
from stator_core.errors import DynamoDBError, LimitExceededException
from stator_core.features.triggers import handover, mappings, members, progress
from stator_core.features.triggers.progress import Progress
from stator_core.features.triggers.trigger import (
    TRIGGERS_OF_A_TABLE_MAX,
    Definition,
    Target,
    Trigger,
    trigger_json,
    trigger_of,
)
from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_core.model.tables.former import former_of_stream
from stator_core.model.tables.status import DELETED
from stator_core.model.tables.table import Table, TableTrigger, from_json, to_json
from stator_node import periodic
from stator_node.engine.storage.records import Records
from stator_node.features.triggers.dead_letter_keeping import DeadLetterKeeping
from stator_node.features.triggers.functions import Functions, on_failure_name
from stator_node.features.triggers.kept_positions import KeptPositions
from stator_node.features.triggers.leaders import Leaders
from stator_node.interfaces import StorageFailed
from stator_node.pending import rest
from stator_node.roles.control import ControlRole

logger = logging.getLogger(__name__)

KIND: Final = "trigger"
ROUND_SECONDS: Final = 1.0
SOON_SECONDS: Final = 0.05  # while a change is on its way
SETTLE_SECONDS: Final = 4.0
COUNTS_SECONDS: Final = 60.0  # so often counts are stored, and losses are logged
ENDED_SECONDS: Final = STREAM_RETENTION_SECONDS + 3600
INCOMPLETE_SECONDS: Final = 5.0  # An election takes less, and is no problem.
INCOMPLETE: Final = "A partition of the table has no leader that answers, so its lag is not known"
KEY_DISABLED: Final = "KMS key disabled error: nothing is sent until the table's key is available"
LOSSES: Final = {
    progress.MISSED: "have left the stream undelivered",
    progress.DROPPED: "were dropped: its table of dead letters is full",
    progress.UNREPORTED: "were given up, and the OnFailure destination could not be notified",
    progress.SKIPPED: "were skipped: Kinesis takes none over 1 MiB",
}


@dataclass(slots=True)
class Status:
    """What the control role knows of a trigger's delivery.

    `counts` are those since its creation. `is_settled` means that all leaders follow its last
    change. Unless `is_complete`, some partition has not reported, and the true lag may be greater.
    """

    progress: Progress = field(default_factory=Progress)
    counts: Counter[str] = field(default_factory=Counter)
    is_settled: bool = False
    is_complete: bool = False
    incomplete_since: float | None = None  # monotonic


class TriggerService:
    """Keeps the triggers. `triggers` and `statuses` are by UUID, and only for reading.

    `kinesis` gives the target of all Kinesis destinations, or None if there is no endpoint.
    """

    def __init__(
        self,
        role: ControlRole,
        leaders: Leaders,
        functions: Functions,
        kinesis: Callable[[], Target | None],
    ) -> None:
        records = self._records = Records(role.store, KIND, role.life.storage_failed)
        self.triggers = {uuid: trigger_of(each["trigger"]) for uuid, each in records.items()}
        self.statuses = {uuid: Status(counts=Counter(it["counts"])) for uuid, it in records.items()}
        self.kept = KeptPositions(role.store, role.life.storage_failed)
        self.news = asyncio.Event()  # A target has changed.
        self._catalog = role.catalog
        self._life = role.life
        self._clock = role.clock
        self._leaders = leaders
        self._functions = functions
        self._kinesis = kinesis
        self._dead_letters = DeadLetterKeeping(role)
        self._changes = self._told = 0  # how many there were, and how many all nodes know
        self._making: dict[str, asyncio.Task[None]] = {}  # tables of dead letters, by source
        self._not_made: dict[str, str] = {}  # why not
        role.before_undeletion.append(self._before_undeletion)

    async def save(self, trigger: Trigger, *, replacing: str | None = None) -> None:
        """Store a new or changed trigger, and wait up to `SETTLE_SECONDS` until it is in force.

        It is on record before anything is awaited. The trigger with the UUID `replacing` is deleted
        in the same write. Raises DynamoDBError, StorageFailed.
        """
        uuid = trigger.uuid
        self._check_key(trigger)
        if uuid not in self.triggers:
            others = sum(each.table_id == trigger.table_id for each in self.triggers.values())
            if others >= TRIGGERS_OF_A_TABLE_MAX and replacing is None:
                raise LimitExceededException(f"A table has at most {others} triggers")
        self._store(trigger, [replacing] if replacing else [])
        self.statuses[uuid].is_settled = False
        await self._spread(lambda: uuid not in self.statuses or self.statuses[uuid].is_settled)

    async def delete(self, uuid: str) -> None:
        """Delete a trigger, and wait as `save` does. Its dead letters stay until they expire."""
        self._records.save({uuid: None})
        del self.triggers[uuid], self.statuses[uuid]
        change = self._changes + 1
        await self._spread(lambda: self._told >= change)

    def keep_position(self, uuid: str) -> None:
        """Let `resume` undo the `delete` that follows. Raises StorageFailed."""
        record = self._records[uuid] | {"counts": dict(self.statuses[uuid].counts)}
        if self.table_of(self.triggers[uuid]) is not None:
            self.kept.add(record, uuid, self._clock.now())

    async def resume(self, kept: Trigger) -> None:
        """Bring back a deleted one whose position was kept. Raises what `save` raises."""
        counts = self.kept.records[kept.uuid]["counts"]
        await self.save(kept)
        self.statuses.get(kept.uuid, Status()).counts.update(counts)

    def definition(self, trigger: Trigger) -> Definition:
        is_mapping = mappings.is_mapping(trigger)
        target = self._functions.get(trigger.function) if is_mapping else self._kinesis()
        counts = self.statuses.get(trigger.uuid, Status()).counts
        return Definition(
            trigger.uuid,
            trigger.function,
            trigger.settings,
            target and mappings.with_limit(trigger, target),
            trigger.is_enabled,
            self._dead_letters.state(trigger.table_name),
            mappings.function_arn(trigger) if "EventSourceArn" in trigger.shown else "",
            self._on_failure_of(trigger),
            bool(target and counts[progress.delivered_to(target.place)]),
        )

    def table_of(self, trigger: Trigger) -> Table | None:
        table = self._catalog.tables.get(trigger.table_name)
        return table if table is not None and table.table_id == trigger.table_id else None

    def last_table_of(self, trigger: Trigger) -> Table | None:
        """Return its table even if that is deleted. Its dead letters outlast the stream too."""
        if (stored := self._records[trigger.uuid].get("table")) is not None:
            return from_json(stored)
        deleted = (it for it in self._catalog.deleted.values() if it.table_id == trigger.table_id)
        return self.table_of(trigger) or next(deleted, None)

    def successor(self, trigger: Trigger, uuid_of: Callable[[str, str], str]) -> Trigger | None:
        """Return the mapping of the next stream, if it is time for that: see `handover.py`."""
        if (table := self._catalog.visible(trigger.table_name)) is None:
            return None
        status = self.statuses[trigger.uuid]
        reported = status.progress if status.is_settled and status.is_complete else None
        labels = {each.label for each in self._leaders.shards_of(table)}
        return handover.successor(trigger, reported, table, labels, uuid_of, self._clock.now())

    def reconcile(self, rewind: Rewind) -> None:
        """Correct the triggers after a quorum recovery.

        One that may have been deleted since would send its whole stream again, so it is disabled.
        """
        if not rewind.includes_records:
            return
        for table in self._catalog.tables.values():
            for uuid in (each.uuid for each in table.triggers if each.uuid not in self.triggers):
                if uuid not in self.kept.records:
                    rewind.note(table.name, f"its trigger or Kinesis destination {uuid} is lost")
        for uuid, trigger in list(self.triggers.items()):
            if (its := self.table_of(trigger)) and mappings.is_mapping(trigger):
                if trigger.ended is None and all(each.uuid != uuid for each in its.triggers):
                    self._store(replace(trigger, is_enabled=False))
                    rewind.note(its.name, f"trigger {uuid} may have been deleted, and is disabled")

    async def run(self) -> None:
        try:
            await periodic.restarting(self._run_rounds)
        finally:
            for task in self._making.values():
                task.cancel()

    async def _run_rounds(self) -> None:
        loop = asyncio.get_running_loop()
        counted_at, changed_at, changes = loop.time(), loop.time(), 0
        while True:
            is_settled = False
            if changes != self._changes:
                changes, changed_at = self._changes, loop.time()
            try:
                is_settled = await self._round()
                if loop.time() - counted_at >= COUNTS_SECONDS:
                    counted_at = loop.time()
                    self.store_counts()
            except (DynamoDBError, StorageFailed) as error:
                logger.debug("triggers wait: %s", error)
            if is_settled and not (self.triggers or self.kept.records or self._names_any()):
                await self.news.wait()
            is_soon = not is_settled and loop.time() - changed_at < SETTLE_SECONDS
            await rest(self.news, SOON_SECONDS if is_soon else ROUND_SECONDS)

    def _names_any(self) -> bool:
        """A kept table still names its deleted triggers, and must drop them once it is back."""
        kept = (each for each in self._catalog.deleted.values() if each.is_kept)
        return any(each.triggers for each in (*kept, *self._catalog.tables.values()))

    def store_counts(self) -> None:
        """Store the counts that have grown, and log new losses. Raises StorageFailed."""
        changed = {}
        for uuid, status in self.statuses.items():
            news = status.counts - Counter(self._records[uuid]["counts"])
            for count in news.keys() & LOSSES:
                logger.error("trigger %s: %d records %s", uuid, news[count], LOSSES[count])
            if news:
                changed[uuid] = self._records[uuid] | {"counts": dict(status.counts)}
        self._records.save(changed)

    def _check_key(self, trigger: Trigger) -> None:
        """Let none begin to send without its table's key, although the data keys are in memory."""
        old = self.triggers.get(trigger.uuid)
        goes_on = old is not None and old.is_enabled and old.function == trigger.function
        if trigger.is_enabled and not goes_on and self._lacks_key(trigger):
            raise members.invalid(
                f"KMS key disabled error: no trigger of table {trigger.table_name} can begin to "
                "send until its key is available again"
            )

    def _lacks_key(self, trigger: Trigger) -> bool:
        if not self._catalog.keys_away:
            return False
        is_stored = trigger.uuid in self.triggers
        table = self.last_table_of(trigger) if is_stored else self.table_of(trigger)
        return table is not None and self._catalog.lacks_key(table)

    def _on_failure_of(self, trigger: Trigger) -> Target | None:
        functions = self._functions
        if trigger.owner:
            return functions.get(on_failure_name(trigger.owner))
        arn = mappings.destination_of(trigger.shown)
        return functions[name] if arn and (name := functions.bound_to(arn)) else None

    def _store(self, trigger: Trigger, deleted: Sequence[str] = ()) -> None:
        record = self._records.get(trigger.uuid, {"counts": {}})
        stored = trigger_json(trigger)
        self._records.save({**dict.fromkeys(deleted), trigger.uuid: record | {"trigger": stored}})
        for uuid in deleted:
            del self.triggers[uuid], self.statuses[uuid]
        self.triggers[trigger.uuid] = trigger
        self.statuses.setdefault(trigger.uuid, Status())

    async def _spread(self, is_done: Callable[[], bool]) -> None:
        self._changes += 1
        self.news.set()
        with suppress(TimeoutError):
            async with asyncio.timeout(SETTLE_SECONDS):
                while not is_done():  # noqa: ASYNC110  # Nobody tells when the leaders have it.
                    await asyncio.sleep(SOON_SECONDS / 5)

    async def _round(self) -> bool:
        """Tell the leaders the definitions and gather progress. Return whether all follow them."""
        self._note_ends()
        self.kept.expire(self._clock.now())
        self._describe()
        changes, triggers = self._changes, list(self.triggers.values())
        keyless = {each.uuid for each in triggers if each.is_enabled and self._lacks_key(each)}
        definitions = [
            replace(each, is_enabled=False) if each.uuid in keyless else each
            for each in map(self.definition, triggers)
        ]
        reports, is_whole = await self._leaders.tell(definitions)
        if is_whole:
            self._told = changes
        for trigger in triggers:
            if (status := self.statuses.get(trigger.uuid)) is None:
                continue
            told = progress.together(it[trigger.uuid] for it in reports if trigger.uuid in it)
            told = self._with_silent_partitions(trigger, status, told)
            if trigger.uuid in keyless:
                told = replace(told, problem=KEY_DISABLED)
            status.progress = self._with_dead_letters(trigger, _with_past(told, status.progress))
            status.counts.update(told.counts)
            if is_whole and changes == self._changes and not status.is_settled:
                table = self.table_of(trigger)
                status.is_settled = table is None or self._leaders.have(table)
        return (
            is_whole
            and changes == self._changes
            and all(it.is_settled for it in self.statuses.values())
        )

    def _with_silent_partitions(self, trigger: Trigger, status: Status, told: Progress) -> Progress:
        """Note whether all partitions have reported. A silent one may still have a backlog."""
        table, now = self._table_with_cursors(trigger), self._clock.monotonic()
        status.is_complete = table is None or self._leaders.have_reported(table)
        if status.is_complete:
            status.incomplete_since = None
            return told
        if status.incomplete_since is None:
            status.incomplete_since = now
        is_lasting = now - status.incomplete_since >= INCOMPLETE_SECONDS
        return replace(
            told,
            lag_seconds=max(told.lag_seconds, status.progress.lag_seconds),
            sends_items=told.sends_items or status.progress.sends_items,
            problem=told.problem or (INCOMPLETE if is_lasting else None),
        )

    def _table_with_cursors(self, trigger: Trigger) -> Table | None:
        """Return the table whose description names a trigger. It may be deleted, or undeleted."""
        if (table := self.table_of(trigger)) is not None:
            return table if trigger.feed in table.triggers else None
        if self._is_past(trigger):
            return None
        deleted = (it for it in self._catalog.deleted.values() if it.status == DELETED)
        tables = *deleted, *self._catalog.tables.values()
        return next((it for it in tables for its in it.triggers if its.uuid == trigger.uuid), None)

    def _is_past(self, trigger: Trigger) -> bool:
        """Return whether the last records of a trigger's stream are gone."""
        return trigger.ended is not None and self._clock.now() - trigger.ended >= ENDED_SECONDS

    def _before_undeletion(self, _kept: Table, _new: Table) -> list[str]:
        """Store the deleted table with its triggers now, in case no round has seen it."""
        self._note_ends()
        return []

    def _note_ends(self) -> None:
        for trigger in list(self.triggers.values()):
            table, label = self.table_of(trigger), trigger.feed.stream_label
            streams = table and table.stream_view and table.latest_stream_label
            if trigger.ended is None and (table is None or label not in (None, streams)):
                self._store(replace(trigger, ended=self._clock.now()))
            record = self._records[trigger.uuid]
            if table is None and "table" not in record and (last := self.last_table_of(trigger)):
                self._records.save({trigger.uuid: record | {"table": to_json(last)}})

    def _describe(self) -> None:
        """Update the triggers that the tables' descriptions name.

        A table names its triggers until the last records of their streams are gone.

        An undeleted table has a new TableId, and goes on naming those of its former streams.
        """
        wanted: dict[str, list[TableTrigger]] = defaultdict(list)
        inherited = {
            feed.uuid: table.table_id
            for table in self._catalog.tables.values()
            for feed in table.triggers
            if former_of_stream(table, feed.stream_label)
        }
        for uuid in sorted(self.triggers):
            trigger = self.triggers[uuid]
            if not self._is_past(trigger):
                wanted[inherited.get(uuid, trigger.table_id)].append(trigger.feed)
        kept = self.kept.records.keys() - self.triggers.keys()
        for table in list(self._catalog.tables.values()):
            feeds = tuple(wanted.get(table.table_id, ()))
            feeds += tuple(each for each in table.triggers if each.uuid in kept)
            if feeds != table.triggers and table.status != "DELETING":
                self._life.save(table.changed(triggers=feeds))

    def _with_dead_letters(self, trigger: Trigger, told: Progress) -> Progress:
        """Have their table made where leaders wait for it, or given its source's key.

        The report then says why that has failed.
        """
        source, keeping = trigger.table_name, self._dead_letters

        async def take(step: Callable[[], Awaitable[None]], failure: str) -> None:
            try:
                await step()
                self._not_made.pop(source, None)
            except (DynamoDBError, StorageFailed) as error:
                self._not_made[source] = f"The table for dead letters {failure}: {error}"
            finally:
                del self._making[source]

        if told.needs_dead_letters:
            work = partial(keeping.make, source, self.last_table_of(trigger)), "cannot be made"
        elif keeping.lacks_key(source):
            work = partial(keeping.give_key, source), "cannot get its source's key"
        else:
            return told
        if source not in self._making:
            self._making[source] = asyncio.create_task(take(*work))
        return replace(told, problem=self._not_made.get(source, told.problem))


def _with_past(told: Progress, past: Progress) -> Progress:
    """Add the past calls and errors to a report, because a restarted node has forgotten them."""
    last = Progress(0.0, None, past.called_at, past.failed_at, past.last_error)
    return progress.together([told, last])
