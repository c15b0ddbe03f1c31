"""Runs work of several calls that is written once, for the asynchronous and the blocking client.

A plan is a generator. It yields a call and gets the answer or the error, or it yields seconds to
pause. A cursor is for work that the application iterates over.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Iterable, Iterator
from typing import Any, NamedTuple, Protocol

from stator_core.errors import DynamoDBError


class Call(NamedTuple):
    """The arguments of a client's `call`."""

    name: str
    members: dict[str, Any]
    timeout_seconds: float | None = None


type Plan[Result] = Generator[Call | float, Any, Result]
type AsyncCall = Callable[[str, dict[str, Any], float | None], Awaitable[dict[str, Any]]]
type BlockingCall = Callable[[str, dict[str, Any], float | None], dict[str, Any]]


class Cursor(Protocol):
    @property
    def next_call(self) -> Call | None:
        """None after the last page."""

    def take(self, answer: dict[str, Any]) -> Iterable[Any]:
        """Move on, and return what the application gets of the answer to `next_call`."""


async def run[Result](call: AsyncCall, plan: Plan[Result]) -> Result:
    try:
        step = next(plan)
        while True:
            if not isinstance(step, Call):
                await asyncio.sleep(step)
                step = next(plan)
                continue
            try:
                answer = await call(*step)
            except DynamoDBError as error:
                step = plan.throw(error)
            else:
                step = plan.send(answer)
    except StopIteration as end:
        result: Result = end.value
        return result


def run_blocking[Result](call: BlockingCall, plan: Plan[Result]) -> Result:
    try:
        step = next(plan)
        while True:
            if not isinstance(step, Call):
                time.sleep(step)
                step = next(plan)
                continue
            try:
                answer = call(*step)
            except DynamoDBError as error:
                step = plan.throw(error)
            else:
                step = plan.send(answer)
    except StopIteration as end:
        result: Result = end.value
        return result


async def follow(call: AsyncCall, cursor: Cursor) -> AsyncIterator[Any]:
    while cursor.next_call is not None:
        for found in cursor.take(await call(*cursor.next_call)):
            yield found


def follow_blocking(call: BlockingCall, cursor: Cursor) -> Iterator[Any]:
    while cursor.next_call is not None:
        yield from cursor.take(call(*cursor.next_call))
