"""All outbound links of a process (`link.py`), and the choice of the one that a message takes.

Links carry Raft messages, snapshots and requests. Nothing here waits: a message that cannot be sent
now is refused at once. A node is up while its direct link is, or a detour (`detours.py`).

Invariants: a slow or dead node costs the others nothing. `on_up` and `on_down` alternate for each
node.
"""

from __future__ import annotations

import asyncio
import itertools
import ssl
from collections.abc import Callable, Iterable
from functools import partial
from typing import Final

from stator_core.engine import starvation
from stator_core.format_level import OLDEST
from stator_node import periodic
from stator_node.engine.transport.compression import LinkCompression
from stator_node.engine.transport.detours import Detours
from stator_node.engine.transport.frame_format import (
    NO_HISTORY,
    RAFT,
    Hello,
    Status,
    partition_header,
    request_header,
)
from stator_node.engine.transport.large_messages import (
    TooLarge,
    TooLargeWatch,
)
from stator_node.engine.transport.link import (
    FOLLOW_UP_SECONDS,
    LOST,
    NOT_SENT,
    Address,
    Answer,
    Answered,
    Link,
)
from stator_node.engine.transport.peer_warnings import PeerWarnings, log_failed_handshakes
from stator_node.engine.transport.pings import SWEEP_SECONDS
from stator_node.engine.transport.return_paths import ReturnPaths
from stator_node.interfaces import Clock
from stator_node.pending import Pending

__all__ = ["LOST", "NOT_SENT", "Address", "Answer", "Answered", "Link", "Links"]

# More links than this take turns, so that an idle pool's PINGs per process do not grow. But each
# pings often enough that the other side keeps refusing a second process with its id (`server.py`).
PINGS_PER_SWEEP: Final = 25
SWEEPS_PER_PING_MAX: Final = 4


