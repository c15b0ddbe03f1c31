"""CloudWatch's service on a store in memory, with a clock that the test moves."""

import functools

import orjson
import pytest

from stator_core.errors import DynamoDBError
from stator_core.model.samples import of_table, to_json, value
from stator_node.features.monitoring.cloudwatch.service import Monitoring
from stator_node.features.monitoring.usage.history import History
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock, MemoryItemStore
from stator_node.pending import as_pending
from support.monitoring.past_minutes import BEGIN, alarm
from support.virtual_time import run

CALLER = Caller("key", "111122223333", "eu-west-2")


class InMemoryCloudWatch:
    def __init__(self):
        self.store, self.clock, self.failures = MemoryItemStore(), ManualClock(BEGIN), []
        self.start()

    def start(self):
        failed, store, clock = self.failures.append, self.store, self.clock
        self.history = History(store, clock, failed)
        self.service = Monitoring(store, failed, self.history, self.history.settle, clock)
        self.alarms = self.service.alarms

    def begin(self, operation, **body):
        return as_pending(self.service.operations()[f"monitoring:{operation}"](body, CALLER))

    async def ask(self, operation, **body):
        return orjson.loads(await self.begin(operation, **body))

    async def refusal(self, operation, **body):
        with pytest.raises(DynamoDBError) as raised:
            await self.ask(operation, **body)
        return raised.value.name()

    async def put(self, *names, **more):
        for name in names or ["Busy"]:
            await self.ask("PutMetricAlarm", **alarm(name, **more))

    async def states(self, operation="DescribeAlarms", **body):
        found = (await self.ask(operation, **body))["MetricAlarms"]
        return {each["AlarmName"]: each["StateValue"] for each in found}

    def minute_of(self, reads):
        self.history.take([to_json((of_table("Reads", "a"), value(reads)))])
        self.clock.advance(60)

    def shown(self):
        readings = [each for family in self.alarms.families() for each in family.samples]
        return {labels["alarm"]: labels["state"] for labels, is_so in readings if is_so}


def in_a_world(test):
    @functools.wraps(test)
    def running(world, **fixtures):
        run(test(world, **fixtures))

    return running
