"""Outbound links: one connection to each node, kept up, and the requests under way on it.

A node's links carry its Raft messages and snapshots; a gateway's links carry requests. Used by
`replicas/host.py` and `cluster/view.py`. Nothing here waits: a message that cannot go now is
refused at once, and the caller knows what to do about it. Invariants: a request is resolved exactly
once (answer, deadline, or loss of the link, which says whether it was begun); a slow or dead node
costs the others nothing; `on_up` and `on_down` take turns for a node. A node is up while its direct
link is, or a detour through a third node (`detours.py`).
"""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import logging
import math
import ssl
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import partial
from typing import NamedTuple

from stator_node.engine.transport.connection import FrameConnection
from stator_node.engine.transport.detours import Detours
from stator_node.engine.transport.frame_format import (
    ANSWER,
    ANSWER_BODY,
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
    request_header,
)
from stator_node.engine.transport.peer_warnings import PeerWarnings, log_failed_handshakes
from stator_node.interfaces import Clock
from stator_node.pending import Pending

logger = logging.getLogger(__name__)

CONNECT_SECONDS = 2.0  # from the first packet to the HELLO of the other side
RECONNECT_SECONDS_MIN = 0.05
RECONNECT_SECONDS_MAX = 2.0
SWEEP_SECONDS = 0.1
# With more links they take turns, so that a pool at rest sends no more PINGs for each process. But
# none waits for longer than the other side leaves a silent node its identity (`server.py`).
PINGS_PER_SWEEP = 10
SWEEPS_PER_PING_MAX = 10
# With so many sweeps without a byte since a PING, a connection is dropped. That is later
# than a Raft leader that hears nobody steps down (after 1.1 s): its last messages go by it.
SILENT_SWEEPS_MAX = 13


class Answer(NamedTuple):
    """What came of a request. `status` says what `body` is (`frame_format.Status`)."""

    status: Status
    body: bytes


# Called once with the status and the body of what came of a request.
Answered = Callable[[Status, bytes], None]

NOT_SENT = Answer(Status.UNAVAILABLE, b"")
LOST = Answer(Status.UNKNOWN, b"")
_STATUSES = {int(status): status for status in Status}


@dataclass(frozen=True, slots=True)
class Address:
    host: str
    port: int


