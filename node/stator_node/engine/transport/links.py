"""Outbound links: one connection to each node, kept up, and the requests under way on it.

Links carry Raft messages, snapshots and requests. Nothing here waits: a message that cannot be sent
now is refused at once. A node is up while its direct link is, or a detour (`detours.py`).

Invariants: a request ends exactly once, with its answer, as NOT_SENT, or as LOST. Once queued it is
never NOT_SENT, because `cluster_client/partition_call.py` repeats even a write after that. A slow
or dead node costs the others nothing. `on_up` and `on_down` alternate for each node.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
import math
import ssl
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import partial
from operator import itemgetter
from typing import Final, NamedTuple

from stator_core.engine import starvation
from stator_core.errors import ServiceUnavailable
from stator_core.format_level import FIRST
from stator_core.model.sizes import STEP_BYTES_MAX
from stator_node import periodic
from stator_node.engine.transport.connection import FrameConnection
from stator_node.engine.transport.detours import Detours
from stator_node.engine.transport.frame_format import (
    ANSWER,
    ANSWER_BODY_AT,
    ASKS_TIME,
    CLOCK,
    RAFT,
    REQUEST,
    FrameRefused,
    Hello,
    Kind,
    Status,
    decode_hello,
    decode_refusal,
    encode_hello,
    partition_header,
    read_answer_header,
    read_request_header,
    request_header,
)
from stator_node.engine.transport.large_messages import (
    BUSY_NOTICE_SECONDS,
    TooLarge,
    TooLargeWatch,
    busy_seconds,
    takes_compressed,
)
from stator_node.engine.transport.peer_warnings import PeerWarnings, log_failed_handshakes
from stator_node.engine.transport.pings import SWEEP_SECONDS, Pings
from stator_node.interfaces import Clock
from stator_node.pending import Pending, wait_until_set

logger = logging.getLogger(__name__)

CONNECT_SECONDS: Final = 2.0  # from the first packet to the HELLO of the other side
RECONNECT_SECONDS_MIN: Final = 0.05
RECONNECT_SECONDS_MAX: Final = 2.0
# After a sweep, if a link is down or a request is about to be overdue.
FOLLOW_UP_SECONDS: Final = 0.1
# More links than this take turns, so that an idle pool's PINGs per process do not grow. But each
# pings often enough that the other side keeps refusing a second process with its id (`server.py`).
PINGS_PER_SWEEP: Final = 25
SWEEPS_PER_PING_MAX: Final = 4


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


class Link:
    """The connection to one node, which is watched, and made again whenever it ends."""

    def __init__(
        self, links: Links, node_id: str, address: Address, via: str | None = None
    ) -> None:
        """With `via`, the link is a detour: `address` is that node's, and it never reconnects."""
        self.node_id = node_id
        self.address = address
        self.via = via
        self.is_up = False
        self.has_failed = False  # a connection has ended, or was not made
        self.peer: Hello | None = None  # the other side's latest HELLO
        self.answered_at = -math.inf  # when the latest PING was sent that has been answered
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

    def send(self, kind: Kind, head: bytes, body: bytes) -> bool:
        """Send a frame if the link is up and has room. Raises TooLarge."""
        connection = self._attempt.connection
        return self.is_up and connection is not None and connection.send(kind, head, body)

    def flush(self) -> None:
        """Write the queued frames now."""
        if (connection := self._attempt.connection) is not None:
            connection.flush()

    def ask(
        self, number: int, header: bytes, body: bytes, deadline: float, answered: Answered
    ) -> None:
        """Send a request; ended by its answer, by the deadline, or by the loss of the link."""
        connection = self._attempt.connection
        try:
            is_sent = self.is_up and connection and connection.send(REQUEST, header, body)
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
        self.refused = None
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
        """Note which PING this PONG answers, and the time that it carries. Raises struct.error."""
        self.answered_at = CLOCK.unpack_from(payload)[0] / 1000
        round_trip = self.links.clock.monotonic() - self.answered_at
        self.pings.peak_seconds = starvation.next_peak(self.pings.peak_seconds, round_trip)
        if self.links.on_time is not None:
            told = payload[CLOCK.size + len(ASKS_TIME) :]
            self.links.on_time(self.node_id, self.answered_at, told)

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
        hello = replace(link.links.hello, receiver_id=link.node_id, via=link.via)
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
        relay = None if link.via is None else link.links.link(link.via)
        first_hop = hello if relay is None else relay.peer
        connection.compresses = takes_compressed(hello) and takes_compressed(first_hop)
        connection.peer_name = f"{hello.role} {hello.sender_id}"
        self.was_up = True
        self.settled.set()
        link.greeted(hello)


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
        self.is_idle: Callable[[], bool] = bool  # whether every second PING may be skipped
        self.grace_seconds = 0.0  # added to timeouts while most peers are slow: `starvation.py`
        self.hello = hello
        self.format_level = FIRST  # the cluster's, as far as this process has learned it
        self.clock = clock
        self.chance = chance
        self.tls = tls
        self.complaints = PeerWarnings()
        self.too_large = TooLargeWatch()
        if tls is not None:
            self.renew(tls)
        # Called with a node, which may be this one, that begins to work on a large item.
        self.on_busy: Callable[[str], None] = lambda _: None
        self.announce_busy: Callable[[], None] = lambda: None  # A node's server sets it.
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

    def send_raft(self, node_id: str, partition_id: int, message: bytes) -> bool:
        """Send a Raft message. Return False if it was dropped, which Raft tolerates."""
        link = self._routes.get(node_id)
        try:
            return link is not None and link.send(RAFT, partition_header(partition_id), message)
        except TooLarge as refusal:
            self.too_large.note(refusal, partition_id)
            return False

    def size_refusal(self, node_id: str, partition_id: int, payload_bytes: int) -> TooLarge | None:
        """Return why a connected node takes no payload of this size, and report it as a problem."""
        link = self._routes.get(node_id)
        try:
            if link is not None and link.connection is not None:
                link.connection.check_size(payload_bytes)
        except TooLarge as refusal:
            self.too_large.note(refusal, partition_id)
            return refusal
        return None

    def ask(
        self,
        node_id: str,
        partition_id: int,
        operation: int,
        flags: int,
        body: bytes,
        timeout_seconds: float,
        answered: Answered,
    ) -> None:
        """Ask a node to execute an operation. `answered` may be called before this returns."""
        link = self._routes.get(node_id)
        if link is not None:
            number = next(self._request_ids)
            header = request_header(number, partition_id, flags, operation)
            link.ask(number, header, body, self.clock.monotonic() + timeout_seconds, answered)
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
    ) -> Pending[Answer]:
        """Like `ask`, but return the answer as a `Pending`."""
        pending: Pending[Answer] = Pending()

        def answered(status: Status, answer: bytes) -> None:
            pending.resolve(Answer(status, answer))

        self.ask(node_id, partition_id, operation, flags, body, timeout_seconds, answered)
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
