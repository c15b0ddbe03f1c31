"""Slow reads of the object store that outlast their request: a retry gets the result."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Hashable
from typing import Any

from stator_core.errors import ServiceUnavailable

WAIT_SECONDS = 4.0  # less than a gateway or the operator waits
KEPT_SECONDS = 120.0  # of a result that nobody has come for
LOOKUPS_MAX = 16
NOT_YET = "The archive is still being read: ask again."


class Lookups:
    def __init__(self, *, keeps_slow: bool = False) -> None:
        """With `keeps_slow`, keep a result that needed a retry, to answer later retries too."""
        self._keeps_slow = keeps_slow
        self._kept: set[asyncio.Task[Any]] = set()
        self._tasks: dict[Hashable, asyncio.Task[Any]] = {}

    async def result[T](
        self, look: Callable[..., Coroutine[Any, Any, T]], *arguments: Hashable
    ) -> T:
        """Start or join a lookup, and return its result.

        Raises what `look` raises, and ServiceUnavailable if the result is not ready in time.
        """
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
            if self._keeps_slow:
                self._kept.add(task)
            raise ServiceUnavailable(NOT_YET)
        if task not in self._kept or task.exception():
            self._forget(key, task)
        return task.result()

    def _forget(self, key: Hashable, task: asyncio.Task[Any]) -> None:
        self._kept.discard(task)
        if self._tasks.get(key) is task:
            del self._tasks[key]
        if not task.cancelled():
            task.exception()  # Else asyncio logs it as one that nobody has seen.
