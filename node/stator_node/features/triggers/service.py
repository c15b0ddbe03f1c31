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
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from stator_core.errors import DynamoDBError, LimitExceededException
from stator_core.features.triggers import mappings, members, objects, progress
from stator_core.features.triggers.dead_letters import Source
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
from stator_core.model.tables.deleted import feeds_kinesis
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
BEHIND_EARLIER: Final = "An earlier trigger of its object has older changes left to send"
OF_ANOTHER: Final = "Its table belongs to another namespace"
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
    `is_drained` means that no partition of a deleted table had anything left for Kinesis when they
    were last asked. After a purge or an undeletion they cannot say.
    """

    progress: Progress = field(default_factory=Progress)
    counts: Counter[str] = field(default_factory=Counter)
    is_settled: bool = False
    is_complete: bool = False
    incomplete_since: float | None = None  # monotonic
    is_drained: bool = False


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
        self._making: dict[Source, asyncio.Task[None]] = {}  # their tables of dead letters
        self._not_made: dict[Source, str] = {}  # why not
        role.life.before_deletion.append(self._before_deletion)
        role.before_undeletion.append(self._before_undeletion)

    async def save(self, *triggers: Trigger) -> None:
        """Store new or changed triggers, and wait up to `SETTLE_SECONDS` until they are in force.

        They are on record before anything is awaited. Raises DynamoDBError, StorageFailed.
        """
        for trigger in triggers:
            self._check_key(trigger)
            others = sum(each.table_id == trigger.table_id for each in self.triggers.values())
            if trigger.uuid not in self.triggers and others >= TRIGGERS_OF_A_TABLE_MAX:
                raise LimitExceededException(f"A table has at most {others} triggers")
            self._store(trigger)
            self.statuses[trigger.uuid].is_settled = False
            self._announce()
        await self._wait_until(lambda: all(map(self._is_in_force, triggers)))

    async def delete(self, *uuids: str) -> None:
        """Delete triggers, and wait as `save` does. Their dead letters stay until they expire."""
        self._remove(*uuids)
        change = self._announce()
        await self._wait_until(lambda: self._told >= change)

    def of_owner(self, owner: str) -> list[Trigger]:
        """Return the triggers of a `Trigger` object, the oldest first."""
        return objects.by_owner(self.triggers.values()).get(owner, [])

    def keep_position(self, uuid: str) -> None:
        """Let `resume` undo the `delete` that follows. Raises StorageFailed."""
        record = self._records[uuid] | {"counts": dict(self.statuses[uuid].counts)}
        if self.table_of(self.triggers[uuid]) is not None:
            self.kept.add(record, uuid, self._clock.now())

    async def resume(self, *kept: Trigger) -> None:
        """Bring back deleted ones whose positions were kept. Raises what `save` raises."""
        counts = {trigger.uuid: self.kept.records[trigger.uuid]["counts"] for trigger in kept}
        await self.save(*kept)
        for uuid, earlier in counts.items():
            self.statuses.get(uuid, Status()).counts.update(earlier)

    def definition(self, trigger: Trigger) -> Definition:
        is_mapping = mappings.is_mapping(trigger)
        target = self._functions.get(trigger.function) if is_mapping else self._kinesis()
        counts = self.statuses.get(trigger.uuid, Status()).counts
        last = self.last_table_of(trigger)
        state, letters = self._dead_letters.state(_source_of(trigger, last), last)
        return Definition(
            trigger.uuid,
            trigger.function,
            trigger.settings,
            target and mappings.with_limit(trigger, target),
            trigger.is_enabled,
            state,
            mappings.function_arn(trigger) if "EventSourceArn" in trigger.shown else "",
            self._on_failure_of(trigger),
            bool(target and counts[progress.delivered_to(target.place)]),
            letters,
        )

    def dead_letter_tables(self, trigger: Trigger) -> list[str]:
        return self._dead_letters.readable(_source_of(trigger, self.last_table_of(trigger)))

    def table_of(self, trigger: Trigger) -> Table | None:
        table = self._catalog.tables.get(trigger.table_name)
        return table if table is not None and table.table_id == trigger.table_id else None

    def last_table_of(self, trigger: Trigger) -> Table | None:
        """Return its table even if that is deleted. Its dead letters outlast the stream too."""
        if (table := self.table_of(trigger)) is not None:
            return table
        if (stored := self._records.get(trigger.uuid, {}).get("table")) is not None:
            return from_json(stored)
        deleted = (it for it in self._catalog.deleted.values() if it.table_id == trigger.table_id)
        return next(deleted, None)

    def draining_tables(self) -> dict[str, Table]:
        """Return the deleted tables that still send to Kinesis, by their ids."""
        return {it.table_id: it for it in self._catalog.deleted.values() if feeds_kinesis(it)}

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
        table = self.last_table_of(trigger)
        return table is not None and self._catalog.lacks_key(table)

    def _on_failure_of(self, trigger: Trigger) -> Target | None:
        functions = self._functions
        if trigger.owner:
            return functions.get(on_failure_name(trigger.owner))
        arn = mappings.destination_of(trigger.shown)
        return functions[name] if arn and (name := functions.bound_to(arn)) else None

    def _store(self, trigger: Trigger) -> None:
        record = dict(self._records.get(trigger.uuid, {"counts": {}}))
        if self.triggers.get(trigger.uuid, trigger).table_id != trigger.table_id:
            record.pop("table", None)  # It has moved to another.
        self._records.save({trigger.uuid: record | {"trigger": trigger_json(trigger)}})
        self.triggers[trigger.uuid] = trigger
        self.statuses.setdefault(trigger.uuid, Status())

    def _remove(self, *uuids: str) -> None:
        self.store_counts()  # It logs the last losses.
        self._records.save(dict.fromkeys(uuids))
        for uuid in uuids:
            del self.triggers[uuid], self.statuses[uuid]

    def _announce(self) -> int:
        """Have a round begin, and return the number of the change."""
        self._changes += 1
        self.news.set()
        return self._changes

    def _is_in_force(self, trigger: Trigger) -> bool:
        return trigger.uuid not in self.statuses or self.statuses[trigger.uuid].is_settled

    async def _wait_until(self, is_done: Callable[[], bool]) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(SETTLE_SECONDS):
                while not is_done():  # noqa: ASYNC110  # Nobody tells when the leaders have it.
                    await asyncio.sleep(SOON_SECONDS / 5)

    async def _round(self) -> bool:
        """Tell the leaders the definitions and gather progress. Return whether all follow them."""
        self._note_ends()
        self._remove_finished()
        self.kept.expire(self._clock.now())
        self._describe()
        changes, triggers = self._changes, list(self.triggers.values())
        held = self._held()
        definitions = [
            replace(each, is_enabled=False) if each.uuid in held else each
            for each in map(self.definition, triggers)
        ]
        were_draining = self.draining_tables()
        reports, is_whole = await self._leaders.tell(definitions)
        draining = self.draining_tables()
        if is_whole:
            self._told = changes
        for trigger in triggers:
            if (status := self.statuses.get(trigger.uuid)) is None:
                continue
            told = progress.together(it[trigger.uuid] for it in reports if trigger.uuid in it)
            told = self._with_silent_partitions(trigger, status, told)
            if trigger.uuid in held:
                told = replace(told, problem=held[trigger.uuid])
            status.progress = self._with_dead_letters(trigger, _with_past(told, status.progress))
            status.counts.update(told.counts)
            if trigger.table_id in were_draining and (deleted := draining.get(trigger.table_id)):
                status.is_drained = self._leaders.have_reported(deleted) and not told.first_unsent
            if is_whole and changes == self._changes and not status.is_settled:
                table = self.table_of(trigger)
                status.is_settled = table is None or self._leaders.have(table)
        return (
            is_whole
            and changes == self._changes
            and all(it.is_settled for it in self.statuses.values())
        )

    def _held(self) -> dict[str, str]:
        """Return why enabled triggers must not send now, by UUID."""
        enabled = [trigger for trigger in self.triggers.values() if trigger.is_enabled]
        held = {trigger.uuid: KEY_DISABLED for trigger in enabled if self._lacks_key(trigger)}
        for _, *later in objects.by_owner(self.triggers.values()).values():
            held |= {trigger.uuid: BEHIND_EARLIER for trigger in later if trigger.is_enabled}
        return held | {
            trigger.uuid: OF_ANOTHER for trigger in enabled if self._is_withheld(trigger)
        }

    def _is_withheld(self, trigger: Trigger) -> bool:
        table = self.last_table_of(trigger) if trigger.team else None
        return table is not None and objects.is_withheld(table, trigger.team)

    def _remove_finished(self) -> None:
        """Remove each object's first trigger if a later one waits, and it has no more to send."""
        for first, *later in objects.by_owner(self.triggers.values()).values():
            if not later or first.ended is None:
                continue
            status = self.statuses[first.uuid]
            is_sent = status.is_settled and status.is_complete and not status.progress.has_more
            has_expired = self._clock.now() - first.ended >= STREAM_RETENTION_SECONDS
            table = self.last_table_of(first)
            is_lost = bool(table and table.deletion and table.deletion.is_partly_lost)
            if is_sent or has_expired or is_lost or self._is_withheld(first):
                self._remove(first.uuid)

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

    def _before_deletion(self, table: Table) -> None:
        """Store a table with its triggers, because the catalog may forget it in the next write."""
        uuids = (uuid for uuid, it in self.triggers.items() if it.table_id == table.table_id)
        self._records.save({it: self._records[it] | {"table": to_json(table)} for it in uuids})

    def _before_undeletion(self, _kept: Table, _new: Table) -> list[str]:
        """Store the deleted table with its triggers now, in case no round has seen it."""
        self._note_ends()
        return []

    def follow_replacements(self) -> None:
        """Move each mapping, disabled, to the table that has replaced its own.

        It keeps its UUID, and so its dead letters. Raises StorageFailed.
        """
        for trigger in list(self.triggers.values()):
            table = self._catalog.tables.get(trigger.table_name)
            if table is None or table.replaces != trigger.table_id or trigger.ended is not None:
                continue
            if trigger.owner or (mappings.is_mapping(trigger) and table.stream_view):
                move = objects.moved if trigger.owner else mappings.restored
                self._store(move(trigger, table, self._clock.now()))
                self.statuses[trigger.uuid] = Status(counts=self.statuses[trigger.uuid].counts)
                self._announce()
                logger.warning("trigger %s is disabled: %s was replaced", trigger.uuid, table.name)

    def _note_ends(self) -> None:
        self.follow_replacements()
        for trigger in list(self.triggers.values()):
            table, label = self.table_of(trigger), trigger.feed.stream_label
            streams = table and table.stream_view and table.latest_stream_label
            outlasts_streams = label is None or trigger.feed.follows_feed
            if trigger.ended is None and (
                table is None or not (outlasts_streams or label == streams)
            ):
                self._store(replace(trigger, ended=self._clock.now()))
            record = self._records[trigger.uuid]
            if table is None and "table" not in record and (last := self.last_table_of(trigger)):
                self._records.save({trigger.uuid: record | {"table": to_json(last)}})

    def _describe(self) -> None:
        """Update the triggers that the tables' descriptions name.

        A table names its triggers until the last records of their streams are gone.

        An undeleted table has a new TableId, and goes on naming those of its former streams, as
        the undeletion has left them.
        """
        wanted: dict[str, list[TableTrigger]] = defaultdict(list)
        inherited = {
            feed.uuid: (table.table_id, feed)
            for table in self._catalog.tables.values()
            for feed in table.triggers
            if former_of_stream(table, feed.stream_label)
        }
        for uuid in sorted(self.triggers):
            trigger = self.triggers[uuid]
            if not self._is_past(trigger):
                table_id, feed = inherited.get(uuid, (trigger.table_id, trigger.feed))
                wanted[table_id].append(feed)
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
        last, keeping = self.last_table_of(trigger), self._dead_letters
        source = _source_of(trigger, last)

        async def take(step: Callable[[], Awaitable[None]], failure: str) -> None:
            try:
                await step()
                self._not_made.pop(source, None)
            except (DynamoDBError, StorageFailed) as error:
                self._not_made[source] = f"The table for dead letters {failure}: {error}"
            finally:
                del self._making[source]

        if told.needs_dead_letters:
            work = partial(keeping.make, source, last), "cannot be made"
        elif keeping.lacking_key(source):
            work = partial(keeping.give_key, source), "cannot get its source's key"
        else:
            return told
        if source not in self._making:
            self._making[source] = asyncio.create_task(take(*work))
        return replace(told, problem=self._not_made.get(source, told.problem))


def _source_of(trigger: Trigger, last: Table | None) -> Source:
    return Source(trigger.table_name, trigger.table_id if last is None else last.lineage_id)


def _with_past(told: Progress, past: Progress) -> Progress:
    """Add the past calls and errors to a report, because a restarted node has forgotten them."""
    last = Progress(0.0, None, past.called_at, past.failed_at, past.last_error)
    return progress.together([told, last])
