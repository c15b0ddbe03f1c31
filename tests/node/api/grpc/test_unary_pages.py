"""Unary pages and batches begin only while there is room for their answers."""

import asyncio

import pytest

from stator_node.api import admission
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.api.grpc.intake import Intake
from stator_node.pending import Pending
from support.api.grpc_calls import call, item, serve, until
from support.api.small_table import SmallTable

MB = 1_048_576


@pytest.fixture(autouse=True)
def only_weights_count(monkeypatch):
    monkeypatch.setattr(Intake, "note_call", lambda _: -1)
    monkeypatch.setattr(admission, "STALL_TICKS", -1)


def with_room_for(megabytes):
    return {"admission": admission.Admission(4 * megabytes * MB)}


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
def test_so_many_are_under_way_and_the_others_follow(read):
    table = StuckTable()

    async def scenario(endpoint, channel):
        calls = [read(channel, "Flood") for _ in range(10)]
        await received(endpoint, channel, 10)
        assert len(table.stuck) == 3  # The first of a queue may pass the limit.
        await table.answer_all(10)
        await asyncio.gather(*calls)

    serve(table, scenario, **with_room_for(2))


def test_tables_are_bounded_together_and_take_turns():
    table = StuckTable()

    async def scenario(endpoint, channel):
        calls = []
        for name in "aaaabbccd":
            calls.append(scan(channel, name))
            await received(endpoint, channel, len(calls))
        assert [name for name, _ in table.stuck] == [*"aaab"]
        await table.answer_all(9)
        assert [name for name, _ in table.stuck] == [*"aaabcdabc"]
        await asyncio.gather(*calls)

    serve(table, scenario, **with_room_for(2))


def test_a_cancelled_call_is_never_begun_or_else_weighs_until_its_answer():
    table = StuckTable()

    async def scenario(endpoint, channel):
        calls = []
        for _ in range(5):  # one by one, so that they arrive in this order
            calls.append(scan(channel, "Flood"))
            await received(endpoint, channel, len(calls))
        for left in (4, 3, 2, 1, 0):
            calls[left].cancel()
            await received(endpoint, channel, left)
        queues = endpoint.load_services().calls.admission
        assert (queues.waiting, queues.load.medium_bytes) == (0, 3 * MB)
        await table.answer_all(3)
        assert (len(table.stuck), queues.load.medium_bytes) == (3, 0)

    serve(table, scenario, **with_room_for(2))
