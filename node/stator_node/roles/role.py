"""What all roles have: background work, metrics, and a start and stop as a whole."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Iterator
from contextlib import AsyncExitStack, contextmanager
from typing import TYPE_CHECKING, Any, Final

from stator_core.exposition import Family
from stator_node import periodic
from stator_node.printing import host_and_port
from stator_node.problems import Problems

if TYPE_CHECKING:
    from stator_node.engine.transport.compression import LinkCompression

CANCEL_SECONDS: Final = 5.0  # for cancelled work to end

Work = Callable[[], Coroutine[Any, Any, object]]
Metrics = Callable[[], Iterable[Family]]


class CannotStart(Exception):
    """Why the command ends at once. The text is for the person who started it."""


@contextmanager
def cannot_start(*refusals: type[Exception]) -> Iterator[None]:
    """Turn these errors into CannotStart. Their texts must say what to do."""
    try:
        yield
    except refusals as error:
        raise CannotStart(str(error)) from error


@contextmanager
def cannot_listen(host: str, port: int, flag: str) -> Iterator[None]:
    """Raise CannotStart if a server in this context cannot have its port."""
    try:
        yield
    except (OSError, RuntimeError) as error:  # The latter is gRPC's.
        raise CannotStart(
            f"cannot listen on {host_and_port(host, port)}: {error}. "
            f"Another server may be using the port; choose one with {flag}"
        ) from error


class Role:
    """The base of all roles. One runs once: to start again, make a new one over the same store."""

    def __init__(self, problems: Problems | None = None) -> None:
        self.problems = problems or Problems()  # The roles of a process share them.
        self.link_compression: LinkCompression | None = None  # They share this too. None: off.
        self._opens: list[Callable[[], Awaitable[object]]] = []
        self._work: list[Work] = []
        self._tasks: list[asyncio.Task[Any]] | None = None
        self._closing = AsyncExitStack()
        self._metrics: list[Metrics] = []

    def at_start(self, open_: Callable[[], Awaitable[object]]) -> None:
        """Have `open_` awaited before the background work begins. It may raise CannotStart."""
        self._opens.append(open_)

    def run(self, work: Work) -> None:
        """Run `work` in the background, from the role's start until it stops.

        After an unexpected error it is called again (`periodic.py`).
        """
        if self._tasks is None:
            self._work.append(work)
        else:
            self._tasks.append(periodic.start(work))

    def at_stop(self, close: Callable[[], Awaitable[object] | None]) -> None:
        """Have `close` called at the stop, in reverse order of these calls.

        Those that were given before the start are called after the background work has ended.
        """

        async def closing() -> None:
            if (closed := close()) is not None:
                await closed

        self._closing.push_async_callback(closing)

    def add_metrics(self, metrics: Metrics) -> None:
        self._metrics.append(metrics)

    def compress_links(self, compression: LinkCompression | None) -> None:
        """Use this for the links that features open, and show its metrics."""
        self.link_compression = compression
        if compression is not None:
            self.add_metrics(compression.families)

    def families(self) -> Iterator[Family]:
        """Yield the metrics. Each part is read at once, as other work may run between families."""
        for metrics in self._metrics:
            yield from list(metrics())

    async def start(self) -> None:
        """Start the role. Raises CannotStart. `stop` must follow either way."""
        for open_ in self._opens:
            await open_()
        self._tasks = [periodic.start(work) for work in self._work]
        self.stop_work_first()

    def stop_work_first(self) -> None:
        """Have the background work cancelled before all that was given to `at_stop` so far."""
        self.at_stop(self._cancel)

    async def stop(self) -> None:
        await self._closing.aclose()

    async def _cancel(self) -> None:
        for task in self._tasks or ():
            task.cancel()
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=CANCEL_SECONDS)
