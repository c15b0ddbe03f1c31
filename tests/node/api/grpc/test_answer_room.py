"""Unary pages and batches begin only while there is room for their answers."""

import asyncio

import pytest

from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.limits import GrpcLimits
from stator_node.pending import Pending
from support.api.grpc_calls import call, item, serve, until
from support.api.small_table import SmallTable

MB = 1_048_576
LIMITS = GrpcLimits(lane_bytes_max=2 * MB, held_bytes_max=5 * MB)


def scan(channel, table_name):
    return call(channel, "Scan", data_pb2.ScanRequest(table_name=table_name))


def batch(channel, table_name):
    keys = {table_name: {"keys": [item("a"), item("b")]}}
    return call(channel, "BatchGetItem", data_pb2.BatchGetItemRequest(request_items=keys))


async def received(endpoint, channel, count):
    """Wait until the server has so many calls, and has answered a later one."""
    await until(lambda: endpoint.load_services().calls.requests_under_way == count)
    await call(channel, "DescribeLimits")


class StuckTable(SmallTable):
    def __init__(self):
        super().__init__()
        self.stuck = []

    def execute(self, operation, body, caller):
        if operation == "DescribeLimits":
            return b"{}"
        self.stuck.append((body.get("TableName"), Pending()))
        return self.stuck[-1][1]

    async def answer_all(self, count):
        for number in range(count):
            await until(lambda number=number: len(self.stuck) > number)
            self.stuck[number][1].resolve(b"{}")


@pytest.mark.parametrize("read", [scan, batch])
def test_a_table_has_so_many_under_way_and_the_others_follow(read):
    table = StuckTable()

    async def scenario(endpoint, channel):
        calls = [read(channel, "Flood") for _ in range(10)]
        await received(endpoint, channel, 10)
        assert len(table.stuck) == 2
        await table.answer_all(10)
        await asyncio.gather(*calls)

    serve(table, scenario, limits=LIMITS)


def test_tables_are_bounded_together_and_take_turns():
    table = StuckTable()

    async def scenario(endpoint, channel):
        calls = []
        for name in "aaaabbccd":
            calls.append(scan(channel, name))
            await received(endpoint, channel, len(calls))
        assert [name for name, _ in table.stuck] == [*"aabbc"]
        await table.answer_all(9)
        assert [name for name, _ in table.stuck] == [*"aabbcacda"]
        await asyncio.gather(*calls)

    serve(table, scenario, limits=LIMITS)


def test_cancelled_calls_give_their_room_back_and_are_never_begun():
    table = StuckTable()

    async def scenario(endpoint, channel):
        for begun in (2, 4, 6):
            calls = []
            for _ in range(4):  # one by one, so that they arrive in this order
                calls.append(scan(channel, "Flood"))
                await received(endpoint, channel, len(calls))
            assert len(table.stuck) == begun
            for left in (3, 2, 1, 0):
                calls[left].cancel()
                await received(endpoint, channel, left)

    serve(table, scenario, limits=LIMITS)
