"""Serves the operations on a pool's alarms, and evaluates the alarms once a minute.

    alarm/NAME   a record (`storage/records.py`), version 1: the alarm as it is described, with Tags

Invariants: a change is durable before it is shown; an evaluation never overwrites what a client
changed meanwhile. A change of state is logged, shown in `families`, and told to `on_transitions`.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Final

from stator_core.engine.scheduling import WorkClass
from stator_core.errors import DynamoDBError, ValidationException
from stator_core.exposition import Family
from stator_core.features.access.authorization.lookups import Resource
from stator_core.features.monitoring.cloudwatch import alarms, members
from stator_core.features.monitoring.cloudwatch.alarms import ALARMS_MAX, Alarm
from stator_core.features.monitoring.cloudwatch.members import STATES
from stator_core.features.monitoring.cloudwatch.statistics import MINUTE
from stator_core.json_types import Members
from stator_core.services import ServiceError
from stator_node.engine.storage.records import Records
from stator_node.features.monitoring.cloudwatch.reading import done
from stator_node.features.monitoring.usage.history import History
from stator_node.interfaces import Caller, Clock, StorageFailed
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

KIND: Final = "alarm"
PAGE_ALARMS: Final = 50  # unless MaxRecords says otherwise
SAVED_AT_ONCE: Final = 200
WAIT_SECONDS_MAX: Final = 2.0  # A description waits so long for an evaluation under way.

# Gives the alarms of scaling policies. Each has the members of PutMetricAlarm, its AlarmArn, and
# AlarmConfigurationUpdatedTimestamp if that is known. One with a StateReason is in ALARM.
Derived = Callable[[], Iterable[Members]]


class Alarms:
    """`on_transitions` gets each alarm before and after its change. It may raise StorageFailed."""

    def __init__(self, records: Records, history: History, clock: Clock) -> None:
        self.on_transitions: Callable[[list[tuple[Alarm, Alarm]]], None] = lambda _: None
        self._records = records
        self._history = history
        self._clock = clock
        self._sources: list[Derived] = []
        self._derived: dict[str, Alarm] = {}  # as last described
        self._minute: int | None = None  # of the last evaluation
        self._evaluating: asyncio.Task[None] | None = None

    def derive(self, source: Derived) -> None:
        """Add a source of read-only alarms, which are evaluated only when they are described."""
        self._sources.append(source)

    def resources(self, name: str) -> Iterator[Resource]:
        """Yield the ARN and tags of the alarm of this name, for policies."""
        if (alarm := self._records.get(name)) is not None:
            yield Resource(alarm["AlarmArn"], tuple(alarm["Tags"].items()))

    def archived(self) -> dict[str, Members]:
        """Return the alarms without their states, whose metrics a restored pool would lack."""
        return {
            name: {member: value for member, value in alarm.items() if member not in alarms.STATE}
            for name, alarm in self._records.items()
        }

    def restore(self, archived: Mapping[str, Members]) -> None:
        state = "INSUFFICIENT_DATA", "Unchecked: Restored from the archive", self._clock.now()
        new = (each for each in archived.items() if each[0] not in self._records)
        self._records.save({name: alarms.in_state(alarm, *state) for name, alarm in new})

    def put(self, body: Members, caller: Caller) -> Members:
        settings = alarms.settings_of(body)
        name = settings["AlarmName"]
        self._refuse_derived([name])
        if name not in self._records and len(self._records) >= ALARMS_MAX:
            message = f"There are {ALARMS_MAX} alarms, which is the most."
            raise ServiceError("LimitExceededFault", message, "LimitExceeded")
        arn = alarms.arn_of(name, caller.region, caller.account)
        alarm = alarms.made(settings, self._records.get(name), arn, self._clock.now())
        self._records.save({name: alarm})
        return {}

    def delete(self, body: Members, _: Caller) -> Members:
        self._records.save(dict.fromkeys(self._stored("DeleteAlarms", body)))
        return {}

    def switch_actions(self, is_on: bool, body: Members, _: Caller) -> Members:
        names, change = self._stored("EnableAlarmActions", body), {"ActionsEnabled": is_on}
        self._records.save({name: self._records[name] | change for name in names})
        return {}

    def set_state(self, body: Members, _: Caller) -> Members:
        body = members.checked("SetAlarmState", body)
        name = body["AlarmName"]
        self._refuse_derived([name])
        if name not in self._records:
            raise ServiceError("ResourceNotFound", f"There is no alarm {name}.", status=404)
        state = body["StateValue"], body["StateReason"], self._clock.now()
        before = self._records[name]
        self._save([(before, alarms.in_state(before, *state, body.get("StateReasonData")))])
        return {}

    def tag(self, body: Members, _: Caller) -> Members:
        body = members.checked("TagResource", body)
        alarm = self._of_arn(body["ResourceARN"], may_be_derived=False)
        self._records.save({alarm["AlarmName"]: alarms.tagged(alarm, body["Tags"])})
        return {}

    def untag(self, body: Members, _: Caller) -> Members:
        body = members.checked("UntagResource", body)
        alarm, keys = self._of_arn(body["ResourceARN"], may_be_derived=False), set(body["TagKeys"])
        tags = {key: value for key, value in alarm["Tags"].items() if key not in keys}
        self._records.save({alarm["AlarmName"]: alarm | {"Tags": tags}})
        return {}

    def list_tags(self, body: Members, _: Caller) -> Members:
        arn = members.checked("ListTagsForResource", body)["ResourceARN"]
        tags = self._of_arn(arn, may_be_derived=True).get("Tags", {})
        return {"Tags": [{"Key": key, "Value": value} for key, value in tags.items()]}

    async def describe(self, body: Members) -> Members:
        body = members.checked("DescribeAlarms", body)
        [after], most = members.place_of(body, "DescribeAlarms", ""), body.get("MaxRecords")
        asks, most = alarms.filter_of_names(body), most or PAGE_ALARMS
        found = await self._described(asks, after, body.get("StateValue"), most + 1)
        answer: Members = {"MetricAlarms": found[:most], "CompositeAlarms": []}
        if len(found) > most:
            answer["NextToken"] = members.token("DescribeAlarms", found[most - 1]["AlarmName"])
        return answer

    async def describe_for_metric(self, body: Members) -> Members:
        asks = alarms.filter_of_metric(members.checked("DescribeAlarmsForMetric", body))
        return {"MetricAlarms": await self._described(asks, "", None, ALARMS_MAX)}

    def families(self) -> Iterator[Family]:
        states = [
            ({"alarm": name, "state": state}, float(state == alarm["StateValue"]))
            for name, alarm in self._records.items()
            for state in STATES
        ]
        if states:
            yield Family(
                "stator_alarm_state", "gauge", "1 for the state that an alarm is in", states
            )

    def evaluate_if_due(self) -> asyncio.Task[None] | None:
        """Begin an evaluation unless this minute has had one, and return the one under way."""
        now = self._clock.now()
        if self._evaluating is None or self._evaluating.done():
            self._evaluating = None
            if self._records and now // MINUTE != self._minute:
                self._minute = int(now // MINUTE)
                self._evaluating = asyncio.create_task(self._evaluate(now))
        return self._evaluating

    def stop(self) -> None:
        if self._evaluating is not None:
            self._evaluating.cancel()

    async def _evaluate(self, now: float) -> None:
        changes: list[tuple[Alarm, Alarm]] = []
        try:
            for alarm in list(self._records.values()):
                touched = (
                    alarm["AlarmConfigurationUpdatedTimestamp"],
                    alarm["StateUpdatedTimestamp"],
                )
                if all(each // MINUTE != now // MINUTE for each in touched):
                    if (after := await self._evaluated(alarm, now)) is not alarm:
                        changes.append((alarm, after))
                if len(changes) == SAVED_AT_ONCE:
                    self._save(changes)
                    changes = []
                await running_scheduler().next_slice(WorkClass.HOUSEKEEPING)
            self._save(changes)
        except StorageFailed as error:
            logger.warning("alarms are not evaluated in this minute: %s", error)

    async def _evaluated(self, alarm: Alarm, now: float) -> Alarm:
        try:
            return await done(alarms.judged(alarm, now), self._history, WorkClass.HOUSEKEEPING)
        except DynamoDBError as error:
            if alarm["StateValue"] == "INSUFFICIENT_DATA":
                return alarm
            return alarms.in_state(alarm, "INSUFFICIENT_DATA", str(error), now)

    def _save(self, changes: list[tuple[Alarm, Alarm]]) -> None:
        current = [(old, new) for old, new in changes if self._records.get(old["AlarmName"]) is old]
        transitions = [(old, new) for old, new in current if old["StateValue"] != new["StateValue"]]
        self.on_transitions(transitions)  # It comes first, so that a crash loses no action.
        self._records.save({new["AlarmName"]: new for _, new in current})
        for old, new in transitions:
            level = logging.WARNING if new["StateValue"] == "ALARM" else logging.INFO
            # The reason is a user's text or has a metric's values, and the log is not encrypted.
            told = new["AlarmName"], old["StateValue"], new["StateValue"]
            logger.log(level, "alarm %r goes from %s to %s", *told)

    async def _described(
        self, asks: Callable[[Members], bool], after: str, state: str | None, most: int
    ) -> list[Members]:
        for _ in range(2):  # The one under way may be that of the minute before.
            if (evaluating := self.evaluate_if_due()) is not None:
                await asyncio.wait([evaluating], timeout=WAIT_SECONDS_MAX)
        derived, stored = self._derive(), dict(self._records)
        self._derived = {name: it for name, it in self._derived.items() if name in derived}
        asked = (name for name, it in (derived | stored).items() if name > after and asks(it))
        found: list[Members] = []
        for name in sorted(asked):
            alarm = stored.get(name) or await self._evaluated_derived(derived[name])
            if state in (None, alarm["StateValue"]):
                found.append(alarms.shown(alarm))
                if len(found) == most:
                    break
        return found

    async def _evaluated_derived(self, settings: Members) -> Alarm:
        now, name = self._clock.now(), settings["AlarmName"]
        before, changed = self._derived.get(name), "AlarmConfigurationUpdatedTimestamp"
        alarm = alarms.made(settings, before, settings["AlarmArn"], now)
        alarm[changed] = settings.get(changed) or (before or alarm)[changed]
        if "StateReason" not in settings:
            # As at AWS, they keep their state while points are missing, whatever they show.
            evaluated = await self._evaluated(alarm | {"TreatMissingData": "ignore"}, now)
            alarm |= {member: evaluated[member] for member in alarms.STATE if member in evaluated}
        elif alarm["StateValue"] != "ALARM":
            alarm = alarms.in_state(alarm, "ALARM", settings["StateReason"], now)
        self._derived[name] = alarm
        return alarm

    def _derive(self) -> dict[str, Members]:
        return {each["AlarmName"]: each for source in self._sources for each in source()}

    def _refuse_derived(self, names: list[str]) -> None:
        unknown = [name for name in names if name not in self._records]
        if owned := unknown and sorted(self._derive().keys() & unknown):
            raise ValidationException(
                f"The alarm {owned[0]} belongs to a scaling policy. Change or delete the policy."
            )

    def _stored(self, operation: str, body: Members) -> list[str]:
        """Return those of the request's alarm names that exist."""
        names = members.checked(operation, body)["AlarmNames"]
        self._refuse_derived(names)
        return [name for name in names if name in self._records]

    def _of_arn(self, arn: str, *, may_be_derived: bool) -> Alarm:
        name = arn.partition(":alarm:")[2]
        if not may_be_derived:
            self._refuse_derived([name])
        alarm = self._records.get(name) or self._derive().get(name)
        if alarm is None or alarm["AlarmArn"] != arn:
            raise ServiceError("ResourceNotFoundException", f"{arn} does not exist.", status=404)
        return alarm
