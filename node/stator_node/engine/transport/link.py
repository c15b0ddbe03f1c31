"""One outbound link: the connection to a node, kept up, and the requests under way on it.

Invariants: a request ends exactly once, with its answer, as NOT_SENT, or as LOST. Once queued it is
never NOT_SENT, because `cluster_client/partition_call.py` repeats even a write after that.
"""

from __future__ import annotations

import asyncio
import logging
import math
import ssl
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from operator import itemgetter
from typing import Final, NamedTuple, Protocol

from stator_core.engine import starvation
from stator_core.errors import ServiceUnavailable
from stator_core.model.sizes import STEP_BYTES_MAX
from stator_node import periodic
from stator_node.engine.transport.compression import LinkCompression, Streams
from stator_node.engine.transport.connection import FrameConnection
from stator_node.engine.transport.frame_format import (
    ANSWER,
    ANSWER_BODY_AT,
    ASKS_RELAY,
    ASKS_TIME,
    CLOCK,
    NO_HISTORY,
    PONG_CLOCK_AT,
    RAFT,
    REQUEST,
    FrameRefused,
    Hello,
    Kind,
    Status,
    decode_hello,
    decode_refusal,
    encode_hello,
    read_answer_header,
    read_request_header,
)
from stator_node.engine.transport.large_messages import (
    BUSY_NOTICE_SECONDS,
    TooLarge,
    TooLargeWatch,
    busy_seconds,
)
from stator_node.engine.transport.peer_warnings import PeerWarnings
from stator_node.engine.transport.pings import SWEEP_SECONDS, Pings
from stator_node.interfaces import Clock
from stator_node.pending import wait_until_set

logger = logging.getLogger(__name__)

CONNECT_SECONDS: Final = 2.0  # from the first packet to the HELLO of the other side
RECONNECT_SECONDS_MIN: Final = 0.05
RECONNECT_SECONDS_MAX: Final = 2.0
# After a sweep, if a link is down or a request is about to be overdue.
FOLLOW_UP_SECONDS: Final = 0.1


class Answer(NamedTuple):
    """The outcome of a request. `status` says what `body` is (`frame_format.Status`)."""

    status: Status
    body: bytes


# Called once with the status and the body of a request's outcome.
Answered = Callable[[Status, bytes], None]

NOT_SENT: Final = Answer(Status.UNAVAILABLE, b"")
LOST: Final = Answer(Status.UNKNOWN, b"")
_DEADLINE: Final[Callable[[tuple[Answered, float]], float]] = itemgetter(1)
_STATUSES: Final = {int(status): status for status in Status}


@dataclass(frozen=True, slots=True)
class Address:
    host: str
    port: int


class LinkOwner(Protocol):
    """What a link needs of `links.Links`, which explains these members."""

    hello: Hello
    format_level: int
    tls: ssl.SSLContext | None
    clock: Clock
    chance: Callable[[], float]
    patience: int
    grace_seconds: float
    complaints: PeerWarnings
    too_large: TooLargeWatch
    compression: LinkCompression | None
    on_busy: Callable[[str], None]
    on_returned: Callable[[Hello, bytes], None] | None
    on_up: Callable[[str], None]
    on_down: Callable[[str, str], None]
    on_rerouted: Callable[[str], None]
    on_time: Callable[[str, float, bytes], None] | None

    def route(self, node_id: str) -> Link | None: ...
    def choose_route(self, node_id: str) -> None: ...
    def is_up(self, node_id: str) -> bool: ...
    def wake(self, hello: Hello) -> None: ...
    def begin_detour(self, node_id: str, relay: Link) -> None: ...


