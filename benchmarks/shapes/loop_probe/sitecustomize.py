"""Logs the long iterations of a server's event loop. `long_iterations.py` puts it on PYTHONPATH.

While the file that LOOP_PROBE_LOG names exists, a timer runs every millisecond and appends the CPU
time that the loop's thread has used since its last run. That overstates an iteration by up to 1 ms.
"""

import asyncio
import os
import time
from collections.abc import Awaitable
from pathlib import Path
from typing import Any

import uvloop

LOG = Path(os.environ["LOOP_PROBE_LOG"])
_run = uvloop.run


def _tick(before: float | None) -> None:
    now, loop = time.thread_time(), asyncio.get_running_loop()
    if not LOG.exists():
        loop.call_later(0.05, _tick, None)
        return
    if before is not None and now - before > 0.002:
        with LOG.open("a") as log:
            print(now - before, file=log)
    loop.call_later(0.001, _tick, time.thread_time())


async def _probed(main: Awaitable[Any]) -> Any:
    _tick(None)
    return await main


vars(uvloop)["run"] = lambda main: _run(_probed(main))
