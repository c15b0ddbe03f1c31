"""A small cluster with the tables Home and Away, whose gateway can be stopped before any step.

Home is partition 1, and the primary of every transaction over both. Away is partition 2.
"""

from __future__ import annotations

import asyncio
import functools
import inspect

import pytest

from stator_core.engine.placement.types import SplitPartition
from stator_core.errors import TransactionCanceledException
from stator_core.model.formats import transaction_format
from stator_node.pending import Pending
from support import virtual_hosts
from support.small_cluster import SmallCluster

HOME, AWAY = "Home", "Away"


def at(table, name="a"):
    return {"TableName": table, "Key": {"pk": {"S": name}}}


def add(table, name="a", **members):
    one = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
    return {"Update": at(table, name) | one | members}


def put(table, name="a", **attributes):
    return {"Put": {"TableName": table, "Item": {"pk": {"S": name}, **attributes}}}


BOTH = (add(HOME), add(AWAY))


async def codes_of(call):
    with pytest.raises(TransactionCanceledException) as raised:
        await call
    return [each["Code"] for each in raised.value.members["CancellationReasons"]]


class TwoTables(SmallCluster):
    def write(self, *actions, **members):
        call = self.execute("TransactWriteItems", TransactItems=list(actions), **members)
        return asyncio.ensure_future(call)

    def read(self, *places):
        gets = [{"Get": each} for each in places]
        return asyncio.ensure_future(self.execute("TransactGetItems", TransactItems=gets))

    async def count(self, table, name="a"):
        found = await self.execute("GetItem", ConsistentRead=True, **at(table, name))
        return int(found["Item"]["n"]["N"]) if found else 0

    async def counts(self):
        return await self.count(HOME), await self.count(AWAY)

    async def stop_before(self, code, call, *, skip=0):
        """Hold back one request of this code that `call` makes, until `go_on`."""
        send, reached, passed = self.partition_calls.send, asyncio.Event(), []

        def hold(identifier, places, operation, *rest, **options):
            now = functools.partial(send, identifier, places, operation, *rest, **options)
            passed.append(operation)
            if passed.count(code) <= skip:
                return now()
            self.partition_calls.send, held = send, Pending()
            self.go_on = lambda: now().listen(
                lambda done: held.fail(done.error) if done.error else held.resolve(done.value)
            )
            reached.set()
            return held

        self.partition_calls.send = hold
        await asyncio.wait_for(reached.wait(), 10)
        return call

    def records(self, *kinds):
        """The keys of these kinds that any running pod stores."""
        return {
            key
            for pod in self.pods
            for kind in kinds
            for key, _ in pod.store.cursor("transactions", *transaction_format.bounds(kind))
            if pod.node
        }

    def is_at_rest(self):
        return not self.records(transaction_format.LOCK, transaction_format.DECISION)

    async def split(self, table):
        identifier, child = self.catalog.tables[table].identifier, self.supervisor.next_partition_id
        whole = self.view.partition_of(identifier, 0)
        action = SplitPartition(whole.partition_id, identifier, whole.epochs, 1 << 63, child)
        assert await self.supervisor.carry_out(action)
        await self.until(lambda: self.has_leader(child))


def on_two_tables(test):
    """Runs a test in virtual time, with such a cluster as its first argument."""

    async def run(**fixtures):
        async with TwoTables() as cluster:
            await cluster.create_table(HOME)
            await cluster.create_table(AWAY)
            await test(cluster, **fixtures)

    def outer(**fixtures):
        virtual_hosts.run(run(**fixtures))

    outer.__signature__ = inspect.Signature([*inspect.signature(test).parameters.values()][1:])
    return outer
