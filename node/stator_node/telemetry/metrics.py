"""Exports a process's metrics: as a page for Prometheus, and to a collector.

The loop takes the numbers and writes the page in the scheduler's slices. A thread would compete
with requests for the GIL. Importing the SDK and waiting for a collector are left to threads.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine, Iterable
from dataclasses import replace
from itertools import chain, islice
from typing import TYPE_CHECKING, Any, Final

from stator_core.engine.scheduling import WorkClass
from stator_core.exposition import SERIES_MAX, Family, taken, text_of
from stator_node.scheduler import running_scheduler
from stator_node.telemetry.settings import Collector, TelemetrySettings

if TYPE_CHECKING:
    from opentelemetry.sdk.metrics import MeterProvider

logger = logging.getLogger(__name__)

LAST_PUSH_SECONDS: Final = 1.0

Collect = Callable[[], Iterable[Family]]
Fetch = Callable[[], Coroutine[Any, Any, Iterable[Family]]]


class Metrics:
    """`figures` is None while there are none. `of_others` are on the page too, and not pushed."""

    def __init__(self, settings: TelemetrySettings | None = None) -> None:
        self.figures: Collect | None = None
        self.of_others: Fetch | None = None
        self._settings = settings or TelemetrySettings()
        self._writing: asyncio.Task[str] | None = None
        self._pushing: asyncio.Task[None] | None = None
        self._ended = asyncio.Event()
        self._last: list[Family] = []

    def tell(self, figures: Collect | None) -> None:
        """From now on these are the metrics."""
        self.figures = figures
        collector = self._settings.metrics
        if figures is not None and collector is not None and self._pushing is None:
            self._pushing = asyncio.create_task(self._push(collector))

    async def page(self) -> str:
        """Scrapes that overlap share one page."""
        if self._writing is None or self._writing.done():
            self._writing = asyncio.create_task(self._write())
        return await asyncio.shield(self._writing)

    def end(self) -> None:
        """Push a last time. Call it while the parts that count are still whole."""
        if self._pushing is not None and not self._ended.is_set():
            self._last = taken(self._own())
        self._ended.set()

    async def close(self) -> None:
        """Wait for the last push, a second at most."""
        self._ended.set()
        if self._pushing is not None:
            await self._pushing

    def _own(self) -> Iterable[Family]:
        return self.figures() if self.figures else ()

    async def _write(self) -> str:
        others = await self.of_others() if self.of_others else ()
        families = await taken_in_slices(chain(self._own(), others))
        return "".join(["".join(await in_slices(text_of(each))) for each in families])

    async def _push(self, collector: Collector) -> None:
        loop = asyncio.get_running_loop()

        async def take() -> list[Family]:
            return self._last if self._ended.is_set() else await taken_in_slices(self._own())

        def from_the_loop() -> list[Family]:
            if self._ended.is_set():  # The loop may be gone by now.
                families = self._last
            else:
                families = asyncio.run_coroutine_threadsafe(take(), loop).result()
            return [family for family in families if family.samples]

        try:
            provider = await asyncio.to_thread(_pushing, self._settings, collector, from_the_loop)
        except (OSError, RuntimeError, ValueError) as error:
            logger.error("metrics are not pushed: see the OTEL_EXPORTER_* variables: %s", error)
            return
        await self._ended.wait()
        await asyncio.to_thread(provider.shutdown, LAST_PUSH_SECONDS * 1_000)


async def in_slices[T](values: Iterable[T]) -> list[T]:
    """Return the values as a list, and let the loop serve others while they are computed."""
    scheduler, found = running_scheduler(), []
    await scheduler.give_way(WorkClass.PAGES)
    for each in values:
        found.append(each)
        if scheduler.is_used_up():
            await scheduler.next_slice(WorkClass.PAGES)
    return found


async def taken_in_slices(families: Iterable[Family]) -> list[Family]:
    """Like `exposition.taken`, but let the loop serve others meanwhile."""
    most = SERIES_MAX + 1
    return taken(
        [replace(it, samples=await in_slices(islice(it.samples, most))) for it in families]
    )


def _pushing(settings: TelemetrySettings, collector: Collector, figures: Collect) -> MeterProvider:
    from stator_node.telemetry.metric_export import pushing

    return pushing(collector, settings.resource(), settings.push_seconds, figures)
