"""A gateway sends counts only when it is asked."""

import asyncio

from stator_node.engine.operations.caller_counts import CallerCounts
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.links import Answer
from stator_node.features.monitoring.callers.answering import answer_questions
from stator_node.interfaces import Caller
from stator_node.memory import ManualClock
from support.virtual_hosts import in_virtual_time


@in_virtual_time
async def test_an_unasked_gateway_sends_one_empty_request_a_minute():
    counts, sent = CallerCounts(ManualClock()), []
    counts.count(Caller("key", "1", "r"), "Music", "Scan", 0.0)

    async def ask(code, body, seconds_max):
        sent.append(body)
        await asyncio.sleep(60)
        return Answer(Status.RESULT, b"{}")

    task = asyncio.create_task(answer_questions(counts, ask))
    await asyncio.sleep(150)
    task.cancel()

    assert sent == [b"{}"] * 3
