"""A local function behind its listener, called as deliverers call it."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

import orjson

from stator_core.features.triggers.batches import Event, Window
from stator_core.features.triggers.outcomes import Outcome
from stator_core.features.triggers.records import Record
from stator_core.features.triggers.trigger import Definition, Settings, Target
from stator_node.features.triggers.flags import FunctionSettings
from stator_node.features.triggers.local_functions.listener import Listener
from stator_node.features.triggers.local_functions.runtime_api import Runtimes
from stator_node.features.triggers.targets.calls import TargetCalls

ARN = "arn:aws:lambda:eu-west-1:111122223333:function:f"
NEXT = "/2018-06-01/runtime/invocation/next"


@dataclass
class Caller:
    calls: TargetCalls
    target: Target

    async def __call__(self, record: Any = None) -> Outcome:
        """In a window, so that the outcome has what the function answers as its `state`."""
        event = Event([Record(1, "s", "1", "id", orjson.dumps(record))], Window("", "s", 0, 1))
        return await self.calls.call(Definition("u", "f", Settings(), self.target), event)


@asynccontextmanager
async def calling(listener: Listener) -> AsyncIterator[Caller]:
    calls = TargetCalls()
    try:
        yield Caller(calls, await listener.open())
    finally:
        await calls.close()
        await listener.close()


@asynccontextmanager
async def listening(port: int, seconds: float = 60) -> AsyncIterator[Caller]:
    function = FunctionSettings("f", seconds, 64, runtime_port=port)
    runtimes = Runtimes(function, ARN)
    async with calling(Listener(function, runtimes, runtimes.routes())) as call:
        yield call
