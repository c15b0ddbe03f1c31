"""Runs tasks: the shares of restores, exports, imports and bulk puts that one process works on.

A task goes step by step, and each step is asked for with the progress of the one before:

    request   {"id": [job's kind, its name, share], "facts": {"work", …}, "progress"}
    answer    {"progress", "found"}, or {"waits_for": text or null} while the step goes on

A request with only its `id` ends the task. Invariants: a task is at most one step beyond what was
last asked, and any process can take it up from there; one that nobody asks about ends.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Mapping
from contextlib import aclosing
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, NamedTuple

from stator_core.engine.scheduling import Clients
from stator_core.json_types import Json
from stator_node.engine.ingestion.file_sinks import FileSink
from stator_node.engine.object_store.bucket import Store
from stator_node.engine.storage.worker.range_walks import Walker
from stator_node.features.backups.archive.reading.reader import Reader
from stator_node.features.backups.jobs.item_sinks import ItemSink
from stator_node.features.backups.jobs.jobs import AnyJob, Job, with_retries
from stator_node.pending import wait_until_set

TASKS = "tasks"  # in the report of every node that has the object store, and so can run tasks
STEP_BYTES = 4 << 20  # as a slice of a base
ANSWER_SECONDS = 1.0
UNASKED_SECONDS = 30.0


@dataclass(frozen=True, slots=True)
class TaskContext:
    store: Store
    reader: Reader
    sink: ItemSink
    walker: Walker
    clients: Clients
    # For a task that writes to a table in use: it must not take its own writes for clients'.
    metered_clients: Clients
    file_sink: FileSink | None = None


class Step(NamedTuple):
    """A step's result. `progress` has `is_done` and all needed to go on. `found` comes once."""

    progress: Json
    found: Any = None


# Given the task as a job that is never saved, and its progress. It is begun again from its last
# step when it raises one of `jobs.PASSING`.
Work = Callable[[TaskContext, AnyJob, Json], AsyncGenerator[Step]]


class TaskRunner:
    def __init__(self, context: TaskContext, works: Mapping[str, Work]) -> None:
        self._context = context
        self._works = dict(works)
        self._running: dict[tuple[Any, ...], _Running] = {}

    def register(self, name: str, work: Work) -> None:
        """Add another feature's kind of task."""
        self._works[name] = work

    async def answer(self, request: Json, reader: Reader | None = None) -> Json:
        """Answer within `ANSWER_SECONDS`, or raise what has failed the task.

        `reader` replaces the own one, for a source in another Region.
        """
        key, facts, progress = tuple(request["id"]), request["facts"], request["progress"]
        running = self._running.get(key)
        if running is None or running.task.facts != facts or not running.goes_on_from(progress):
            self.end(request)
            context = replace(self._context, reader=reader) if reader else self._context
            work = partial(self._works[facts["work"]], context)
            running = self._running[key] = _Running(Job(key[0], key[1], facts, 0.0), work, progress)
        running.unless_asked_again(partial(self.end, request))
        return await running.answer()

    def end(self, request: Json) -> None:
        if (running := self._running.pop(tuple(request["id"]), None)) is not None:
            running.cancel()

    def stop(self) -> None:
        while self._running:
            self._running.popitem()[1].cancel()


class _Running:
    def __init__(
        self, task: AnyJob, work: Callable[[AnyJob, Json], AsyncGenerator[Step]], progress: Json
    ) -> None:
        self.task = task
        self._work = work
        self._began_at = progress  # of the present step
        self._outcome: Step | Exception | None = None
        self._has_outcome, self._is_asked = asyncio.Event(), asyncio.Event()
        self._expiry: asyncio.TimerHandle | None = None
        self._working = asyncio.create_task(self._run())

    def goes_on_from(self, progress: Json) -> bool:
        """Return whether the task can go on from there. Its last result starts the next step."""
        if isinstance(self._outcome, Step) and self._outcome.progress == progress:
            self._began_at, self._outcome = progress, None
            self._has_outcome.clear()
            self._is_asked.set()
        return self._began_at == progress

    def unless_asked_again(self, end: Callable[[], None]) -> None:
        if self._expiry is not None:
            self._expiry.cancel()
        self._expiry = asyncio.get_running_loop().call_later(UNASKED_SECONDS, end)

    async def answer(self) -> Json:
        await wait_until_set(self._has_outcome, ANSWER_SECONDS)
        if isinstance(self._outcome, Exception):
            raise self._outcome
        return self._outcome._asdict() if self._outcome else {"waits_for": self.task.waits_for}

    def cancel(self) -> None:
        self._working.cancel()
        if self._expiry is not None:
            self._expiry.cancel()

    async def _run(self) -> None:
        try:
            await with_retries(self.task, self._take_steps)
        except Exception as error:  # noqa: BLE001  # Who asks gets it.
            self._outcome = error
            self._has_outcome.set()

    async def _take_steps(self) -> None:
        async with aclosing(self._work(self.task, self._began_at)) as steps:
            async for step in steps:
                self._outcome, self.task.waits_for = step, None
                self._is_asked.clear()
                self._has_outcome.set()
                await self._is_asked.wait()