class Link:
    """The connection to one node, which is watched, and made again whenever it ends."""

    def __init__(
        self, links: LinkOwner, node_id: str, address: Address, via: str | None = None
    ) -> None:
        """With `via`, the link is a detour: `address` is that node's, and it never reconnects."""
        self.node_id = node_id
        self.address = address
        self.via = via
        self.is_up = False
        self.has_failed = False  # a connection has ended, or was not made
        self.peer: Hello | None = None  # the other side's latest HELLO
        self.answered_at = -math.inf  # when the latest PING was sent that has been answered
        self.peer_clock = 0  # the other side's monotonic milliseconds at that answer; 0 if untold
        self.pings = Pings()
        self.refused: str | None = None  # the other side's last refusal
        self.links = links
        self._attempt = _Attempt(self)
        self._requests: dict[int, tuple[Answered, float]] = {}  # with their deadlines
        self._woken = asyncio.Event()
        self._task = periodic.start(self._keep_up)

    @property
    def connection(self) -> FrameConnection | None:
        """The connection that is up, or being made."""
        return self._attempt.connection

    @property
    def is_compressed(self) -> bool:
        connection = self._attempt.connection
        return connection is not None and connection.streams is not None

    @property
    def has_requests(self) -> bool:
        return bool(self._requests)

    @property
    def has_ended(self) -> bool:
        return self._task.done()

    @property
    def grace_seconds(self) -> float:
        """Other nodes can stand in for a slow node, but a slow supervisor must be waited for."""
        if self.peer is None or not self.peer.epoch:
            return self.links.grace_seconds
        return max(self.links.grace_seconds, starvation.grace_seconds([self.pings.peak_seconds]))

    def send(self, kind: Kind, head: bytes, body: bytes, history: int = NO_HISTORY) -> bool:
        """Send a frame if the link is up and has room. Raises TooLarge."""
        connection = self._attempt.connection
        return self.is_up and connection is not None and connection.send(kind, head, body, history)

    def cork(self) -> None:
        """Keep the next frames until `flush`, which must follow."""
        if (connection := self._attempt.connection) is not None:
            connection.cork()

    def flush(self) -> None:
        """Write the queued frames now."""
        if (connection := self._attempt.connection) is not None:
            connection.flush()

    def ask(
        self,
        number: int,
        header: bytes,
        body: bytes,
        deadline: float,
        answered: Answered,
        history: int,
    ) -> None:
        """Send a request; ended by its answer, by the deadline, or by the loss of the link."""
        connection = self._attempt.connection
        try:
            is_sent = self.is_up and connection and connection.send(REQUEST, header, body, history)
        except TooLarge as refusal:
            self.links.too_large.note(refusal, read_request_header(header)[1])
            answered(Status.REFUSED, refusal.as_refusal(ServiceUnavailable))
            return
        if is_sent:
            if len(body) >= STEP_BYTES_MAX:
                deadline += busy_seconds(len(body))
            self._requests[number] = answered, deadline
        else:
            answered(*NOT_SENT)

    def needs_follow_up(self, now: float) -> bool:
        if (connection := self._attempt.connection) is None or not connection.is_open:
            return True
        return self._has_deadline_by(now + FOLLOW_UP_SECONDS * self.links.patience)

    def _has_deadline_by(self, moment: float) -> bool:
        return bool(self._requests) and min(map(_DEADLINE, self._requests.values())) <= moment

    def end_overdue(self, now: float) -> None:
        now -= self.grace_seconds
        for number in [it for it, (_, deadline) in self._requests.items() if deadline <= now]:
            self._settle(number, *LOST)

    def sweep(self, now: float, *, pings: bool, may_skip: bool = False) -> None:
        """End overdue requests, drop a silent connection, and send a PING if `pings`."""
        if self._has_deadline_by(now):
            self.end_overdue(now)
        connection = self._attempt.connection
        if not self.is_up or connection is None or not (pings or self.pings.unanswered is not None):
            return
        is_silent = connection.silent_for() > 0
        is_sent = self.pings.sweep(is_due=pings, is_silent=is_silent, may_skip=may_skip)
        is_lost = is_silent and self.pings.is_lost(self.grace_seconds, len(self._requests))
        if is_lost and not connection.is_peer_busy:
            seconds = (self.pings.unanswered or 0) * SWEEP_SECONDS * self.links.patience
            connection.abort(f"silent for {seconds:g} s")
        elif is_sent:
            self._ping(now)

    def _ping(self, now: float) -> None:
        asks = b"" if self.links.on_time is None else ASKS_TIME
        self.send(Kind.PING, CLOCK.pack(int(now * 1000)), asks)

    def ask_to_relay(self, node_id: str, now: float) -> None:
        """Ask whether the other side reaches a node. If it does, its PONG begins a detour."""
        self.send(Kind.PING, CLOCK.pack(int(now * 1000)), ASKS_RELAY + node_id.encode())

    def close(self) -> None:
        """Close the link for good. Requests under way end as LOST at once."""
        self._task.cancel()
        attempt, self._attempt = self._attempt, _Attempt(self)
        if attempt.connection is not None:
            attempt.connection.close()
        self._go_down("closed")

    async def _keep_up(self) -> None:
        """Connect, and reconnect with exponential backoff whenever the connection ends."""
        loop = asyncio.get_running_loop()
        pause = RECONNECT_SECONDS_MIN
        peer, seconds = f"node {self.node_id}", CONNECT_SECONDS * self.links.patience
        while True:
            self._woken.clear()
            attempt = self._attempt = _Attempt(self)
            is_absent = False
            began = loop.time()
            try:
                async with asyncio.timeout(seconds + self.grace_seconds):
                    await loop.create_connection(
                        attempt.connect, self.address.host, self.address.port, ssl=self.links.tls
                    )
                    await attempt.settled.wait()
                await attempt.ended.wait()
            except TimeoutError:
                attempt.give_up(f"no HELLO within {seconds:g} s")
            except (OSError, ValueError, OverflowError) as error:  # also a bad host or port
                is_absent = isinstance(error, ConnectionError)
                attempt.give_up(str(error) or type(error).__name__)
            self.has_failed = True
            if self.via is not None:
                return  # The direct link logs the problem, and `detours.py` tries again.
            if is_absent:
                self.links.complaints.absent(peer, attempt.reason, self.links.clock.monotonic())
            elif not attempt.was_up:
                self.links.complaints.say(peer, attempt.reason)
            # Back off after a short connection too, or a peer that drops each would cause a storm.
            lasted = attempt.was_up and loop.time() - began > RECONNECT_SECONDS_MAX
            pause = RECONNECT_SECONDS_MIN if lasted else min(pause * 2, RECONNECT_SECONDS_MAX)
            if await wait_until_set(self._woken, pause * (0.5 + self.links.chance())):
                # The node runs but may not listen yet, so start the backoff again.
                pause = RECONNECT_SECONDS_MIN

    def wake(self) -> None:
        """End the pause before the next attempt, because the node has just been heard."""
        self._woken.set()

    def greeted(self, peer: Hello) -> None:
        """Mark the link as up, because the other side's HELLO has arrived."""
        self.is_up, self.peer = True, peer
        self.refused, self.peer_clock = None, 0
        if self.links.on_time is not None:  # A process that starts waits for the time.
            self._ping(self.links.clock.monotonic())
        if self.via is None:
            self.links.complaints.well(f"node {self.node_id}")
        else:
            self.links.wake(peer)  # The node may just have restarted, so try the direct link.
        was_up = self.links.is_up(self.node_id)
        self.links.choose_route(self.node_id)
        self._notify(partial(self.links.on_rerouted if was_up else self.links.on_up, self.node_id))

    def lost(self, attempt: _Attempt) -> None:
        """Mark the link as down, unless the connection that ended was an earlier one."""
        if attempt is self._attempt:
            self._go_down(attempt.reason)

    def _go_down(self, reason: str) -> None:
        if self.is_up:
            self.is_up = False
            links, node_id = self.links, self.node_id
            was_used = links.route(node_id) is self
            links.choose_route(node_id)
            for number in tuple(self._requests):
                self._settle(number, *LOST)
            if was_used and links.is_up(node_id):
                self._notify(partial(links.on_rerouted, node_id))
            elif was_used:
                self._notify(partial(links.on_down, node_id, reason))

    def _notify(self, listener: Callable[[], None]) -> None:
        try:
            listener()
        except Exception:
            # The link must be kept up all the same.
            logger.exception("a change of the link to node %s could not be handled", self.node_id)

    def answered(self, payload: bytes) -> None:
        """End the request that this ANSWER is for. Raises FrameRefused, struct.error."""
        number, status_number = read_answer_header(payload)
        status = _STATUSES.get(status_number)
        if status is None:
            raise FrameRefused(f"answer status {status_number} is unknown to this version")
        # An answer after the request's deadline is ignored.
        self._settle(number, status, payload[ANSWER_BODY_AT:])

    def ponged(self, payload: bytes) -> None:
        """Note which PING this PONG answers, and what it says. Raises struct.error."""
        self.answered_at = CLOCK.unpack_from(payload)[0] / 1000
        round_trip = self.links.clock.monotonic() - self.answered_at
        self.pings.peak_seconds = starvation.next_peak(self.pings.peak_seconds, round_trip)
        said = payload[CLOCK.size :]
        if said.startswith(ASKS_RELAY):
            self.links.begin_detour(said[len(ASKS_RELAY) :].decode(errors="replace"), self)
        elif self.links.on_time is not None:
            if len(payload) >= PONG_CLOCK_AT + CLOCK.size:
                self.peer_clock = CLOCK.unpack_from(payload, PONG_CLOCK_AT)[0]
            self.links.on_time(self.node_id, self.answered_at, said[len(ASKS_TIME) :])

    def _settle(self, number: int, status: Status, body: bytes) -> None:
        waiting = self._requests.pop(number, None)
        if waiting is None:
            return
        try:
            waiting[0](status, body)
        except Exception:
            logger.exception("an answer of node %s could not be taken in", self.node_id)


