"""Logs the long iterations of a server's event loop. `long_iterations.py` puts it on PYTHONPATH.

While the file that LOOP_PROBE_LOG names exists, a timer runs every millisecond and appends the CPU
time that the loop's thread has used since its last run. That overstates an iteration by up to 1 ms.

A cluster's reports and planning run several times a second without any request, so they would fall
into every round of a long one. Their time is left out. Garbage collection is not.
"""

import asyncio
import os
import pkgutil
import time
from collections.abc import Awaitable
from pathlib import Path
from typing import Any

import uvloop

LOG = Path(os.environ["LOOP_PROBE_LOG"])
PERIODIC = (
    ("stator_node.engine.storage_node.requests.node_requests:NodeRequests", "_report"),
    ("stator_node.engine.cluster_client.view:ClusterView", "_take_answer"),
    ("stator_node.engine.supervisor.supervisor:Supervisor", "_plan"),
)
_run = uvloop.run
_left_out = [0.0]


def _cpu_time() -> float:
    return time.thread_time() - _left_out[0]


def _leave_out(owner: type, name: str) -> None:
    method = getattr(owner, name)

    def untimed(*arguments: Any, **named: Any) -> Any:
        began = _cpu_time()
        try:
            return method(*arguments, **named)
        finally:
            _left_out[0] += _cpu_time() - began

    setattr(owner, name, untimed)


def _tick(before: float | None) -> None:
    now, loop = _cpu_time(), asyncio.get_running_loop()
    if not LOG.exists():
        loop.call_later(0.05, _tick, None)
        return
    if before is not None and now - before > 0.002:
        with LOG.open("a") as log:
            print(now - before, file=log)
    loop.call_later(0.001, _tick, _cpu_time())


async def _probed(main: Awaitable[Any]) -> Any:
    for owner, name in PERIODIC:
        _leave_out(pkgutil.resolve_name(owner), name)
    _tick(None)
    return await main


vars(uvloop)["run"] = lambda main: _run(_probed(main))
