"""The supervisor adds up all gateways' callers, and names the gateways that do not answer."""

import asyncio
from contextlib import closing
from types import SimpleNamespace

import orjson
import pytest

from stator_core.errors import ThrottlingException
from stator_node.engine.operations.caller_counts import CallerCounts
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer
from stator_node.features.monitoring.callers.answering import answer_questions
from stator_node.features.monitoring.callers.asking import QUESTIONS_MAX, WAIT_SECONDS_MAX, Callers
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock
from support.virtual_hosts import in_virtual_time

ANN = Caller("ann", "1", "r")


class Pool:
    def __init__(self, *names):
        self.clock, self.linked = ManualClock(), {"command-1", *names}
        self.callers = Callers(SimpleNamespace(selected=lambda _: []), self.clock, lambda: None)
        self.callers.connected = lambda: self.linked
        self.gateways = {name: asyncio.create_task(self._gateway(name)) for name in names}

    async def _gateway(self, name):
        async def ask(code, body, seconds):
            held = self.callers.await_question(orjson.loads(body), Caller(name, "", ""))
            return Answer(Status.RESULT, await held)

        counts = CallerCounts(self.clock)
        for table in ("Music", "Music", "Films"):
            counts.count(ANN, table, "Scan", self.clock.monotonic())
        await answer_questions(counts, ask)

    async def listed(self, **members):
        answer = orjson.loads(await self.callers.list_callers(members, ANN))
        rows = {each["TableName"]: each["Requests"] for each in answer["Callers"]}
        return rows, answer["UnansweredGateways"]

    def close(self):
        for task in self.gateways.values():
            task.cancel()
        self.callers.close()


@in_virtual_time
async def test_questions_at_the_same_time_each_get_all_gateways_counts_at_once():
    with closing(Pool("gateway-a", "cache-b")) as pool:
        await asyncio.sleep(100)
        began = asyncio.get_running_loop().time()

        whole, films = await asyncio.gather(pool.listed(), pool.listed(TableName="Films"))

        assert (whole, films) == (({"Music": 4, "Films": 2}, []), ({"Films": 2}, []))
        assert asyncio.get_running_loop().time() - began < 0.1


@in_virtual_time
async def test_a_silent_gateway_is_named_and_so_is_one_that_has_lately_stopped():
    with closing(Pool("gateway-a", "gateway-stopped")) as pool:
        await asyncio.sleep(1)
        pool.gateways["gateway-stopped"].cancel()
        pool.linked ^= {"gateway-stopped", "gateway-older"}

        rows, unanswered = await asyncio.wait_for(pool.listed(), WAIT_SECONDS_MAX + 0.1)

        assert (rows["Music"], unanswered) == (2, ["gateway-older", "gateway-stopped"])
        pool.clock.advance(400)
        assert (await pool.listed())[1] == ["gateway-older"]


@in_virtual_time
async def test_too_many_questions_at_a_time_are_throttled():
    with closing(Pool()) as pool:
        pool.linked.add("gateway-silent")
        waiting = asyncio.gather(*(pool.listed() for _ in range(QUESTIONS_MAX)))
        await asyncio.sleep(1)

        with pytest.raises(ThrottlingException, match="try again"):
            await pool.listed()
        await waiting
        assert await pool.listed() == ({}, ["gateway-silent"])


@in_virtual_time
async def test_what_a_gateway_lacks_is_known_until_it_has_gone():
    with closing(Pool("gateway-new")) as pool:
        pool.linked.add("gateway-old")
        pool.callers.await_question({"lacks": ["Tls"]}, Caller("gateway-old", "", ""))
        await asyncio.sleep(1)
        assert pool.callers.gateways_lack() == {"Tls"}

        pool.linked.remove("gateway-old")
        assert pool.callers.gateways_lack() == set()
