"""The thread that runs a store's syncs and reports their end to the event loop.

An executor would cost two futures and one more iteration of the loop for each sync, and every write
waits for that. Invariant: one sync runs at a time, and the loop calls `done` once for each `begin`.
"""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Callable
from queue import SimpleQueue

Done = Callable[[BaseException | None], None]


class SyncThread:
    """Runs `sync` in its own thread, which starts with the first call."""

    def __init__(
        self, sync: Callable[[], None], loop: asyncio.AbstractEventLoop, done: Done
    ) -> None:
        """`done` is called with what the sync raised, or None."""
        self._sync = sync
        self._loop = loop
        self._done = done
        self._wanted: SimpleQueue[bool] = SimpleQueue()  # False ends the thread
        self._thread: threading.Thread | None = None

    def begin(self) -> None:
        """Start a sync. The previous one must have ended."""
        if self._thread is None:
            # A daemon, so that the process can exit even if nobody calls `close`.
            self._thread = threading.Thread(target=self._run, name="sync", daemon=True)
            self._thread.start()
        self._wanted.put(True)

    def close(self) -> None:
        """Wait for the sync under way, and end."""
        if self._thread is not None:
            self._wanted.put(False)
            self._thread.join()

    def _run(self) -> None:
        while self._wanted.get():
            error: BaseException | None = None
            try:
                self._sync()
            except BaseException as raised:  # noqa: BLE001  # `done` decides what it means.
                error = raised
            with contextlib.suppress(RuntimeError):  # The loop has been closed: nobody waits.
                self._loop.call_soon_threadsafe(self._done, error)
