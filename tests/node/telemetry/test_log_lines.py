"""A log line has the ids of the request that it is written for."""

from __future__ import annotations

import asyncio
import logging

from stator_node.interfaces import TraceParent
from stator_node.pending import Pending
from stator_node.telemetry.log_lines import WithTraceIds
from support.traces import CLIENT_SPAN, MemoryTracer

PARENT = TraceParent(7, CLIENT_SPAN)
logger = logging.getLogger(__name__)


def test_lines_have_the_ids_of_their_own_request_and_of_no_other(caplog):
    caplog.handler.setFormatter(WithTraceIds())
    step, later = MemoryTracer().begin(PARENT, "request", {}), Pending()

    async def task():
        logger.warning("in its task")
        await asyncio.to_thread(logger.warning, "in a thread")
        step.end()
        logger.warning("in a task that outlives it")

    def work():
        logger.warning("at once")
        asyncio.get_running_loop().call_soon(logger.warning, "in a callback that others share")
        return asyncio.create_task(task())

    async def run():
        working = step.run(work)
        logger.warning("for the next request")
        step.carry(later, lambda _: None).listen(lambda _: logger.warning("in its listener"))
        later.resolve(b"")
        await working

    asyncio.run(run())
    ids = f" trace_id={7:032x} span_id={step.as_parent.span_id:016x}"
    assert [line.partition(": ")[2] for line in caplog.text.splitlines()] == [
        "at once" + ids,
        "for the next request",
        "in its listener" + ids,
        "in a callback that others share",
        "in its task" + ids,
        "in a thread",
        "in a task that outlives it",
    ]
