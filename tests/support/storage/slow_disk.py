"""Item stores in memory that a test holds, fills or breaks, and that write down what is asked.

Imported by tests/node. `SlowDisk` is the product's own `MemoryItemStore` behind a sync that takes
as long as the test says, and with the failures of a real disk. `LoopSyncs` stands in for the
thread of a group commit, so that a test in virtual time tells the same story on a busy machine.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence

from stator_node.engine.commit.sync_thread import SyncThread
from stator_node.interfaces import Operation, StorageFailed
from stator_node.memory import MemoryItemStore

HELD_SECONDS_MAX = 10.0
SYNC_TURNS = 12  # of the event loop, that a sync of `LoopSyncs` takes


class SlowDisk(MemoryItemStore):
    """`done` lists what the store did: ("write", keys, synced), ("sync",), ("reopen",)."""

    def __init__(self) -> None:
        super().__init__()
        self.done: list[tuple[object, ...]] = []
        self.sync_error: str | None = None
        self.on_write: Callable[[], object] | None = None  # called once, after the next write
        self.is_behind = False  # with its flushes: offers are refused
        self._released: list[Callable[[], None]] = []
        self._may_sync = threading.Event()
        self._may_sync.set()

    def hold(self) -> None:
        """Let syncs begin but not end."""
        self._may_sync.clear()

    def release(self) -> None:
        """Let them end."""
        self._may_sync.set()
        while self._released:
            self._released.pop()()

    def when_released(self, then: Callable[[], None]) -> None:
        if self._may_sync.is_set():
            then()
        else:
            self._released.append(then)

    def offer(self, operations: Sequence[Operation], *, sync: bool) -> bool:
        return not self.is_behind and super().offer(operations, sync=sync)

    def write(self, operations: Sequence[Operation], *, sync: bool) -> None:
        super().write(operations, sync=False)
        self.done.append(("write", [key for _, key, _ in operations], sync))
        on_write, self.on_write = self.on_write, None
        if on_write is not None:
            on_write()
        if sync:
            super().sync()

    def sync(self) -> None:
        self.done.append(("sync",))
        assert self._may_sync.wait(HELD_SECONDS_MAX), "a test must release what it holds"
        if self.sync_error is not None:
            raise StorageFailed(self.sync_error)
        super().sync()

    def reopen(self) -> None:
        super().reopen()
        self.done.append(("reopen",))


class LoopSyncs(SyncThread):
    """Syncs a `SlowDisk` without a thread: some turns of the loop later, or when it is released."""

    def begin(self, turns: int = SYNC_TURNS) -> None:
        if turns:
            self._loop.call_soon(self.begin, turns - 1)
        else:
            self._sync.__self__.when_released(self._end)

    def _end(self) -> None:
        try:
            self._sync()
        except StorageFailed as error:
            self._loop.call_soon(self._done, error)
        else:
            self._loop.call_soon(self._done, None)

    def close(self) -> None:
        """The sync under way never ends."""
        self._end = lambda: None
