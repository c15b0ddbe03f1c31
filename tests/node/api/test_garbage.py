"""A failed request's memory is freed at once. The collector counts objects, and would be late."""

import asyncio
import gc
import weakref

import orjson
import pytest

from stator_core.errors import ProvisionedThroughputExceededException
from stator_node.api.generated.stator.v1 import data_pb2
from stator_node.pending import Pending, Tasks
from support.api import grpc_calls, http_wire
from support.api.call_stream import RawStream, call_of
from support.api.small_table import SmallTable


class Items:
    """Stands for what a router's coroutine makes of a request."""


class Throttling(SmallTable):
    def __init__(self):
        super().__init__()
        self.tasks, self.held = Tasks(), []

    def execute(self, *_):
        return self.tasks.start(self._fail())

    async def _fail(self):
        items, part = Items(), Pending()
        self.held.append(weakref.ref(items))
        error = ProvisionedThroughputExceededException("no units")
        asyncio.get_running_loop().call_soon(part.fail, error)
        await part


def by_http(table):
    async def main():
        async with http_wire.serving(http_wire.ScriptedExecutor(PutItem=table.execute)) as served:
            assert (await (await served.connect()).ask(http_wire.request())).status == 400

    http_wire.run(main())


def by_a_unary_call(table):
    async def scenario(_, channel):
        await grpc_calls.refusal(grpc_calls.call(channel, "PutItem", data_pb2.PutItemRequest()))

    grpc_calls.serve(table, scenario)


def on_a_stream(table):
    async def scenario(_, channel):
        (answer,) = await RawStream(channel).ask(call_of(1))
        assert "no units" in orjson.loads(answer.body)["message"]

    grpc_calls.serve(table, scenario)


@pytest.mark.parametrize("ask", [by_http, by_a_unary_call, on_a_stream])
def test_a_throttled_request_leaves_no_garbage(ask):
    table = Throttling()
    gc.disable()
    try:
        ask(table)
        assert [items() for items in table.held] == [None]
    finally:
        gc.enable()
