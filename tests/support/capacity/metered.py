"""Tables with few units, in one process and in a small cluster that enforce them.

`on_both` runs a test on each, in virtual time. Units flow in only while the test lets time `pass_`,
but for the moments that a cluster's requests take.
"""

from __future__ import annotations

import asyncio
import inspect

import pytest

from stator_core.engine.throttling.sharing import ROUND_SECONDS
from stator_core.errors import (
    ProvisionedThroughputExceededException,
    ThrottlingException,
)
from stator_node.engine.usage.deltas import Sinks, Sources
from stator_node.engine.usage.meters import Meters
from stator_node.features.capacity.throttling.sharing import Sharing
from support import virtual_hosts
from support.engine.two_tables import TwoTables, at
from support.one_node import Node
from support.table_bodies import attributes, create_body, index

TABLE = "Music"
EXCEEDED = ProvisionedThroughputExceededException
WRITES, READS = "ConsumedWriteCapacityUnits", "ConsumedReadCapacityUnits"
ABSENT = {"ConditionExpression": "attribute_not_exists(pk)"}
NAMES = "abcdefgh"  # of both halves of the hash space


def units(read=1, write=1):
    return {"ReadCapacityUnits": read, "WriteCapacityUnits": write}


def provisioned(read=1, write=1, **members):
    given = {"BillingMode": "PROVISIONED", "ProvisionedThroughput": units(read, write)}
    return create_body(**given, **members)


def sized(name="a", kilobytes=1, **more):
    """An item of just under so many kilobytes."""
    return {"pk": {"S": name}, "fill": {"S": "x" * (kilobytes * 1024 - 100)}, **more}


def key(name="a"):
    return {"pk": {"S": name}}


class Served:
    """What both kinds have."""

    def put(self, item, table=TABLE, **members):
        return self.call("PutItem", TableName=table, Item=item, **members)

    def get(self, name="a", table=TABLE, **members):
        return self.call("GetItem", TableName=table, Key=key(name), **members)

    def totals(self):
        """The sums since the last call, by metric, or by metric and index or operation."""
        sinks, totals = Sinks(), {}

        def add(samples):
            for (metric, dimensions), point in samples:
                name = " ".join((metric, *(of for name, of in dimensions if name != "TableName")))
                totals[name] = totals.get(name, 0) + point.total

        sinks.add_samples(add)
        for sources in self.all_sources():
            sinks.take(sources.drain())
        return totals


class OneProcess(Served, Node):
    def __init__(self, *, enforces=True):
        super().__init__()
        self.meters = self.executor.meters = Meters(self.clock, enforces=enforces)
        self.sources = Sources()
        held = lambda: {each.identifier for each in self.catalog.tables.values()}
        self.sources.add_samples(lambda: self.meters.samples(held()))

    async def __aenter__(self):
        return self

    async def __aexit__(self, *_):
        await self.crash()

    def all_sources(self):
        return [self.sources]

    async def pass_(self, seconds=0.0):
        self.clock.advance(seconds)

    async def split(self, table):
        """It has no partitions."""


class Cluster(Served, TwoTables):
    async def __aenter__(self):
        for pod in self.pods:
            pod.enforces = True
        await super().__aenter__()
        self.share()
        return self

    async def __aexit__(self, *_):
        self.sharing.cancel()
        await super().__aexit__()

    def share(self):
        self.sharing = asyncio.create_task(Sharing(self.view, self.clock).run())

    call = TwoTables.execute

    async def create(self, body):
        await self.create_table(body["TableName"], **body)
        await self.pass_()

    async def rest(self):
        await self.active()
        await self.pass_()

    def all_sources(self):
        return [pod.node.sources for pod in self.pods if pod.node]

    async def pass_(self, seconds=0.0):
        """And a round, so that every node knows the balance."""
        await asyncio.sleep(max(seconds, 1.2 * ROUND_SECONDS))


def on(*kinds):
    def decorate(test):
        async def run(kind, **fixtures):
            async with kind() as served:
                await test(served, **fixtures)

        def outer(kind, **fixtures):
            virtual_hosts.run(run(kind, **fixtures))

        _, *others = inspect.signature(test).parameters.values()
        own = inspect.Parameter("kind", inspect.Parameter.POSITIONAL_OR_KEYWORD)
        outer.__signature__ = inspect.Signature([own, *others])
        return pytest.mark.parametrize("kind", kinds)(outer)

    return decorate


on_both = on(OneProcess, Cluster)


async def reason_of(call):
    with pytest.raises((EXCEEDED, ThrottlingException)) as raised:
        await call
    ((reason,),) = raised.value.members.values()
    return reason["reason"], reason["resource"].partition(":table/")[2]


async def use_up_reads(served):
    await served.put(sized("big", 390))
    for _ in range(2):
        await served.call("TransactGetItems", TransactItems=[{"Get": at(TABLE, "big")}])
        await served.pass_()


def with_index(**members):
    by_a = index("by-a", "a", ProvisionedThroughput=units())
    definitions = attributes(pk="S", a="S")
    return provisioned(GlobalSecondaryIndexes=[by_a], AttributeDefinitions=definitions, **members)
