"""The console of `stator local --console-port`: a process that ends with this one.

It holds the other end of a pipe, and prints its own address. Invariant: clients are served whatever
becomes of it.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import sys

from stator_node.processes import process
from stator_node.roles.settings import LocalSettings

logger = logging.getLogger(__name__)


def words_of(settings: LocalSettings, endpoint: str) -> list[str]:
    """Return the console's command line.

    It has no TLS, so if clients must use TLS, it listens only on loopback, where keys can be typed
    safely.
    """
    flags = {
        "endpoint": endpoint,
        "region": settings.region,
        "host": settings.host if settings.https is None else "127.0.0.1",
        "port": settings.console_port,
    }
    if settings.https is not None:
        flags["endpoint-certificate"] = str(settings.https.certificate)
    return ["console", "--with-parent", *(f"--{name}={value}" for name, value in flags.items())]


async def keep(settings: LocalSettings, endpoint: str, stopped: asyncio.Event) -> None:
    """Run the console's process until it ends, or until `stopped` is set and ends it."""
    # In a session of its own, where Ctrl-C does not meet it in the middle of its imports.
    child = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "stator_node", *words_of(settings, endpoint)),
        stdin=asyncio.subprocess.PIPE,
        start_new_session=True,
    )
    try:
        if (code := await process.unless(stopped, child.wait())) is not None:
            logger.warning("the console has ended (%d); clients are served without it", code)
    finally:
        with contextlib.suppress(ProcessLookupError):
            child.kill()  # It has nothing to save.
        await child.wait()
