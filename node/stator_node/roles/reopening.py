"""Opens the directory of `stator local` again, on the same ports.

The roles and the storage processes stop as at a signal. Requests under way are answered first.

A store is plain or encrypting for as long as it is open. So once a table has asked for encryption,
they start as with `--encryption-key`. The HTTP port and its connections then stay open, so that
further requests wait and do not fail. `--zones 3` also opens again on other nodes' directories.
"""

from __future__ import annotations

import asyncio
import gc
import logging
from collections.abc import Awaitable, Callable

from stator_node.api.http.connection_server import Sockets
from stator_node.engine.tables.keys import Keys
from stator_node.engine.tables.lifecycle import LOOK_SECONDS, SETTLING_SECONDS_AFTER
from stator_node.roles.settings import LocalSettings

logger = logging.getLogger(__name__)


class Lasting:
    """What lasts from one opening of the directory to the next."""

    def __init__(self) -> None:
        self.stopped = asyncio.Event()  # by a signal
        self.next: LocalSettings | None = None  # set if another opening is to follow
        self.sockets: Sockets | None = None  # of the HTTP port, between two servers
        self.clock_ahead_seconds = 0.0
        self.console: asyncio.Task[None] | None = None


async def serve(
    settings: LocalSettings, once: Callable[[LocalSettings, Lasting], Awaitable[int]]
) -> int:
    """Serve by `once`, and again if that asks for it. Returns the exit code."""
    lasting = Lasting()
    try:
        code = await once(settings, lasting)
        while code == 0 and lasting.next is not None and not lasting.stopped.is_set():
            settings, lasting.next = lasting.next, None
            logger.info("%s is opened again", settings.folder)
            gc.unfreeze()
            gc.collect()  # RocksDB keeps its lock while a cursor lives.
            code = await once(settings, lasting)
        return code
    finally:
        lasting.stopped.set()
        if lasting.console is not None:
            await lasting.console


async def until_encrypted(keys: Keys) -> None:
    """Wait briefly until nothing plain is left, so that a stack finds its table as it asked."""
    for _ in range(int(SETTLING_SECONDS_AFTER / LOOK_SECONDS)):
        if keys.encrypted() == "ENABLED":
            return
        await asyncio.sleep(LOOK_SECONDS)
