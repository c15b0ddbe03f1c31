"""One cache node as a storage node knows it: its grants, and its unacknowledged changes.

Only writes through the same cache wait for an acknowledgment, and only briefly. Invariant: every
answer has all changes since the last acknowledged position, so a lost answer loses none.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

from stator_core.features.cache import messages
from stator_core.features.cache.leases import Grant
from stator_core.features.cache.messages import Member, News
from stator_core.features.cache.rules import CacheNode
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.interfaces import Clock
from stator_node.pending import Pending

HELD_SECONDS: Final = 1.0
PAUSE_SECONDS: Final = 0.015  # between answers with changes, so that many writes share one


@dataclass(slots=True)
class Granted:
    """A grant, which is valid while this replica leads in this term, with this range."""

    grant: Grant
    hosted: HostedReplica
    term: int
    range_epoch: int
    renewed_at: float


class Subscriber:
    """One cache node's grants and changes. `nodes` returns the nodes of the cache of a name."""

    def __init__(
        self, member: Member, session: str, clock: Clock, nodes: Callable[[str], list[CacheNode]]
    ) -> None:
        self.member = member
        self.session = session
        self.granted: dict[int, Granted] = {}  # by partition
        self.heard_at = clock.monotonic()
        self.slow_until = 0.0
        self.changes = bytearray()
        self._position = 0  # of the first of `changes`
        self._clock = clock
        self._nodes = nodes
        self._revoked: list[Grant] = []
        self._held: Request | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._due = 0.0  # of the timer
        self._answered_at = 0.0
        self._waiting: list[tuple[int, Pending[None]]] = []  # for a position to be confirmed

    def confirm(self, position: int) -> None:
        """Drop the changes before this position, which the cache node has acknowledged."""
        if position > self._position:
            del self.changes[: position - self._position]
            self._position = position
            while self._waiting and self._waiting[0][0] <= position:
                self._waiting.pop(0)[1].resolve(None)

    def hold(self, request: Request) -> None:
        """Hold a request until there is news, or for a second."""
        self.answer_held()
        self._held = request
        if self._waiting:
            self.answer_held()
        elif self.changes or self._revoked:
            self._answer_soon()
        else:
            self._answer_at(self._clock.monotonic() + HELD_SECONDS)

    def add(self, changes: bytes) -> None:
        self.changes += changes
        self._answer_soon()

    def add_now(self, changes: bytes) -> Pending[None]:
        """Send changes at once. The result resolves on acknowledgment, or by `wait_no_more`."""
        self.changes += changes
        taken: Pending[None] = Pending()
        self._waiting.append((self._position + len(self.changes), taken))
        self.answer_held()
        return taken

    def wait_no_more(self) -> None:
        waiting, self._waiting = self._waiting, []
        for _, taken in waiting:
            taken.resolve(None)

    def revoke(self, partition_id: int) -> None:
        self._revoked.append(self.granted.pop(partition_id).grant)
        self._answer_soon()

    def answer(self, request: Request, granted: Sequence[Grant] = ()) -> None:
        revoked, self._revoked = self._revoked, []
        nodes = self._nodes(self.member.cache)
        news = News(self.session, self._position, bytes(self.changes), granted, revoked, nodes)
        request.answer(Status.RESULT, messages.news_bytes(news))

    def answer_held(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        held, self._held, self._timer = self._held, None, None
        if held is not None:
            self._answered_at = self._clock.monotonic()
            self.answer(held)

    def _answer_soon(self) -> None:
        due = self._answered_at + PAUSE_SECONDS
        if self._held is not None and (self._timer is None or due < self._due):
            self._answer_at(due)

    def _answer_at(self, due: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        seconds = max(0.0, due - self._clock.monotonic())
        self._due = due
        self._timer = asyncio.get_running_loop().call_later(seconds, self.answer_held)
