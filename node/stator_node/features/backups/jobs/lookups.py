"""Slow reads of the object store that outlast their request: a retry gets the result."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Hashable
from typing import Any, TypeVar

from stator_core.errors import ServiceUnavailable

T = TypeVar("T")
WAIT_SECONDS = 4.0  # less than a gateway or the operator waits
KEPT_SECONDS = 120.0  # of a result that nobody has come for
LOOKUPS_MAX = 16
NOT_YET = "The archive is still being read: ask again."


class Lookups:
    def __init__(self) -> None:
        self._tasks: dict[Hashable, asyncio.Task[Any]] = {}

    async def result(self, look: Callable[..., Coroutine[Any, Any, T]], *arguments: Hashable) -> T:
        """Raises what `look` raises, and ServiceUnavailable."""
        key, loop = (look, arguments), asyncio.get_running_loop()
        if key not in self._tasks:
            if sum(not each.done() for each in self._tasks.values()) >= LOOKUPS_MAX:
                raise ServiceUnavailable(NOT_YET)
            self._tasks[key] = loop.create_task(look(*arguments))
            self._tasks[key].add_done_callback(
                lambda done: loop.call_later(KEPT_SECONDS, self._forget, key, done)
            )
        task: asyncio.Task[T] = self._tasks[key]
        await asyncio.wait([task], timeout=WAIT_SECONDS)
        if not task.done():
            raise ServiceUnavailable(NOT_YET)
        self._forget(key, task)
        return task.result()

    def _forget(self, key: Hashable, task: asyncio.Task[Any]) -> None:
        if self._tasks.get(key) is task:
            del self._tasks[key]
        if not task.cancelled():
            task.exception()  # Else asyncio logs it as one that nobody has seen.