class Links:
    """All outbound links of a pod, by node id."""

    def __init__(
        self,
        hello: Hello,
        clock: Clock,
        chance: Callable[[], float],
        *,
        tls: ssl.SSLContext | None = None,
        patience: int = 1,
    ) -> None:
        """`chance` gives numbers in [0, 1) that spread reconnections.

        `patience` multiplies the times for connecting and for silence, where peers are far away.
        """
        self.patience = patience
        self.is_idle: Callable[[], bool] = lambda: False  # Every second PING may be skipped.
        self.grace_seconds = 0.0  # added to timeouts while most peers are slow: `starvation.py`
        self.hello = hello
        self.format_level = OLDEST  # the cluster's, as far as this process has learned it
        self.clock = clock
        self.chance = chance
        self.tls = tls
        self.complaints = PeerWarnings()
        self.too_large = TooLargeWatch()
        self.compression: LinkCompression | None = None  # None: these links do not offer it.
        if tls is not None:
            self.renew(tls)
        # Called with a node, which may be this one, that begins to work on a large item.
        self.on_busy: Callable[[str], None] = lambda _: None
        self.announce_busy: Callable[[], None] = lambda: None  # A node's server sets it.
        self.return_paths = ReturnPaths()
        # Gets the RAFT frames that come back on a link. A node's server sets it.
        self.on_returned: Callable[[Hello, bytes], None] | None = None
        self.on_up: Callable[[str], None] = lambda _: None
        self.on_down: Callable[[str, str], None] = lambda _node, _reason: None
        # Called when a node that is up gets another connection, or its route changes.
        self.on_rerouted: Callable[[str], None] = lambda _: None
        # Gets a node's id, the time of the PING and the clocks in its PONG. None: PINGs do not ask.
        self.on_time: Callable[[str, float, bytes], None] | None = None
        # Answers this node's requests to itself, without a connection. None: it sends none.
        self.own: Callable[[int, int, int, bytes], Pending[Answer]] | None = None
        self._links: dict[str, Link] = {}  # the direct ones
        self._routes: dict[str, Link] = {}  # those that are up and in use
        self._detours = Detours(
            hello,
            self._links,
            lambda node_id, relay: Link(self, node_id, relay.address, relay.node_id),
        )
        self._request_ids = itertools.count(1)
        self._sweeps, self._time = itertools.count(), asyncio.get_running_loop().time
        self._sweeper = periodic.start(self._run_sweeps)

    def renew(self, tls: ssl.SSLContext) -> None:
        """Make connections under this context from now on."""
        log_failed_handshakes(tls, self.complaints)
        self.tls = tls

    def raise_format_level(self, level: int) -> None:
        """Note the cluster's format level, and drop the links to nodes that are too old for it."""
        if level <= self.format_level:
            return
        self.format_level = level
        for link in (*self._links.values(), *self._detours.links.values()):
            if link.connection and link.peer and link.peer.format_level < level:
                link.connection.abort("the format level has risen")

    def connect(self, node_id: str, address: Address) -> None:
        """Keep a link to another node. A new address replaces the old link."""
        if node_id == self.hello.sender_id:
            return
        link = self._links.get(node_id)
        if link is not None:
            if link.address == address:
                return
            link.close()
        self._links[node_id] = Link(self, node_id, address)

    def wake(self, hello: Hello) -> None:
        """Reconnect at once to a node that has just connected to this pod, if its link is down."""
        link = self._links.get(hello.sender_id)
        if link is not None and not link.is_up:
            link.wake()
            self.note_sign_of_life(hello.sender_id)

    def note_sign_of_life(self, node_id: str) -> None:
        """Try a detour to this node soon, because it seems to run."""
        self._detours.note_sign_of_life(node_id)

    def begin_detour(self, node_id: str, relay: Link) -> None:
        self._detours.begin(node_id, relay)

    def disconnect(self, node_id: str) -> None:
        """Close the link and the detour to a node that is gone for good."""
        self._detours.end(node_id)
        link = self._links.pop(node_id, None)
        if link is not None:
            link.close()

    def link(self, node_id: str) -> Link | None:
        """Return the direct link, up or not."""
        return self._links.get(node_id)

    def all(self) -> Iterable[Link]:
        """Return the direct links, up or not."""
        return self._links.values()

    def route(self, node_id: str) -> Link | None:
        """Return the link that messages to this node take now."""
        return self._routes.get(node_id)

    def choose_route(self, node_id: str) -> None:
        """Choose the link for a node after one came up or went down. The direct one wins."""
        self._routes.pop(node_id, None)
        for link in (self._links.get(node_id), self._detours.links.get(node_id)):
            if link is not None and link.is_up:
                self._routes.setdefault(node_id, link)

    def is_up(self, node_id: str) -> bool:
        return node_id in self._routes or (self.own is not None and node_id == self.hello.sender_id)

    def is_direct(self, node_id: str) -> bool:
        """Return whether the node is reached without a detour, so that its address is right."""
        route = self._routes.get(node_id)
        return self.is_up(node_id) and (route is None or route.via is None)

    def send_raft(
        self, node_id: str, partition_id: int, message: bytes, history: int = NO_HISTORY
    ) -> bool:
        """Send a Raft message. Return False if it was dropped, which Raft tolerates."""
        link = self._routes.get(node_id)
        if link is None:
            return False
        try:
            return link.send(RAFT, partition_header(partition_id), message, history)
        except TooLarge as refusal:
            self.too_large.note(refusal, partition_id)
            return False

    def ask(
        self,
        node_id: str,
        partition_id: int,
        operation: int,
        flags: int,
        body: bytes,
        timeout_seconds: float,
        answered: Answered,
        history: int = NO_HISTORY,
    ) -> None:
        """Ask a node to execute an operation. `answered` may be called before this returns."""
        link = self._routes.get(node_id)
        if link is not None:
            number = next(self._request_ids)
            header = request_header(number, partition_id, flags, operation)
            deadline = self.clock.monotonic() + timeout_seconds
            link.ask(number, header, body, deadline, answered, history)
        elif self.own is not None and node_id == self.hello.sender_id:
            self.own(partition_id, operation, flags, body).listen(partial(_pass_on, answered))
        else:
            answered(*NOT_SENT)

    def request(
        self,
        node_id: str,
        partition_id: int,
        operation: int,
        flags: int,
        body: bytes,
        timeout_seconds: float,
        history: int = NO_HISTORY,
    ) -> Pending[Answer]:
        """Like `ask`, but return the answer as a `Pending`."""
        pending: Pending[Answer] = Pending()

        def answered(status: Status, answer: bytes) -> None:
            pending.resolve(Answer(status, answer))

        self.ask(node_id, partition_id, operation, flags, body, timeout_seconds, answered, history)
        return pending

    def close(self) -> None:
        """Close every link without calling `on_down`. Requests under way end as LOST."""
        self._sweeper.cancel()
        self.on_down = lambda _node, _reason: None
        for node_id, link in self._links.items():
            self._detours.end(node_id)
            link.close()

    def abort(self) -> None:
        """Like `close`, but wait neither for unsent frames nor for TLS to shut down."""
        connections = [each.connection for each in (*self.all(), *self._detours.links.values())]
        self.close()
        for connection in connections:
            if connection is not None:
                connection.abort("closed")

    async def _run_sweeps(self) -> None:
        while True:
            await periodic.every(SWEEP_SECONDS * self.patience, self._sweep)
            await asyncio.sleep(FOLLOW_UP_SECONDS * self.patience)
            for link in tuple(self._links.values()):
                link.end_overdue(self.clock.monotonic())
            self._detours.try_needed(self.clock.monotonic())

    def _sweep(self) -> bool:
        """Sweep every link, and return whether any of them needs a follow-up."""
        now, links = self.clock.monotonic(), tuple(self._links.values())
        if self.patience == 1 and (peaks := [it.pings.peak_seconds for it in links if it.is_up]):
            self.grace_seconds = starvation.grace_seconds(peaks)
        turns = min(-(-len(links) // PINGS_PER_SWEEP), SWEEPS_PER_PING_MAX)
        may_skip = turns == 1 and round(self._time() / SWEEP_SECONDS) % 2 == 1 and self.is_idle()
        for number, link in enumerate(links, next(self._sweeps)):
            link.sweep(now, pings=number % turns == 0, may_skip=may_skip)
        self._detours.sweep(now)
        return any(it.needs_follow_up(now) for it in links)


def _pass_on(answered: Answered, done: Pending[Answer]) -> None:
    answered(*done.result())