class _Attempt:
    """One connection of a link, from its beginning to its end: HELLO first, then the rest."""

    def __init__(self, link: Link) -> None:
        self.connection: FrameConnection | None = None
        self.was_up = False
        self.reason = "closed"
        self.settled = asyncio.Event()  # the other side has said HELLO, or is gone
        self.ended = asyncio.Event()
        self._link = link

    def connect(self) -> FrameConnection:
        """Make the connection's protocol, for `create_connection`."""
        self.connection = FrameConnection(self)
        return self.connection

    def give_up(self, reason: str) -> None:
        """Abort a connection that failed, or was not made in time."""
        self.reason = reason
        if self.connection is not None:
            self.connection.abort(reason)

    def connected(self, connection: FrameConnection) -> None:
        link = self._link
        packs = link.links.compression is not None
        hello = replace(link.links.hello, receiver_id=link.node_id, via=link.via, packs=packs)
        connection.send(Kind.HELLO, encode_hello(hello))

    def frame_received(self, connection: FrameConnection, kind: int, payload: bytes) -> None:
        link = self._link
        if kind == ANSWER and self.was_up:
            link.answered(payload)
        elif kind == Kind.REFUSED:
            link.refused = decode_refusal(payload)
            connection.abort(f"it refuses this pod: {link.refused}")
        elif not self.was_up:
            self._greet(connection, kind, payload)
        elif kind == RAFT and link.peer is not None and link.links.on_returned is not None:
            link.links.on_returned(link.peer, payload)
        elif kind == Kind.PONG:
            link.ponged(payload)
        elif kind == Kind.BUSY:
            connection.expect_silence(BUSY_NOTICE_SECONDS)
            link.links.on_busy(link.node_id)
        else:
            raise FrameRefused(f"frame kind {kind} is not expected here")

    def disconnected(self, connection: FrameConnection, reason: str) -> None:
        self.reason = reason
        self._link.lost(self)
        self.settled.set()
        self.ended.set()

    def _greet(self, connection: FrameConnection, kind: int, payload: bytes) -> None:
        if kind != Kind.HELLO:
            raise FrameRefused("the first frame must be a HELLO")
        link, hello = self._link, decode_hello(payload)
        link.links.hello.admit(hello)
        if hello.sender_id != link.node_id:
            raise FrameRefused(f"expected node {link.node_id}, reached {hello.sender_id}")
        hello.check_supports(link.links.format_level)
        link.links.hello.marks.meet(hello.marks)
        connection.is_greeted = True
        if hello.packs and link.links.compression is not None:
            connection.streams = Streams(link.links.compression)
        connection.peer_name = f"{hello.role} {hello.sender_id}"
        self.was_up = True
        self.settled.set()
        link.greeted(hello)
