"""Sends alarms' actions to the functions, queues and topics that flags have bound.

    alarm-action/NUMBER   a record of the control store, version 1: an `Action` that is not sent yet

Invariants: an action is on record before its alarm's state is, so it is sent at least once; a
function gets one at a time, and an alarm's in their order; none leaves before the leadership is
confirmed. Where nothing is bound, nothing is stored.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Final

from stator_core.exposition import Family
from stator_core.features.triggers import alarm_events
from stator_core.features.triggers.trigger import MESSAGE_PROTOCOLS, Definition, Settings, Target
from stator_core.json_types import Json
from stator_core.records import Record, from_json, to_json
from stator_node.engine.storage.records import Records
from stator_node.features.monitoring.cloudwatch.alarms import Alarms
from stator_node.features.triggers.wiring import Control
from stator_node.interfaces import StorageFailed
from stator_node.pending import doubling_pauses, rest
from stator_node.roles.control import ControlRole

logger = logging.getLogger(__name__)

KIND: Final = "alarm-action"
WAITING_MAX: Final = 1_000  # for one function; then the oldest go
AGE_SECONDS_MAX: Final = 3_600.0
PAUSE_SECONDS_MIN: Final = 1.0
PAUSE_SECONDS_MAX: Final = 60.0
SAVED_AT_ONCE: Final = 100
SENT, FAILED, EXPIRED, DROPPED = OUTCOMES = "sent", "failed", "expired", "dropped"


@dataclass(frozen=True, slots=True)
class Action(Record):
    """An event to send for an alarm. `since` is when the alarm changed its state."""

    alarm: str
    function: str
    since: float
    event: Json
    function_arn: str = ""  # by which the function is called


@dataclass(slots=True)
class Waiting:
    """An action that waits to be sent. `due` is a time of the event loop."""

    action: Action
    due: float = 0.0
    pauses: Iterator[float] | None = None  # None until a try has failed


@dataclass(slots=True)
class Queue:
    """One function's actions. `waiting` is by the names of their records, the oldest first."""

    waiting: dict[str, Waiting] = field(default_factory=dict)
    news: asyncio.Event = field(default_factory=asyncio.Event)
    counts: Counter[str] = field(default_factory=Counter)

    def next_name(self) -> str:
        """Return the name of the action that is due first, among each alarm's oldest."""
        oldest = {it.action.alarm: name for name, it in reversed(self.waiting.items())}
        return min(oldest.values(), key=lambda name: (self.waiting[name].due, name))


class AlarmActions:
    """Stores and sends alarms' actions.

    A function that a `Trigger` object has bound gets none, because it is that object's own.
    """

    def __init__(self, role: ControlRole, kept: Control, alarms: Alarms) -> None:
        self._records = Records(role.store, KIND, role.life.storage_failed)
        self._role = role
        self._functions = kept.functions
        self._call = kept.call
        self._queues: dict[str, Queue] = {}  # by function
        self._numbers = itertools.count(max(map(int, self._records), default=0) + 1)
        for name in sorted(self._records):
            self._enqueue(name, from_json(Action, self._records[name]))
        alarms.on_transitions = self.take
        role.add_metrics(self.families)

    def take(self, changes: Sequence[tuple[Json, Json]]) -> None:
        """Queue the actions of alarms, given before and after a change. Raises StorageFailed."""
        now = self._role.clock.now()
        actions = (
            Action(
                after["AlarmName"],
                function,
                now,
                alarm_events.event_of(arn, before, after),
                alarm_events.function_arn(arn),
            )
            for before, after in changes
            for arn, function in alarm_events.actions_of(after, self._functions.bound_to).items()
            if self._target_of(function) is not None
        )
        while some := list(itertools.islice(actions, SAVED_AT_ONCE)):
            named = {f"{next(self._numbers):016d}": each for each in some}
            self._records.save({name: to_json(each) for name, each in named.items()})
            for name, each in named.items():
                self._enqueue(name, each)
            for function in {each.function for each in some}:
                if excess := list(self._queues[function].waiting)[:-WAITING_MAX]:
                    self._end(function, excess, DROPPED)

    def families(self) -> Iterator[Family]:
        if not (queues := self._queues.items()):
            return
        counts = [
            ({"function": function, "outcome": outcome}, float(queue.counts[outcome]))
            for function, queue in queues
            for outcome in OUTCOMES
        ]
        said = "alarms' actions that were sent, expired or dropped, and calls that failed"
        yield Family("stator_alarm_actions_total", "counter", said, counts)
        waiting = [({"function": function}, float(len(it.waiting))) for function, it in queues]
        said = "alarms' actions that are not sent yet"
        yield Family("stator_alarm_actions_waiting", "gauge", said, waiting)

    def _enqueue(self, name: str, action: Action) -> None:
        if action.function not in self._queues:
            self._queues[action.function] = Queue()
            self._role.run(partial(self._run, action.function))
        queue = self._queues[action.function]
        queue.waiting[name] = Waiting(action)
        queue.news.set()

    async def _run(self, function: str) -> None:
        queue, now = self._queues[function], asyncio.get_running_loop().time
        while True:
            queue.news.clear()
            if not queue.waiting:
                await queue.news.wait()
            elif (left := queue.waiting[name := queue.next_name()].due - now()) > 0:
                await rest(queue.news, left + 0.001)
            else:
                await self._try(queue, name)
                await asyncio.sleep(0)

    async def _try(self, queue: Queue, name: str) -> None:
        waiting = queue.waiting[name]
        action = waiting.action
        is_old = self._role.clock.now() - action.since >= AGE_SECONDS_MAX
        try:
            if (problem := None if is_old else await self._send(action)) is None:
                self._end(action.function, [name], EXPIRED if is_old else SENT)
                return
        except StorageFailed as error:
            problem = str(error)
        if waiting.pauses is None:
            waiting.pauses = doubling_pauses(PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX)
            said = "the action of alarm %r waits for the function %s: %s"
            logger.warning(said, action.alarm, action.function, problem)
        queue.counts[FAILED] += 1
        waiting.due = asyncio.get_running_loop().time() + next(waiting.pauses)

    async def _send(self, action: Action) -> str | None:
        """Send an action, and return its problem in the log's form, or None. Raises StoreAway."""
        if (target := self._target_of(action.function)) is None:
            return "Nothing is bound to it any more"
        await self._role.leadership.confirm()
        sent = alarm_events.for_target(action.event, action.alarm, target.protocol)
        definition = Definition(
            KIND, action.function, Settings(), target, function_arn=action.function_arn
        )
        return (await self._call(definition, sent)).for_log

    def _target_of(self, function: str) -> Target | None:
        """Return a function's target, or None. A search index or bucket takes no alarms."""
        target = self._functions.of_flags.get(function)
        return target if target and target.protocol in ("invoke", *MESSAGE_PROTOCOLS) else None

    def _end(self, function: str, names: list[str], outcome: str) -> None:
        """Remove actions from the queue and the store, and log the outcome.

        Raises StorageFailed.
        """
        queue = self._queues[function]
        names = [name for name in names if name in queue.waiting]  # One is dropped in its call.
        self._records.save(dict.fromkeys(names))
        for name in names:
            alarm = queue.waiting.pop(name).action.alarm
            queue.counts[outcome] += 1
            level = logging.INFO if outcome == SENT else logging.ERROR
            logger.log(level, "the action of alarm %r for %s is %s", alarm, function, outcome)