class Link:
    """The connection to one node: made, watched, made again."""

    def __init__(
        self, links: Links, node_id: str, address: Address, via: str | None = None
    ) -> None:
        """With `via` it is a detour through that node, whose address it has, and is made once."""
        self.node_id = node_id
        self.address = address
        self.via = via
        self.is_up = False
        self.has_failed = False  # a connection has ended, or was not made
        self.peer: Hello | None = None  # what the other side said last
        self.answered_at = -math.inf  # when the latest PING was sent that has been answered
        self.round_trip_ms = 0.0
        self.refused: str | None = None  # the other side's last refusal
        self.links = links
        self._attempt = _Attempt(self)
        self._requests: dict[int, tuple[Answered, float]] = {}  # with their deadlines
        self._unanswered: int | None = None  # sweeps since a PING after which nothing came
        self._woken = asyncio.Event()
        self._task = asyncio.get_running_loop().create_task(self._keep_up())

    @property
    def connection(self) -> FrameConnection | None:
        """The one that is up, or being made."""
        return self._attempt.connection

    @property
    def has_requests(self) -> bool:
        return bool(self._requests)

    @property
    def has_ended(self) -> bool:
        return self._task.done()

    def send(self, kind: Kind, head: bytes, body: bytes) -> bool:
        """Send a frame if the link is up and has room."""
        connection = self._attempt.connection
        return self.is_up and connection is not None and connection.send(kind, head, body)

    def ask(
        self, number: int, header: bytes, body: bytes, deadline: float, answered: Answered
    ) -> None:
        """Send a request; ended by its answer, by the deadline, or by the loss of the link."""
        connection = self._attempt.connection
        if self.is_up and connection is not None and connection.send(REQUEST, header, body):
            self._requests[number] = answered, deadline
        else:
            answered(*NOT_SENT)

    def sweep(self, now: float, *, pings: bool) -> None:
        """End what has waited past its deadline; look whether the other side still lives."""
        if self._requests:
            late = [number for number, (_, deadline) in self._requests.items() if deadline <= now]
            for number in late:
                self._settle(number, *LOST)
        connection = self._attempt.connection
        if not self.is_up or connection is None or not (pings or self._unanswered is not None):
            return
        is_silent = connection.silent_for() > 0
        if self._unanswered is not None and is_silent:
            self._unanswered += 1
        else:
            self._unanswered = 0 if pings else None
        if (self._unanswered or 0) > SILENT_SWEEPS_MAX:
            seconds = SILENT_SWEEPS_MAX * SWEEP_SECONDS * self.links.patience
            connection.abort(f"silent for {seconds:g} s")
        elif pings:
            self._ping(now)

    def _ping(self, now: float) -> None:
        asks = b"" if self.links.on_time is None else ASKS_TIME
        self.send(Kind.PING, CLOCK.pack(int(now * 1000)), asks)

    def close(self) -> None:
        """Give the node up. What is under way ends as lost, now."""
        self._task.cancel()
        attempt, self._attempt = self._attempt, _Attempt(self)
        if attempt.connection is not None:
            attempt.connection.close()
        self._go_down("closed")

    async def _keep_up(self) -> None:
        """Connect, wait for the end, connect again, ever more slowly."""
        loop = asyncio.get_running_loop()
        pause = RECONNECT_SECONDS_MIN
        peer, seconds = f"node {self.node_id}", CONNECT_SECONDS * self.links.patience
        while True:
            self._woken.clear()
            attempt = self._attempt = _Attempt(self)
            is_absent = False
            began = loop.time()
            try:
                async with asyncio.timeout(seconds):
                    await loop.create_connection(
                        attempt.connect, self.address.host, self.address.port, ssl=self.links.tls
                    )
                    await attempt.settled.wait()
                await attempt.ended.wait()
            except TimeoutError:
                attempt.give_up(f"no HELLO within {seconds:g} s")
            except (OSError, ValueError, OverflowError) as error:  # Or no host, or no port.
                is_absent = isinstance(error, ConnectionError)
                attempt.give_up(str(error) or type(error).__name__)
            self.has_failed = True
            if self.via is not None:
                return  # The direct link complains, and `detours.py` tries again.
            if is_absent:
                self.links.complaints.absent(peer, attempt.reason, self.links.clock.monotonic())
            elif not attempt.was_up:
                self.links.complaints.say(peer, attempt.reason)
            # A connection that never lasts counts as none: it must not be made without a pause.
            lasted = attempt.was_up and loop.time() - began > RECONNECT_SECONDS_MAX
            pause = RECONNECT_SECONDS_MIN if lasted else min(pause * 2, RECONNECT_SECONDS_MAX)
            if await self._rest(pause * (0.5 + self.links.chance())):
                # It may not listen yet: the next attempts follow as after its end.
                pause = RECONNECT_SECONDS_MIN

    async def _rest(self, seconds: float) -> bool:
        """A pause between two attempts. True: woken for the node."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._woken.wait()
        return self._woken.is_set()

    def wake(self) -> None:
        """The node has just spoken: if the link is down, it need not stay so for a pause."""
        self._woken.set()

    def greeted(self, peer: Hello) -> None:
        """The other side has said who it is: the link is up."""
        self.is_up, self.peer = True, peer
        self.refused = None
        if self.links.on_time is not None:  # A process that starts waits for the time.
            self._ping(self.links.clock.monotonic())
        if self.via is None:
            self.links.complaints.well(f"node {self.node_id}")
        else:
            self.links.wake(peer)  # The node may only have started again.
        was_up = self.links.is_up(self.node_id)
        self.links.choose_route(self.node_id)
        self._notify(partial(self.links.on_rerouted if was_up else self.links.on_up, self.node_id))

    def lost(self, attempt: _Attempt) -> None:
        """A connection has ended."""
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
        """Raises FrameRefused, struct.error."""
        number, status_number = read_answer_header(payload)
        status = _STATUSES.get(status_number)
        if status is None:
            raise FrameRefused(f"answer status {status_number} is unknown to this version")
        # It may have missed its deadline: then nobody waits.
        self._settle(number, status, payload[ANSWER_BODY])

    def ponged(self, payload: bytes) -> None:
        """Raises struct.error."""
        self.answered_at = CLOCK.unpack_from(payload)[0] / 1000
        self.round_trip_ms = (self.links.clock.monotonic() - self.answered_at) * 1000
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
        self.settled = asyncio.Event()  # the other side has said HELLO, or no
        self.ended = asyncio.Event()
        self._link = link

    def connect(self) -> FrameConnection:
        """The protocol of the connection."""
        self.connection = FrameConnection(self)
        return self.connection

    def give_up(self, reason: str) -> None:
        """The connection was not made, or not in time."""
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
            self._greet(kind, payload)
        elif kind == Kind.PONG:
            link.ponged(payload)
        else:
            raise FrameRefused(f"frame kind {kind} is not expected here")

    def disconnected(self, connection: FrameConnection, reason: str) -> None:
        self.reason = reason
        self._link.lost(self)
        self.settled.set()
        self.ended.set()

    def _greet(self, kind: int, payload: bytes) -> None:
        if kind != Kind.HELLO:
            raise FrameRefused("the first frame must be a HELLO")
        link = self._link
        hello, ours = decode_hello(payload), link.links.hello.cluster_id
        if hello.cluster_id != ours:
            raise FrameRefused(f"this is cluster {ours}, you are of {hello.cluster_id}")
        if hello.sender_id != link.node_id:
            raise FrameRefused(f"expected node {link.node_id}, reached {hello.sender_id}")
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
        self.hello = hello
        self.clock = clock
        self.chance = chance
        self.tls = tls
        self.complaints = PeerWarnings()
        if tls is not None:
            self.renew(tls)
        self.on_up: Callable[[str], None] = lambda _: None
        self.on_down: Callable[[str, str], None] = lambda _node, _reason: None
        # Another connection has been made to a node that is up, or has taken over.
        self.on_rerouted: Callable[[str], None] = lambda _: None
        # Is given the node, when it was asked, and the time that it told. None: nobody is asked.
        self.on_time: Callable[[str, float, bytes], None] | None = None
        # Answers what is asked of this node itself; None: it is not asked.
        self.own: Callable[[int, int, int, bytes], Pending[Answer]] | None = None
        self._links: dict[str, Link] = {}  # the direct ones
        self._routes: dict[str, Link] = {}  # those that are up and in use
        self._detours = Detours(
            hello,
            self._links,
            lambda node_id, relay: Link(self, node_id, relay.address, relay.node_id),
        )
        self._request_ids = itertools.count(1)
        self._sweeper = asyncio.get_running_loop().create_task(self._sweep())

    def renew(self, tls: ssl.SSLContext) -> None:
        """Make connections under this context from now on."""
        log_failed_handshakes(tls, self.complaints)
        self.tls = tls

    def connect(self, node_id: str, address: Address) -> None:
        """Keep a link to this node; a new address replaces the old link. None to this very one."""
        if node_id == self.hello.sender_id:
            return
        link = self._links.get(node_id)
        if link is not None:
            if link.address == address:
                return
            link.close()
        self._links[node_id] = Link(self, node_id, address)

    def wake(self, hello: Hello) -> None:
        """A node has connected to this pod: it runs again, so a link that is down is made now."""
        link = self._links.get(hello.sender_id)
        if link is not None and not link.is_up:
            link.wake()
            self.note_sign_of_life(hello.sender_id)

    def note_sign_of_life(self, node_id: str) -> None:
        """The node seems to run, so a detour to it is worth trying soon."""
        self._detours.note_sign_of_life(node_id)

    def disconnect(self, node_id: str) -> None:
        """The node is gone for good."""
        self._detours.end(node_id)
        link = self._links.pop(node_id, None)
        if link is not None:
            link.close()

    def link(self, node_id: str) -> Link | None:
        """The direct link, up or not."""
        return self._links.get(node_id)

    def all(self) -> Iterable[Link]:
        """The direct links, up or not."""
        return self._links.values()

    def route(self, node_id: str) -> Link | None:
        """The link that messages to this node take now."""
        return self._routes.get(node_id)

    def choose_route(self, node_id: str) -> None:
        """A link to this node has come up or gone down."""
        self._routes.pop(node_id, None)
        for link in (self._links.get(node_id), self._detours.links.get(node_id)):
            if link is not None and link.is_up:
                self._routes.setdefault(node_id, link)

    def is_up(self, node_id: str) -> bool:
        return node_id in self._routes or (self.own is not None and node_id == self.hello.sender_id)

    def is_direct(self, node_id: str) -> bool:
        """Whether the node is reached without a detour, which shows that its address is right."""
        route = self._routes.get(node_id)
        return self.is_up(node_id) and (route is None or route.via is None)

    def send_raft(self, node_id: str, partition_id: int, message: bytes) -> bool:
        """Send a Raft message; False where it was dropped, which Raft makes good."""
        link = self._routes.get(node_id)
        return link is not None and link.send(RAFT, partition_header(partition_id), message)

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
        """Ask a node to execute an operation on a partition. It may be `answered` at once."""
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
        """`ask`, for those who wait for the answer."""
        pending: Pending[Answer] = Pending()

        def answered(status: Status, answer: bytes) -> None:
            pending.resolve(Answer(status, answer))

        self.ask(node_id, partition_id, operation, flags, body, timeout_seconds, answered)
        return pending

    def close(self) -> None:
        """Close every link; what is under way ends as lost. Nobody is told that nodes are down."""
        self._sweeper.cancel()
        self.on_down = lambda _node, _reason: None
        for node_id, link in self._links.items():
            self._detours.end(node_id)
            link.close()

    def abort(self) -> None:
        """The same, now: what waits to be sent stays, and no TLS farewell is waited for."""
        connections = [each.connection for each in (*self.all(), *self._detours.links.values())]
        self.close()
        for connection in connections:
            if connection is not None:
                connection.abort("closed")

    async def _sweep(self) -> None:
        for sweep in itertools.count():
            await asyncio.sleep(SWEEP_SECONDS * self.patience)
            now, links = self.clock.monotonic(), tuple(self._links.values())
            turns = min(-(-len(links) // PINGS_PER_SWEEP), SWEEPS_PER_PING_MAX)
            for number, link in enumerate(links, sweep):
                link.sweep(now, pings=number % turns == 0)
            self._detours.sweep(now)


def _pass_on(answered: Answered, done: Pending[Answer]) -> None:
    answered(*done.result())
