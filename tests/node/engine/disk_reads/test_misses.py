"""Waiting for a read changes no answer."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from stator_core.errors import (
    ConditionalCheckFailedException,
    ResourceNotFoundException,
    ServiceUnavailable,
)
from stator_core.model.tables.deleted import table_deleted
from stator_node.engine.local.table_work import LocalTableWork
from stator_node.pending import as_pending
from support import virtual_hosts
from support.capacity.metered import Cluster, OneProcess
from support.global_tables.virtual_regions import Region, linked, until
from support.one_node import CALLER, item
from support.small_cluster import FAST, SmallCluster
from support.storage.slow_reads import SlowReads
from support.table_bodies import attributes, ranged_body

KEY, OTHER = item("a"), item("b")
MUSIC = {"TableName": "Music"}
COUNT = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
both = pytest.mark.parametrize("kind", [OneProcess, Cluster])


class Cold:
    """A table with one item, on disks of which nothing is in memory."""

    def __init__(self, kind):
        self.served = kind()

    async def __aenter__(self):
        served, self.disks = await self.served.__aenter__(), []
        if isinstance(served, OneProcess):
            holders = [(served.executor, served.store)]
        else:
            holders = [(pod.node.items, pod.store) for pod in served.pods]
        for holder, store in holders:
            self.disks.append(disk := SlowReads(asyncio.get_running_loop()))
            disk.disk_reads.serve(store)
            holder.disk_reads = disk.disk_reads
        types = {"AttributeDefinitions": attributes(pk="S", sk="S")}
        await served.create(ranged_body(**types))
        await served.put(item("a", n=0, a="x"))
        self.forget()
        return self

    async def __aexit__(self, *_):
        await self.served.__aexit__()

    def forget(self):
        for disk in self.disks:
            disk.loaded.clear()

    async def hung(self, operation, **body):
        """A request whose read hangs. Later reads do not."""
        for disk in self.disks:
            disk.hanging = self.hanging = []
        call = asyncio.create_task(self.served.call(operation, **MUSIC, **body))
        await asyncio.sleep(0.02)
        self._ends = [(disk, miss) for disk in self.disks for miss in disk.hanging]
        assert self._ends
        assert not call.done()
        for disk in self.disks:
            disk.hanging = None
        return call

    def end_reads(self):
        for disk, miss in self._ends:
            disk.end(miss)

    def have_in_memory(self):
        """The key whose read hangs, as after a write of it."""
        for disk, miss in self._ends:
            disk.loaded.update(miss.arguments)


def test_a_write_that_needs_no_old_item_waits_for_no_read():
    async def run():
        async with Cold(lambda: OneProcess(enforces=False)) as cold:
            await cold.served.put(OTHER)
            await cold.served.call("DeleteItem", **MUSIC, Key=KEY)
            assert cold.disks[0].begun == 0

    virtual_hosts.run(run())


def test_a_write_that_has_waited_is_done_and_charged_once_and_its_repeat_is_recognised():
    async def run():
        async with Cold(OneProcess) as cold:
            cold.served.totals()
            for _ in range(2):
                body, caller = MUSIC | {"Key": KEY} | COUNT, replace(CALLER, invocation="1")
                await as_pending(cold.served.router.execute("UpdateItem", body, caller))
                cold.forget()

            assert cold.served.totals()["ConsumedWriteCapacityUnits"] == 1
            assert (await cold.served.call("GetItem", **MUSIC, Key=KEY))["Item"]["n"] == {"N": "1"}

    virtual_hosts.run(run())


@both
def test_a_request_sees_the_write_that_overtook_it(kind):
    async def run():
        async with Cold(kind) as cold:
            zero = {"ExpressionAttributeValues": {":zero": {"N": "0"}}}
            deleted = await cold.hung(
                "DeleteItem", Key=KEY, ConditionExpression="n = :zero", **zero
            )
            cold.have_in_memory()
            await cold.served.put(item("a", n=7))
            cold.end_reads()

            with pytest.raises(ConditionalCheckFailedException):
                await deleted

    virtual_hosts.run(run())


def test_a_table_that_is_deleted_amid_a_read_is_not_found():
    async def run():
        async with Cold(OneProcess) as cold:
            updated = await cold.hung("UpdateItem", Key=KEY, **COUNT)
            await cold.served.call("DeleteTable", **MUSIC)
            await cold.served.rest()
            cold.end_reads()

            with pytest.raises(ResourceNotFoundException):
                await updated
            assert list(cold.served.store.cursor("items", b"", b"\xff")) == []

    virtual_hosts.run(run())


def test_a_leader_that_is_replaced_amid_a_strong_read_does_not_answer_it():
    async def run():
        async with Cold(Cluster) as cold:
            cluster, old = cold.served, cold.served.leader()
            read = await cold.hung("GetItem", Key=KEY, ConsistentRead=True)
            old.partitions[1].step = lambda _: None  # It hears of no election, and of no write.
            old.partitions[1].resign()
            await cluster.until(cluster.has_leader)
            await cluster.put(item("a", n=7))
            assert not read.done()
            cold.end_reads()

            assert (await read)["Item"]["n"] == {"N": "7"}

    virtual_hosts.run(run())


@both
def test_a_read_that_hangs_fails_its_own_request_and_says_why(kind):
    async def run():
        async with Cold(kind) as cold:
            updated = await cold.hung("UpdateItem", Key=KEY, **COUNT)
            await cold.served.call("UpdateItem", **MUSIC, Key=OTHER, **COUNT)
            assert not updated.done()

            with pytest.raises(ServiceUnavailable, match="The disk has not answered a read"):
                await updated
            cold.end_reads()
            found = await cold.served.call("GetItem", **MUSIC, Key=KEY, ConsistentRead=True)
            assert found["Item"]["n"] == {"N": "0"}

    virtual_hosts.run(run())


@both
def test_the_second_try_reads_the_request_as_it_was_sent(kind):
    """The first has made its numbers canonical in place, and `1` beside `1.0` are two keys."""

    async def run():
        async with Cold(kind) as cold:
            table = ranged_body(TableName="Years", AttributeDefinitions=attributes(pk="S", sk="N"))
            await cold.served.create(table)
            wanted = [{"pk": {"S": "a"}, "sk": {"N": each}} for each in ("1", "1.0")]

            answer = await cold.served.call(
                "BatchGetItem", RequestItems={"Years": {"Keys": wanted}}
            )

            assert answer == {"Responses": {"Years": []}, "UnprocessedKeys": {}}

    virtual_hosts.run(run())


def test_a_batch_of_another_region_leaves_nothing_of_a_table_that_is_deleted_amid_its_read():
    async def run():
        world = {}
        west, east = (Region(name, world).start() for name in ("west", "east"))
        await linked(west, east)
        disk = SlowReads(asyncio.get_running_loop())
        disk.disk_reads.serve(east.node.store)
        disk.hanging = hanging = []
        await west.put("b")
        await until(lambda: any(each.arguments[0][0] == "items" for each in hanging))
        disk.hanging = None

        work = LocalTableWork(east.node.catalog, east.node.executor, east.node.counter)
        deleting = east.node.catalog.save(east.table.changed(status="DELETING"))
        await work.close(deleting)
        work.purge(east.node.catalog.save_deleted(table_deleted(deleting)))
        for miss in hanging:
            disk.end(miss)
        await asyncio.sleep(1)
        assert list(east.node.store.cursor("items", b"", b"\xff")) == []

    virtual_hosts.run(run())


def test_a_follower_gets_old_entries_as_soon_as_they_are_loaded():
    """It does not wait for a heartbeat for each message."""

    async def run():
        settings = replace(FAST, tail_bytes_max=0, append_bytes_max=1)
        async with SmallCluster(settings=settings) as cluster:
            await cluster.create_table()
            leader = cluster.leader()
            away = next(pod for pod in cluster.pods if pod is not leader)
            await away.kill()
            for number in range(60):
                await cluster.execute("PutItem", **MUSIC, Item={"pk": {"S": str(number)}})
            disk = SlowReads(asyncio.get_running_loop(), lambda: FAST.heartbeat_interval / 4_000)
            disk.disk_reads.serve(leader.store)
            await away.start()
            await cluster.until(lambda: any(each[0] == "log" for each in disk.loaded))

            await asyncio.sleep(35 * FAST.heartbeat_interval / 1_000)
            assert away.partitions[1].log.last_index() == leader.partitions[1].log.last_index()
            assert disk.begun >= 60

    virtual_hosts.run(run())
