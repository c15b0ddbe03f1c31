"""What every server process has in common: its event loop, directory, signals and exit code.

Invariant: SIGTERM and SIGINT only set an event. The process decides what then stops, in what order.
"""

from __future__ import annotations

import asyncio
import gc
import os
import signal
import sys
import time
from collections.abc import Awaitable, Coroutine, Iterator, Sequence
from pathlib import Path
from typing import Any, Final

import uvloop

from stator_core.exposition import Family, one
from stator_core.format_level import OLDEST
from stator_node import freed_memory, machine, maintenance, open_files
from stator_node.api.http.health_server import HealthServer
from stator_node.engine.storage.folder import DataFolder, FolderRefused
from stator_node.features.encryption.flags import KeySettings
from stator_node.health import Health
from stator_node.migrations import folders
from stator_node.problems import Problems
from stator_node.processor_waits import ProcessorWaits
from stator_node.roles.role import CannotStart, cannot_start
from stator_node.scheduler import running_scheduler, scheduler_of
from stator_node.telemetry.log_level import DEFAULT_LEVEL, LOG_LEVEL
from stator_node.telemetry.loop_lag import LoopLag
from stator_node.telemetry.metrics import Metrics
from stator_node.telemetry.settings import TelemetrySettings

# A sync runs in a thread that gives the interpreter back when it ends; the default of 5 ms would
# let that thread wait for its turn longer than the disk took.
SWITCH_INTERVAL_SECONDS: Final = 0.0001
# Requests make short-lived dictionaries by the thousand, nearly none of them in cycles.
COLLECTOR_THRESHOLDS: Final = (50_000, 20, 100)


def run(serve: Coroutine[Any, Any, int], log_level: str = DEFAULT_LEVEL) -> int:
    """Serve until it returns. Returns the exit code."""
    LOG_LEVEL.start_at(log_level)
    open_files.raise_limit()
    # Every fork here goes on to exec. gRPC would pause its threads for each, or log that it cannot.
    os.environ.setdefault("GRPC_ENABLE_FORK_SUPPORT", "0")
    sys.setswitchinterval(SWITCH_INTERVAL_SECONDS)
    gc.set_threshold(*COLLECTOR_THRESHOLDS)
    gc.freeze()  # So far there are only modules, which `settle` need not search for garbage.
    gc.enable()
    freed_memory.keep(freed_memory.OF_A_SERVER)
    try:
        return uvloop.run(_with_scheduler(serve))
    except CannotStart as error:
        print(f"stator: {error}", file=sys.stderr)
        return 1


async def _with_scheduler(serve: Coroutine[Any, Any, int]) -> int:
    # The loop's own time counts whole milliseconds, which is too coarse for a slice.
    scheduler = scheduler_of(asyncio.get_running_loop(), time.perf_counter)
    scheduler.waits, scheduler.cpu_time = ProcessorWaits(), time.thread_time
    return await serve


def open_folder(
    path: Path,
    keys: KeySettings,
    *,
    of_nodes: Sequence[Path] = (),
    cluster_id: str | None = None,
    pool_key: Path | None = None,
    level: int = OLDEST,
) -> DataFolder:
    """Migrate and lock a directory, or make it at this `level`. Raises CannotStart.

    `of_nodes` are the directories of the processes that this one starts. All migrate, or none.
    """
    with cannot_start(FolderRefused):
        folders.migrate([path, *of_nodes], keys, cluster_id, pool_key)
        now = machine.clock().now()
        return machine.part(DataFolder)(path, create=True, now=now, level=level)


def stop_on_signals(stopped: asyncio.Event) -> None:
    """Set the event at SIGTERM and SIGINT."""
    loop = asyncio.get_running_loop()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stopped.set)


async def first_of(*happenings: Awaitable[object]) -> None:
    """Wait for whatever happens first, and cancel the rest."""
    tasks = [asyncio.ensure_future(each) for each in happenings]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    finally:
        for task in tasks:
            task.cancel()


async def unless[T](stopped: asyncio.Event, work: Coroutine[Any, Any, T]) -> T | None:
    """Return the work's result, or cancel it and return None if the event is set first."""
    working = asyncio.create_task(work)
    await first_of(working, stopped.wait())
    return working.result() if working.done() else None


def stop_at_end_of_input(stopped: asyncio.Event) -> None:
    """Set the event when the process that holds the other end of standard input is gone."""
    loop = asyncio.get_running_loop()

    def readable() -> None:
        if not os.read(0, 4096):
            loop.remove_reader(0)
            stopped.set()

    loop.add_reader(0, readable)


def settle() -> None:
    """Call this after the start: the garbage collector then skips all that exists so far."""
    gc.collect()
    gc.freeze()


def process_name(role: str) -> str:
    """Return a name that no other process of a cluster has, made of its pod's name and its id."""
    return f"{role}-{machine.host_name()}-{machine.part(os.getpid)()}"


def new_health(telemetry: TelemetrySettings | None, problems: Problems | None = None) -> Health:
    """Make a process's health, with metrics of the event loop's lag and its background work."""
    lag, scheduler = LoopLag(), running_scheduler()
    loop = asyncio.get_running_loop()

    def families() -> Iterator[Family]:
        yield from (lag.family(), *scheduler.families(), maintenance.family())
        tasks, blocks = len(asyncio.all_tasks(loop)), sys.getallocatedblocks()
        yield Family("stator_loop_tasks", "gauge", "tasks that have not ended", one(tasks))
        said = "blocks of memory that Python's objects take"
        yield Family("stator_python_allocated_blocks", "gauge", said, one(blocks))

    return machine.part(Health)(Metrics(telemetry), problems, families)


async def open_health(
    host: str, port: int | None, telemetry: TelemetrySettings | None = None
) -> tuple[Health, HealthServer]:
    """Make the health, and listen on its port if one is wanted. Raises CannotStart."""
    health = new_health(telemetry)
    server = HealthServer(health)
    if port is not None:
        try:
            await server.start(host, port)
        except OSError as error:
            raise CannotStart(f"cannot listen on health port {port}: {error}") from error
    return health, server


async def nothing_to_hand_over() -> None:
    """Do nothing, because a process that leads nothing has nothing to drain."""
