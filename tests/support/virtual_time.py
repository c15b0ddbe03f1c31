"""An event loop whose time jumps: a test that sleeps an hour ends at once, and always alike.

`run(coroutine)` is asyncio.run on such a loop. When nothing is ready the loop does not wait for the
next timer, it moves its clock there. A real thread would race that clock, so a test in which one
calls the loop fails.
"""

from __future__ import annotations

import asyncio
import selectors
import threading
from collections.abc import Coroutine
from typing import Any, TypeVar

T = TypeVar("T")


class JumpingSelector(selectors.SelectSelector):
    """Moves the time on instead of waiting for it."""

    now = 0.0

    def select(self, timeout: float | None = None) -> list[Any]:
        if timeout is None or timeout <= 0:
            return super().select(timeout)
        ready = super().select(0)
        if not ready:
            self.now += timeout
        return ready


class VirtualTimeLoop(asyncio.SelectorEventLoop):
    """An event loop on a JumpingSelector."""

    def __init__(self) -> None:
        self.jumping = JumpingSelector()
        self._own_thread = threading.current_thread()
        self._other_threads = set()
        super().__init__(self.jumping)

    def call_soon_threadsafe(self, *arguments, **options):
        if threading.current_thread() is not self._own_thread:
            self._other_threads.add(threading.current_thread().name)
        return super().call_soon_threadsafe(*arguments, **options)

    def close(self) -> None:
        super().close()
        assert not self._other_threads, f"real threads raced virtual time: {self._other_threads}"

    def time(self) -> float:
        return self.jumping.now


def run(main: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine to its end in virtual time. Tasks that it leaves behind are cancelled."""
    with asyncio.Runner(loop_factory=VirtualTimeLoop) as runner:
        return runner.run(main)
