"""Auto scaling on a catalog in virtual time, with a real history and traffic that a test names."""

import asyncio
import copy
from itertools import count

import orjson

from stator_core.features.capacity.scaling.targets import Given, Key
from stator_core.model import samples
from stator_node.features.capacity.scaling.operations import operations
from stator_node.features.capacity.scaling.scaler import Scaler
from stator_node.features.capacity.scaling.target_store import TargetStore
from stator_node.features.capacity.scaling.time_zones import zone
from stator_node.features.monitoring.usage.history import History
from stator_node.interfaces import Caller
from support.engine.scripted_links import LoopClock
from support.one_node import Node
from support.table_bodies import UNITS, attributes, index, provisioned_body

READS, WRITES = Key("Music", "", "read"), Key("Music", "", "write")
INDEX_WRITES = Key("Music", "by-a", "write")
MUSIC = provisioned_body(
    AttributeDefinitions=attributes(pk="S", a="S"),
    GlobalSecondaryIndexes=[index("by-a", "a", ProvisionedThroughput=UNITS)],
)
TRACKING = "TargetTrackingScalingPolicyConfiguration"
numbers = count()


def given_at(now):
    return Given(now, lambda: f"00000000-0000-0000-0000-{next(numbers):012}", zone)


def named(key):
    return {
        "ServiceNamespace": "dynamodb",
        "ResourceId": key.resource_id,
        "ScalableDimension": key.dimension,
    }


def policy(key, percent=50, name="track", **more):
    metric = {"PredefinedMetricSpecification": {"PredefinedMetricType": key.metric_type}}
    tracking = {"TargetValue": percent, **metric, **more}
    return {"PolicyName": name, "PolicyType": "TargetTrackingScaling", TRACKING: tracking}


class Scaling:
    """`demand`: units a second by key, of which no more is consumed than is provisioned."""

    def __init__(self, store, catalog, life, clock, tables):
        self.demand, self.catalog, self.tables = {}, catalog, tables
        self.book = TargetStore(store, catalog, life, clock)
        self.past = History(store, clock, life.storage_failed)
        self.scaler = Scaler(self.book, self.past, lambda: self.tables)
        self.operations = operations(self.book)

    def start(self):
        self.running = [asyncio.create_task(each()) for each in (self.scaler.run, self._consume)]
        return self

    async def stop(self):
        for task in self.running:
            task.cancel()
        await asyncio.wait(self.running)

    async def _consume(self):
        await asyncio.sleep(2.5)
        while True:
            for key, units in self.demand.items():
                series = samples.of_table(f"Consumed{key.units_member}", "Music", key.index or None)
                point = samples.value(5 * min(units, self.units(key)))
                self.past.take([samples.to_json((series, point))])
            await self.past.settle()
            await asyncio.sleep(5)

    def units(self, key):
        return key.units(key.throughput(self.catalog.tables[key.table]))

    def call(self, operation, key=None, **body):
        name = operation if "Replica" in operation else f"application-autoscaling:{operation}"
        body = (named(key) if key else {"ServiceNamespace": "dynamodb"}) | copy.deepcopy(body)
        return orjson.loads(self.operations[name](body, Caller("key", "1" * 12, "west")))

    def register(self, key, minimum=5, maximum=100, **more):
        bounds = {"MinCapacity": minimum, "MaxCapacity": maximum}
        return self.call("RegisterScalableTarget", key, **bounds, **more)["ScalableTargetARN"]

    def track(self, key, minimum=5, maximum=100, **more):
        self.register(key, minimum, maximum)
        return self.call("PutScalingPolicy", key, **policy(key, **more))

    def schedule(self, key, name, schedule, **bounds):
        action = {"ScheduledActionName": name, "ScalableTargetAction": bounds}
        return self.call("PutScheduledAction", key, Schedule=schedule, **action)

    def told(self):
        """The activities' messages, oldest first, without their common words."""
        said = (each.message for _, each in self.book.activities())
        return [each.removeprefix("Successfully set ").split(". Change")[0] for each in said]


class SkewedClock(LoopClock):
    """It begins at 2027-01-15T08:00:00Z."""

    skew = 0

    def now(self):
        return super().now() + self.skew


def scaling_of(node, tables=None):
    scaling = Scaling(node.store, node.catalog, node.life, node.clock, node.life.operations())
    scaling.node, scaling.tables = node, tables or scaling.tables
    return scaling.start()


async def music(clock=None):
    """The table has five units of each kind, and so has its index. A minute begins."""
    node = Node(clock=clock or SkewedClock())
    await node.create(copy.deepcopy(MUSIC))
    await asyncio.sleep(-node.clock.now() % 60)
    return scaling_of(node)


async def crashed(scaling):
    """The same after a power cut."""
    await scaling.stop()
    again = scaling_of(Node(await scaling.node.crash(), clock=scaling.node.clock))
    again.demand = scaling.demand
    return again


async def minutes(number):
    await asyncio.sleep(60 * number)
