"""Alarms' actions from a change of state to the function, in virtual time."""

import asyncio

import orjson
import pytest

from stator_core.features.triggers import outcomes
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.trigger import Target
from stator_core.model.samples import of_table, to_json, value
from stator_node.engine.storage.records import Records
from stator_node.engine.system_partition.client import StoreAway
from stator_node.features.monitoring.cloudwatch.alarms import Alarms
from stator_node.features.monitoring.usage.history import History
from stator_node.features.triggers import alarm_actions
from stator_node.interfaces import StorageFailed
from support import virtual_hosts
from support.monitoring.past_minutes import alarm
from support.one_node import Node
from support.triggers.triggering import MovedClock, Triggering

TOPIC = "arn:aws:sns:us-east-1:111122223333:f"
ALL = {name: [TOPIC] for name in ("AlarmActions", "OKActions", "InsufficientDataActions")}


class Pager:
    """A `Call` that fails for the alarms in `refused`. `taken`: each alarm with its new state."""

    def __init__(self):
        self.refused, self.taken, self.calls = set(), [], 0

    async def __call__(self, _definition, event, _confirm=None):
        self.calls += 1
        (record,) = orjson.loads(event.json())["Records"]
        message = orjson.loads(record["Sns"]["Message"])
        if message["AlarmName"] in self.refused:
            return outcomes.failed("It is refused")
        self.taken.append(f"{message['AlarmName']} {message['NewStateValue']}")
        return Outcome(1)


class Alarming(Triggering):
    async def start(self):
        await super().start()
        store, clock, failed = self.process.store, self.process.clock, lambda _: None
        self.history = History(store, clock, failed)
        self.alarms = Alarms(Records(store, "alarm", failed), self.history, clock)
        alarm_actions.AlarmActions(self.role, self.kept, self.alarms)

    def put_alarm(self, name, **more):
        self.alarms.put(alarm(name, **ALL | more), self.role.caller)

    def set(self, name, *states):
        for state in states:
            self.alarms.set_state(
                {"AlarmName": name, "StateValue": state, "StateReason": "r"}, None
            )

    async def has_sent(self, *taken, seconds=1):
        await asyncio.sleep(seconds)
        assert self.function.taken == [*taken]

    @property
    def stored(self):
        return Records(self.process.store, alarm_actions.KIND, None)

    @property
    def metrics(self):
        families = (it for it in self.role.families() if it.name.startswith("stator_alarm_actions"))
        samples = (each for family in families for each in family.samples)
        return {labels.get("outcome", "waiting"): count for labels, count in samples if count}


def story_of(story):
    async def main():
        it = Alarming(Node(clock=MovedClock()), Pager())
        await it.start()
        it.put_alarm("a")
        await story(it)
        await it.role.stop()

    def test():
        virtual_hosts.run(main())

    return test


@story_of
async def test_each_change_of_state_is_sent_once_while_actions_are_enabled(it):
    it.set("a", "OK", "OK", "INSUFFICIENT_DATA")
    it.alarms.switch_actions(False, {"AlarmNames": ["a"]}, None)
    it.set("a", "OK")
    it.alarms.switch_actions(True, {"AlarmNames": ["a"]}, None)
    it.history.take([to_json((of_table("Reads", "a"), value(9)))])
    await asyncio.sleep(60)
    await it.alarms.evaluate_if_due()

    await it.has_sent("a OK", "a INSUFFICIENT_DATA", "a ALARM")
    assert it.metrics == {"sent": 3} and not it.stored


@story_of
async def test_only_a_function_that_a_flag_has_bound_is_called(it):
    it.kept.functions.bind("of-object", Target("http://service"))
    it.kept.functions.of_flags["f2"] = Target("http://index", "opensearch")
    others = [TOPIC + "2", TOPIC[:-1] + "of-object", "arn:aws:automate:us-east-1:ec2:f"]
    it.put_alarm("a", AlarmActions=others)
    it.set("a", "ALARM")

    assert not it.stored
    await it.has_sent()
    assert it.metrics == {}


@story_of
async def test_a_failing_action_holds_back_only_its_alarm_and_for_an_hour(it):
    it.put_alarm("b")
    it.function.refused = {"a"}
    it.set("a", "ALARM")
    it.set("b", "ALARM")
    await it.has_sent("b ALARM", seconds=3_000)
    it.set("a", "OK", "ALARM")
    await it.has_sent("b ALARM", seconds=700)
    assert 60 < it.function.calls < 80 and it.metrics["expired"] == 1
    it.function.refused = set()

    await it.has_sent("b ALARM", "a OK", "a ALARM", seconds=61)


@pytest.mark.long
@story_of
async def test_beyond_the_bound_the_oldest_go(it):
    it.set("a", "OK", *["ALARM", "OK"] * 500)

    assert it.metrics == {"dropped": 1, "waiting": 1_000}
    assert len(it.stored) == 1_000 and min(it.stored) == "0000000000000002"


@story_of
async def test_what_waits_outlasts_a_power_cut_in_its_order(it):
    it.function.refused = {"a"}
    it.set("a", "ALARM", "OK")
    await it.restart()
    it.set("a", "INSUFFICIENT_DATA")
    it.function.refused = set()
    await it.has_sent("a ALARM", "a OK", "a INSUFFICIENT_DATA", seconds=2)

    await it.restart()
    await it.has_sent("a ALARM", "a OK", "a INSUFFICIENT_DATA")


@story_of
async def test_no_state_is_stored_without_its_action(it):
    store = it.process.store
    write = store.write

    def failing(operations, *, sync):
        if any(key.startswith(b"alarm-action/") for _, key, _ in operations):
            del store.write
            raise StorageFailed("the disk is full")
        write(operations, sync=sync)

    store.write = failing
    with pytest.raises(StorageFailed):
        it.set("a", "ALARM")
    await it.restart()
    it.set("a", "ALARM")

    await it.has_sent("a ALARM")


@story_of
async def test_nothing_leaves_a_supervisor_that_may_not_lead(it):
    async def away():
        raise StoreAway("another supervisor leads")

    it.role.leadership.confirm = away
    it.set("a", "ALARM")
    await it.has_sent(seconds=10)
    del it.role.leadership.confirm

    await it.has_sent("a ALARM", seconds=10)


@story_of
async def test_a_record_of_version_1_is_written_and_read(it):
    it.function.refused = {"a"}
    it.set("a", "ALARM")
    ((name, record),) = it.stored.items()
    assert name == "0000000000000001"
    assert [*record] == ["alarm", "function", "since", "event", "function_arn"]

    golden = (
        rb'{"alarm":"b","function":"f","since":%f,"event":{"Records":[{"Sns":{"Message":'
        rb'"{\"AlarmName\":\"b\",\"NewStateValue\":\"OK\"}"}}]}}' % record["since"]
    )
    it.stored.save({name: orjson.loads(golden)})
    await it.restart()
    await it.has_sent("b OK")
