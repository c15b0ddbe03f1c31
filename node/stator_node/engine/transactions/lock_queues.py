"""Queues the writes that want a contended item, so that they succeed one after the other.

A cancelled transaction costs as much as a committed one. If many clients retry on one item, the
cancellations leave little time for the transaction that holds the lock. So an item counts as
*contended* for a while after a transaction has met its lock, and later ones wait at the leader.

A waiting request has begun nothing, and is handled from the start afterwards. To the protocol that
is a slow network, so waiting cannot affect safety. An attempt waits only for older ones, which
prevents deadlocks, and every wait is bounded.
"""

from __future__ import annotations

import asyncio
from bisect import insort
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Final

from stator_core.engine.transactions.messages import attempt_of
from stator_core.model.formats.transaction_format import (
    LOCK,
    NO_DIGEST,
    QUICK_LOCK_SECONDS,
    Attempt,
    Lock,
)
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.raft_commit import RaftCommit
from stator_node.engine.transport.server import Request

# An attempt may wait to prepare and again to decide, before its other locks count as abandoned.
WAIT_SECONDS_MAX: Final = 0.4 * QUICK_LOCK_SECONDS
# A request that holds no locks waits so many times as long, provided that its queue keeps moving.
LONE_WAITS_MAX: Final = 8
CONTENDED_SECONDS: Final = 1.0
CONTENDED_ITEMS_MAX: Final = 1_024
WAITING_BYTES_MAX: Final = 16 << 20
WAITER_BYTES: Final = 4_096  # besides its request's body, for the longest key
WOKEN_AT_ONCE: Final = 8  # in one iteration of the event loop
HAS_QUEUED: Final = 1 << 9  # a request's flag, above the one byte that a frame carries
OF_ATTEMPTS: Final = frozenset((OperationCode.PREPARE, OperationCode.DECIDE))


@dataclass(slots=True, eq=False)
class _Waiter:
    request: Request
    order: bytes  # an attempt's id, which sorts by age
    deadline: float
    waits_left: int
    has_moved: bool = False  # A lock of its item has ended during this wait.
    timer: asyncio.TimerHandle = field(init=False)


class LockQueues:
    """The queues of one pod, by item key."""

    def __init__(self, loop: asyncio.AbstractEventLoop, handle: Callable[[Request], None]) -> None:
        self._loop = loop
        self._handle = handle
        self._contended_until: dict[int, float] = {}  # by a key's hash, the oldest first
        self._waiting_bytes = 0
        self._woken: _Waiter | None = None
        self._unlocked: list[tuple[RaftCommit, bytes]] = []
        self._queues: dict[bytes, list[_Waiter]] = {}

    def is_contended(self, keys: Iterable[bytes]) -> bool:
        """Return whether a transaction has recently met the lock of any of these items."""
        if not self._contended_until:
            return False
        now = self._loop.time()
        return any(self._contended_until.get(hash(key), now) > now for key in keys)

    def add(self, request: Request, locks: Sequence[Lock]) -> bool:
        """Queue a write that has met these locks. Return False if it must not wait."""
        key, is_alone = locks[0].item_key, True
        if request.operation in OF_ATTEMPTS:
            (attempt, is_alone), was_contended = attempt_of(request.body), self.is_contended((key,))
            self._note_contention(key)
            if not (was_contended and all(_may_wait(attempt, it.attempt) for it in locks)):
                return False
            order = attempt.id
        elif key in self._queues:  # The item is never unlocked while transactions wait for it.
            order = self._queues[key][-1].order
        else:
            return False
        deadline = self._loop.time() + WAIT_SECONDS_MAX
        waits_left = LONE_WAITS_MAX - 1 if is_alone else 0
        if request.flags & HAS_QUEUED:
            if self._woken is None or self._woken.request is not request:
                return False
            # It has met the lock of another of its items.
            deadline, waits_left = self._woken.deadline, self._woken.waits_left
        if self._waiting_bytes >= WAITING_BYTES_MAX:
            return False
        request.flags |= HAS_QUEUED
        waiter = _Waiter(request, order, deadline, waits_left)
        waiter.timer = self._loop.call_at(deadline, self._time_out, key, waiter)
        insort(self._queues.setdefault(key, []), waiter, key=attrgetter("order"))
        self._waiting_bytes += len(request.body) + WAITER_BYTES
        return True

    def unlocked(self, commit: RaftCommit, key: bytes) -> None:
        """Note that the end of an item's lock is staged. The next lock can share its log entry."""
        if key in self._queues:
            self._unlocked.append((commit, key))
            self._note_contention(key)
            for waiter in self._queues[key]:
                waiter.has_moved = True

    def wake(self) -> None:
        """Call this when the request that has ended locks returns, before another can take them."""
        unlocked, self._unlocked = self._unlocked, []
        for commit, key in unlocked:
            self._wake(commit, key)

    def _wake(self, commit: RaftCommit, key: bytes) -> None:
        """Handle the oldest waiting requests, until one has locked the item again."""
        for _ in range(WOKEN_AT_ONCE):
            if key not in self._queues or commit.record(LOCK + key) is not None:
                return
            self._woken = self._queues[key][0]
            try:
                self._release(key, self._woken)
            finally:
                self._woken = None
        self._loop.call_soon(self._wake, commit, key)

    def _time_out(self, key: bytes, waiter: _Waiter) -> None:
        if waiter.has_moved and waiter.waits_left:
            waiter.has_moved = False
            waiter.waits_left -= 1
            waiter.deadline += WAIT_SECONDS_MAX
            waiter.timer = self._loop.call_at(waiter.deadline, self._time_out, key, waiter)
        else:
            self._release(key, waiter)

    def _release(self, key: bytes, waiter: _Waiter) -> None:
        waiter.timer.cancel()
        self._queues[key].remove(waiter)
        if not self._queues[key]:
            del self._queues[key]
        self._waiting_bytes -= len(waiter.request.body) + WAITER_BYTES
        self._handle(waiter.request)

    def _note_contention(self, key: bytes) -> None:
        contended = self._contended_until
        contended.pop(hash(key), None)
        contended[hash(key)] = self._loop.time() + CONTENDED_SECONDS
        if len(contended) > CONTENDED_ITEMS_MAX:
            del contended[next(iter(contended))]


def _may_wait(attempt: Attempt, holder: Attempt) -> bool:
    """Of attempts with one token, its home chooses the one that goes on."""
    is_twin = attempt.token != NO_DIGEST and attempt.token == holder.token
    return holder.id < attempt.id and not is_twin
