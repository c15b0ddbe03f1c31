"""The auto scaling loop: fires due actions, reads recent usage, and requests the desired units.

A table is looked at when a minute ends, when an action is due, and when it or a target changes.
Invariant: a change is on record before UpdateTable is called, so a crash loses no cooldown.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field, replace

from stator_core.engine.scheduling import WorkClass
from stator_core.errors import DynamoDBError, ResourceInUseException
from stator_core.exposition import Family, Labels
from stator_core.features.capacity.scaling import alarms, firing, replicas, tracking
from stator_core.features.capacity.scaling.targets import Change, Given, Key, Target
from stator_core.features.capacity.scaling.tracking import MINUTE, Reading, Watch
from stator_core.json_types import Members
from stator_core.model import samples
from stator_core.model.tables.table import Table, Throughput
from stator_node import periodic
from stator_node.engine.usage.deltas import MinuteHistory
from stator_node.features.capacity.scaling.target_store import TargetStore
from stator_node.interfaces import ApiOperation, ScalingCaller, StorageFailed
from stator_node.movable_clock import MovableClock
from stator_node.pending import Tasks, answer_to, rest
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

LOOK_SECONDS = 1.0
FAILED_SECONDS = 10.0
# Under way at a time. Clients' changes of tables count against one limit with them.
REQUESTS_MAX = 16


@dataclass(slots=True)
class Seen:
    """What is known of a target, and is lost with the process."""

    watch: Watch
    reading: Reading = field(default_factory=Reading)
    failure: str | None = None  # the last one, which is not logged again
    rests_until: float = 0.0  # monotonic


class Scaler:
    def __init__(
        self,
        target_store: TargetStore,
        past: MinuteHistory,
        tables: Callable[[], Mapping[str, ApiOperation]],
    ) -> None:
        """`tables` gives the table operations as clients reach them."""
        self.seen: dict[Key, Seen] = {}
        self._target_store, self._past, self._tables = target_store, past, tables
        self._clock = target_store.clock
        self._tasks = Tasks()
        self._asking: set[str] = set()
        self._rests: dict[str, tuple[Table | None, float, float]] = {}  # as it was, from, until
        self._looked = self._times()

    async def run(self) -> None:
        try:
            await periodic.restarting(self._run_rounds)
        finally:
            self._tasks.cancel()

    async def _run_rounds(self) -> None:
        while True:
            await self.look()
            await rest(self._target_store.news, periodic.seconds_to_tick(LOOK_SECONDS))

    async def look(self) -> None:
        target_store = self._target_store
        self._mind_the_clock()
        names = {name for name, each in target_store.catalog.tables.items() if each.replication}
        names.update(target_store.by_table)
        for name in (self._rests.keys() | target_store.changed) - names:
            self._rests.pop(name, None)
            target_store.changed.discard(name)
        for key in [key for key in self.seen if target_store.target(key) is None]:
            del self.seen[key]
        for name in sorted(names):
            if name in self._asking or self._is_resting(name):
                continue
            table, now = target_store.catalog.visible(name), self._clock.now()
            try:
                until = self._look_at(name)
                table = target_store.catalog.visible(name)
            except StorageFailed as error:
                logger.error("auto scaling of table %s waits for storage: %s", name, error)
                until = now + FAILED_SECONDS
            except Exception:  # One table's bug must not end the scaling of the others.
                logger.exception("auto scaling of table %s has met a bug", name)
                until = now + MINUTE
            target_store.changed.discard(name)
            self._rests[name] = table, now, until
            await running_scheduler().next_slice(WorkClass.HOUSEKEEPING)

    def alarms(self) -> Iterator[Members]:
        """Yield all policies' alarms. If a table has no units, they are those for the minimum."""
        for target in list(self._target_store.targets()):
            key = target.key
            throughput = key.throughput(self._target_store.catalog.visible(key.table))
            units = key.units(throughput) if throughput else target.minimum
            seen = self.seen.get(key)
            yield from alarms.alarms_of(target, units, seen.reading if seen else tracking.Reading())

    def families(self) -> Iterator[Family]:
        targets = tuple(self._target_store.targets())
        tracked = (each for each in targets if each.policy is not None)
        yield Family(
            "stator_table_scaling_at_maximum",
            "gauge",
            "1 while auto scaling wants more units than its maximum",
            ((_labels(each.key), float(self._is_at_maximum(each))) for each in tracked),
        )
        yield Family(
            "stator_table_scaling_failing",
            "gauge",
            "1 while auto scaling retries a change that has failed",
            ((_labels(each.key), float(self._is_failing(each))) for each in targets),
        )
        counts = self._target_store.counts
        yield Family(
            "stator_table_scaling_activities_total",
            "counter",
            "changes of units and of bounds by auto scaling",
            (
                ({**_labels(each.key), "status": status}, counts[each.key, status])
                for each in targets
                for status in ("Successful", "Failed")
            ),
        )

    def _is_at_maximum(self, target: Target) -> bool:
        seen = self.seen.get(target.key)
        return seen is not None and seen.reading.is_high and seen.watch.units >= target.maximum

    def _is_failing(self, target: Target) -> bool:
        """Return whether a target's changes keep failing, which is recorded as only one activity.

        The failure is over when no retry has followed.
        """
        seen = self.seen.get(target.key)
        if seen is None or seen.failure is None:
            return False
        return self._clock.monotonic() < seen.rests_until + 2 * MINUTE

    def _is_resting(self, name: str) -> bool:
        if name in self._target_store.changed or name not in self._rests:
            return False
        table, began, until = self._rests[name]
        return (
            table is self._target_store.catalog.visible(name) and began <= self._clock.now() < until
        )

    def _times(self) -> tuple[float, float]:
        """Return the wall and monotonic times.

        A test's advance of the clock is not seen as a jump.
        """
        clock = self._clock
        ahead = clock.ahead_seconds if isinstance(clock, MovableClock) else 0.0
        return clock.now() - ahead, clock.monotonic()

    def _mind_the_clock(self) -> None:
        """Forget what was seen if the clock jumped or the process slept: that time was not idle."""
        before, self._looked = self._looked, self._times()
        if any(abs(now - then) > MINUTE for now, then in zip(self._looked, before, strict=True)):
            self.seen.clear()

    def _look_at(self, name: str) -> float:
        """Scale a table's targets, and return when to look again even if nothing changes."""
        target_store, given = self._target_store, self._target_store.given()
        target_store.follow(name)
        until, desired = float(tracking.window(given.now)[1] + MINUTE), {}
        for key in sorted(target_store.by_table.get(name, ())):
            target, throughput = self._brought_up(key, given)
            until = min([until, *(each.due for each in target.actions if each.due is not None)])
            if throughput is None:
                continue
            if target.is_owed or (
                self.seen[key].reading.is_high and not self._is_at_maximum(target)
            ):
                until = given.now
            if change := self._desired(target, throughput, given):
                desired[key] = change
        if desired and len(self._asking) >= REQUESTS_MAX:
            return given.now
        for index in sorted({key.index for key in desired}):
            if self._begin({key: it for key, it in desired.items() if key.index == index}):
                break
        return until

    def _brought_up(self, key: Key, given: Given) -> tuple[Target, Throughput | None]:
        """Bring a target up to date since the last look, and return it with its throughput."""
        target_store, target = self._target_store, self._target_store.by_table[key.table][key]
        throughput, activities = key.throughput(target_store.catalog.visible(key.table)), []
        if change := target.under_way:  # when the process ended
            target = replace(target, under_way=None)
            if throughput is not None and key.units(throughput) == change.units:
                target = tracking.done(target, change)
                activities.append(tracking.activity(key, change, None, given))
        target, fired = firing.fired(target, given)
        if throughput is None:
            self.seen.pop(key, None)
        else:
            target = tracking.settled(target, key.units(throughput), given.now)
            self._read(target, key.units(throughput), given.now)
        target_store.keep(key, target, activities + fired)
        return target, throughput

    def _read(self, target: Target, units: int, now: float) -> None:
        key, consumed = target.key, {}
        seen = self.seen.setdefault(key, Seen(Watch(units, now)))
        seen.watch = seen.watch.seeing(units, now)
        if target.policy is not None:
            series = samples.of_table(f"Consumed{key.units_member}", key.table, key.index or None)
            consumed = {
                at: it.total for at, it in self._past.minutes(series, *tracking.window(now))
            }
        seen.reading = tracking.read(target, seen.watch, consumed, now)

    def _desired(self, target: Target, throughput: Throughput, given: Given) -> Change | None:
        key, seen = target.key, self.seen[target.key]
        change = tracking.wanted(target, key.units(throughput), seen.reading, given.now)
        if change and (refusal := tracking.refusal(change, throughput, given.now)):
            self._ended(key, change, refusal)
            change = None
        agreement = replicas.agreement_of(self._target_store.catalog.visible(key.table))
        if agreement is not None and key.direction == "write":
            replicas.offer(agreement, key, change, given.now)
            self._target_store.agree(key.table, agreement)
            change = change and replicas.agreed(agreement, key, change, given.now)
        return change if seen.rests_until <= self._clock.monotonic() else None

    def _begin(self, changes: dict[Key, Change]) -> bool:
        """Start the changes of one table or index.

        Return False if they must wait or are refused.
        """
        target_store, name = self._target_store, next(iter(changes)).table
        throughput = next(iter(changes)).throughput(target_store.catalog.visible(name))
        assert throughput is not None
        body = tracking.update_of(changes, throughput)
        target = target_store.by_table[name][min(changes)]
        caller = ScalingCaller("auto-scaling", target.account, target.region)
        try:
            target_store.life.prepare("UpdateTable", body, caller)
        except ResourceInUseException:
            return False
        except DynamoDBError as error:
            for key, change in changes.items():
                self._ended(key, change, error.message or error.name(), rests=True)
            return False
        for key, change in changes.items():
            target_store.keep(key, replace(target_store.by_table[name][key], under_way=change))
        self._asking.add(name)
        self._tasks.start(self._ask(name, body, caller, changes))
        return True

    async def _ask(
        self, name: str, body: Members, caller: ScalingCaller, changes: dict[Key, Change]
    ) -> None:
        failure = None
        try:
            try:
                await answer_to(self._tables()["UpdateTable"](body, caller))
            except DynamoDBError as error:
                failure = error.message or error.name()
            for key, change in changes.items():
                self._ended(key, change, failure, rests=failure is not None)
        except StorageFailed as error:
            logger.error("auto scaling of table %s waits for storage: %s", name, error)
        finally:
            self._asking.discard(name)

    def _ended(self, key: Key, change: Change, failure: str | None, *, rests: bool = False) -> None:
        given, target = self._target_store.given(), self._target_store.target(key)
        seen = self.seen.setdefault(key, Seen(Watch(change.before, given.now)))
        if rests:
            seen.rests_until = self._clock.monotonic() + FAILED_SECONDS
        activities = []
        if failure is None or failure != seen.failure:
            activities.append(tracking.activity(key, change, failure, given))
            logger.info("table %s: %s (%s)", key.table, activities[0].message, change.cause)
        if target is not None:
            target = replace(target, under_way=None) if failure else tracking.done(target, change)
        self._target_store.keep(key, target, activities)
        seen.failure = failure


def _labels(key: Key) -> Labels:
    return {"table": key.table, "index": key.index, "direction": key.direction}
