"""The frame server: accepts connections of other pods, checks them and dispatches their frames.

Every connection begins with a HELLO. Another cluster, incarnation or protocol, a wrong receiver or
a second process under one identity is refused, and both sides log the reason once. Frames of an
accepted connection go to the `Inbound` handler. Invariant: bad bytes end only their own connection,
and a handler's bug fails only its own request.
"""

from __future__ import annotations

import asyncio
import logging
import ssl
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Final, Protocol

from stator_core.errors import InternalServerError
from stator_core.format_level import OLDEST
from stator_core.model.sizes import STEP_BYTES_MAX
from stator_node import open_files, periodic
from stator_node.engine.transport.compression import LinkCompression, Streams, may_cross_zones
from stator_node.engine.transport.connection import FrameConnection
from stator_node.engine.transport.frame_format import (
    ANSWER,
    ASKS_RELAY,
    ASKS_TIME,
    CLOCK,
    NO_HISTORY,
    RAFT,
    RAFT_MESSAGE_AT,
    REQUEST,
    REQUEST_BODY_AT,
    RESULT,
    FrameRefused,
    Hello,
    Kind,
    Status,
    answer_header,
    decode_hello,
    decode_refusal,
    encode_hello,
    read_partition_header,
    read_request_header,
)
from stator_node.engine.transport.large_messages import (
    BUSY_NOTICE_SECONDS,
    TooLarge,
    TooLargeWatch,
)
from stator_node.engine.transport.links import Links
from stator_node.engine.transport.peer_warnings import PeerWarnings, log_failed_handshakes
from stator_node.engine.transport.relay import Relay, relayed_link
from stator_node.engine.transport.return_paths import ReturnPaths
from stator_node.listening import Listener, Serve
from stator_node.telemetry.slow_requests import SLOW_REQUESTS

logger = logging.getLogger(__name__)

HELLO_SECONDS_MAX: Final = 5.0
SWEEP_SECONDS: Final = 0.5
# Peers send a PING at least every second; then a connection is dropped.
SILENT_SWEEPS_MAX: Final = 20
SILENT_SWEEPS_ALIVE: Final = 2  # after a longer silence, another process may take over the node id

OnSlow = Callable[["Request", Status, float], None]  # with the moment at which it was received


class Request:
    """One request that a peer or a gateway sent. Answer it once, now or later."""

    __slots__ = (
        "_began",
        "_connection",
        "_number",
        "_on_slow",
        "body",
        "flags",
        "history",
        "operation",
        "partition_id",
    )

    def __init__(self, connection: FrameConnection, payload: bytes, on_slow: OnSlow) -> None:
        self._began, self._on_slow = SLOW_REQUESTS.begin(), on_slow
        number, partition_id, flags, operation = read_request_header(payload)
        self._connection = connection
        self._number = number
        self.partition_id: int = partition_id
        self.flags: int = flags
        self.operation: int = operation
        self.body = payload[REQUEST_BODY_AT:]
        self.history = NO_HISTORY  # Its handler may set the one that a RESULT is compressed in.

    @property
    def peer_host(self) -> str | None:
        """The address that the request came from."""
        return self._connection.peer_host.removeprefix("::ffff:")

    def answer(self, status: Status, body: bytes) -> None:
        """Send the answer; nothing happens if the asker has gone."""
        if SLOW_REQUESTS.now() - self._began >= SLOW_REQUESTS.seconds:
            self._on_slow(self, status, self._began)
        header = answer_header(self._number, status)
        history = self.history if status is RESULT else NO_HISTORY
        try:
            is_sent = self._connection.send(ANSWER, header, body, history)
        except TooLarge as refusal:
            self._connection.on_too_large(refusal, self.partition_id)
            # A write has taken effect by now, and a 503 would promise that it has not.
            self.answer(Status.REFUSED, refusal.as_refusal(InternalServerError))
            return
        if not is_sent:
            # The queue is full. UNKNOWN spares the asker its deadline.
            header = answer_header(self._number, Status.UNKNOWN)
            self._connection.send(ANSWER, header)


class OwnRequest(Request):
    """A request of this pod to itself, which is answered by a call instead of a frame."""

    __slots__ = ("_settle",)

    def __init__(
        self,
        partition_id: int,
        operation: int,
        flags: int,
        body: bytes,
        settle: Callable[[Status, bytes], None],
    ) -> None:
        self.partition_id = partition_id
        self.flags = flags
        self.operation = operation
        self.body = body
        self._settle = settle

    @property
    def peer_host(self) -> None:
        return None

    def answer(self, status: Status, body: bytes) -> None:
        self._settle(status, body)


class Inbound(Protocol):
    """Handles the frames that arrive. `sender` is the HELLO of their connection."""

    def raft_received(self, sender: Hello, partition_id: int, message: bytes) -> None: ...

    def request_received(self, sender: Hello, request: Request) -> None: ...


class FrameServer:
    """Listens for other pods."""

    def __init__(
        self,
        hello: Hello,
        inbound: Inbound,
        *,
        tls: ssl.SSLContext | None = None,
        relays_by: Links | None = None,
    ) -> None:
        """With `relays_by`, the server relays detours to the nodes that those links reach."""
        self.hello = hello
        self._relays_by = relays_by
        # The notice is repeated at this many sweeps, because the item is logged and applied later.
        self._busy_sweeps = 0
        if relays_by is not None:
            relays_by.announce_busy = self.announce_busy
            relays_by.on_returned = self._raft_returned
        self.return_paths = ReturnPaths() if relays_by is None else relays_by.return_paths
        self.inbound = inbound
        self.compression: LinkCompression | None = None  # None: offers of it are declined.
        self.complaints = PeerWarnings()
        self._too_large = TooLargeWatch() if relays_by is None else relays_by.too_large
        # Called with a sender's HELLO when its connection is accepted, and when it ends.
        self.on_greeted: Callable[[Hello], None] = lambda _: None
        self.on_left: Callable[[Hello], None] = lambda _: None
        # By node: its monotonic milliseconds in its latest PING. All that it sent before is here.
        self.pinged_at: dict[str, int] = {}
        self.on_slow: OnSlow = lambda *_: None
        self.tell_time: Callable[[], bytes] = bytes
        if tls is not None:
            log_failed_handshakes(tls, self.complaints)
        self._tls = tls
        self._server: Listener | None = None
        self._connections: dict[FrameConnection, Hello | None] = {}  # None: no HELLO yet
        self._sweeping: asyncio.TimerHandle | None = None
        self._stopped = False
        self._format_level = OLDEST
        self._early: list[Callable[[], None]] = []
        hello.excluded.listen(self._shut_out)

    @property
    def port(self) -> int:
        assert self._server is not None
        return self._server.port

    def senders(self) -> set[str]:
        """Return the ids of those that keep a link here. A seed's probe names no receiver."""
        hellos = self._connections.values()
        return {each.sender_id for each in hellos if each and each.receiver_id is not None}

    def hellos(self) -> list[Hello]:
        """Return the HELLO of each open connection."""
        return [hello for each, hello in self._connections.items() if hello and each.is_open]

    def raise_format_level(self, level: int) -> None:
        """Refuse the senders that are too old for this format level, also those connected now."""
        self._format_level = max(self._format_level, level)
        for connection, hello in tuple(self._connections.items()):
            if hello and hello.format_level < level:
                connection.abort("the format level has risen")

    def close_to_strangers(self) -> None:
        """Have those connect again that are not known to be of this process's new incarnation."""
        for connection, hello in tuple(self._connections.items()):
            if hello and hello.incarnation.name != self.hello.incarnation.name:
                connection.close()

    def _shut_out(self, node_id: str) -> None:
        for connection, hello in tuple(self._connections.items()):
            if hello and node_id in (hello.sender_id, self.hello.sender_id):
                connection.abort(f"node {node_id} is excluded")

    def announce_busy(self) -> None:
        """Notify all peers at once that work on a large item may block this process for a while.

        Otherwise they would elect other leaders, which would fail at the same item in turn.
        """
        self._busy_sweeps = int(BUSY_NOTICE_SECONDS / SWEEP_SECONDS)
        self._send_busy()

    def _send_busy(self) -> None:
        for connection, hello in self._connections.items():
            if connection.is_greeted and hello is not None and hello.receiver_id is not None:
                connection.send(Kind.BUSY)
                connection.flush()
        if self._relays_by is not None:
            self._relays_by.on_busy(self.hello.sender_id)

    def silences(self) -> dict[str, int]:
        """Return for how many sweeps each node that keeps a link here has been silent."""
        found: dict[str, int] = {}
        for connection, hello in self._connections.items():
            if hello and hello.role == "node" and hello.receiver_id and connection.is_open:
                silence = connection.silence
                found[hello.sender_id] = min(silence, found.get(hello.sender_id, silence))
        return found

    async def start(self, host: str, port: int) -> None:
        """Listen. Nothing is handed on before this returns. Raises OSError."""
        self._server = await Listener.open(self._serving(self._tls), host, port)
        self._sweeping = asyncio.get_running_loop().call_later(SWEEP_SECONDS, self._sweep)
        while self._early:
            self._early.pop()()

    def when_started(self, greet: Callable[[], None]) -> None:
        """Call `greet` now, or once `start` has finished.

        The first address listens while `start` still opens the next, and a node loads its replicas
        only after `start`. A message before that would make an empty replica over the stored one.
        """
        if self._server is None:
            self._early.append(greet)
        else:
            greet()

    async def renew(self, tls: ssl.SSLContext) -> None:
        """Take connections under this context from now on. Raises OSError."""
        assert self._server is not None
        log_failed_handshakes(tls, self.complaints)
        await self._server.hand_over(self._serving(tls))

    def _serving(self, tls: ssl.SSLContext | None) -> Serve:
        return partial(
            asyncio.get_running_loop().create_server,
            self._connection,
            ssl=open_files.with_capacity_check(tls),
            ssl_handshake_timeout=None if tls is None else HELLO_SECONDS_MAX,
        )

    def _connection(self) -> FrameConnection:
        return FrameConnection(_InboundOwner(self))

    async def stop(self) -> None:
        """Stop listening and close every connection."""
        assert self._server is not None
        self._stopped = True
        if self._sweeping is not None:
            self._sweeping.cancel()
        self._server.close()
        for connection in tuple(self._connections):
            connection.close()
        await self._server.wait_closed()

    def opened(self, connection: FrameConnection) -> None:
        if self._stopped:
            connection.abort("this pod ends")  # It was accepted just before.
        elif not open_files.has_capacity():
            connection.abort("too many open files")
        else:
            self._connections[connection] = None

    def closed(self, connection: FrameConnection, reason: str) -> None:
        sender = self._connections.pop(connection, None)
        if reason.startswith("refused"):
            self.complaints.say(_name_of(connection, sender), reason)
        if sender is not None:
            self.return_paths.remove(sender, connection)
            self.on_left(sender)

    def raft_received(self, sender: Hello, payload: bytes) -> None:
        """Hand on the message of a RAFT frame. Raises struct.error."""
        (partition_id,) = read_partition_header(payload)
        try:
            self.inbound.raft_received(sender, partition_id, payload[RAFT_MESSAGE_AT:])
        except Exception:
            # One partition's failure must not cut off the others of this pair of nodes.
            logger.exception("a Raft message for partition %d could not be handled", partition_id)

    def _raft_returned(self, sender: Hello, payload: bytes) -> None:
        if self.return_paths.is_accepted(sender):
            self.raft_received(sender, payload)

    def greet(self, connection: FrameConnection, hello: Hello) -> Relay | None:
        """Accept a sender, or return a `Relay` if it asks for a detour. Raises FrameRefused."""
        own = self.hello
        if self._relays_by and (hello.cluster_id, hello.via) == (own.cluster_id, own.sender_id):
            return Relay(self._relays_by, connection, hello)
        self._connections[connection] = hello
        connection.peer_host = hello.origin or connection.peer_host
        self._check(connection, hello)
        own.marks.meet(hello.marks)
        connection.is_greeted = True
        connection.peer_name = _name_of(connection, hello)
        connection.on_too_large = self._too_large.note
        self.complaints.well(_name_of(connection, hello))
        self.return_paths.add(hello, connection)
        self.on_greeted(hello)
        if hello.packs and self.compression is not None and may_cross_zones(own, hello):
            connection.streams = Streams(self.compression)
        packs = connection.streams is not None
        connection.send(Kind.HELLO, encode_hello(replace(self.hello, packs=packs)))
        return None

    def answer_ping(self, connection: FrameConnection, payload: bytes) -> None:
        question = payload[CLOCK.size :]
        if question == ASKS_TIME:
            sender = self._connections.get(connection)
            if sender is not None and sender.role == "node":
                self.pinged_at[sender.sender_id] = CLOCK.unpack_from(payload)[0]
            payload += self.tell_time()
            if self._relays_by is not None:
                payload += CLOCK.pack(int(self._relays_by.clock.monotonic() * 1000))
        elif question.startswith(ASKS_RELAY) and self._relays_by is not None:
            node_id = question[len(ASKS_RELAY) :].decode(errors="replace")
            if relayed_link(self._relays_by, node_id) is None:
                return
        connection.send(Kind.PONG, payload)

    def _check(self, connection: FrameConnection, hello: Hello) -> None:
        own = self.hello
        if hello.sender_id in own.excluded or own.incarnation.excludes(hello.incarnation):
            connection.send(Kind.HELLO, encode_hello(own))  # From this it learns why.
        own.admit(hello)
        hello.check_supports(self._format_level)
        if hello.receiver_id not in (None, own.sender_id):
            raise FrameRefused(f"this is node {own.sender_id}, you look for {hello.receiver_id}")
        if hello.sender_id == own.sender_id:
            raise FrameRefused(f"node id {own.sender_id} is mine: two nodes have one identity")
        for other, sender in self._connections.items():
            if other is connection or sender is None or not other.is_open:
                continue
            if sender.sender_id != hello.sender_id or sender.instance == hello.instance:
                continue
            if hello.role == "node" and other.silence <= SILENT_SWEEPS_ALIVE:
                raise FrameRefused(
                    f"node id {hello.sender_id} is in use by a process at {other.peer_host}: "
                    "two nodes have one identity"
                )

    @periodic.timer
    def _sweep(self) -> None:
        """Drop connections whose other side has gone silently."""
        if self._busy_sweeps:
            self._busy_sweeps -= 1
            self._send_busy()
        for connection in tuple(self._connections):
            if connection.silent_for() > SILENT_SWEEPS_MAX:
                connection.abort("silent for too long")
        seconds = periodic.seconds_to_tick(SWEEP_SECONDS)
        self._sweeping = asyncio.get_running_loop().call_later(seconds, self._sweep)


def _name_of(connection: FrameConnection, sender: Hello | None) -> str:
    """Name a peer for the log: by its HELLO if it has sent one, or else by its address."""
    if sender is None:
        return connection.peer_host
    return f"{sender.role} {sender.sender_id} at {connection.peer_host}"


class _InboundOwner:
    """Receives from one inbound connection."""

    def __init__(self, server: FrameServer) -> None:
        self._server = server
        self._sender: Hello | None = None
        self._relay: Relay | None = None  # instead of a sender
        self._patience: asyncio.TimerHandle | None = None

    def connected(self, connection: FrameConnection) -> None:
        self._server.opened(connection)
        self._patience = asyncio.get_running_loop().call_later(
            HELLO_SECONDS_MAX, connection.refuse, "no HELLO came"
        )

    def frame_received(self, connection: FrameConnection, kind: int, payload: bytes) -> None:
        sender = self._sender
        if len(payload) >= STEP_BYTES_MAX and sender is not None:
            self._server.announce_busy()
        if sender is not None and kind == RAFT:
            self._server.return_paths.note_message(sender, connection)
            self._server.raft_received(sender, payload)
        elif sender is not None and kind == REQUEST:
            request = Request(connection, payload, self._server.on_slow)
            try:
                self._server.inbound.request_received(sender, request)
            except Exception:
                logger.exception("a request for partition %d failed", request.partition_id)
                request.answer(Status.UNKNOWN, b"")
        elif self._relay is not None:
            self._relay.from_asker(kind, payload)
        elif kind == Kind.REFUSED:
            connection.abort(f"refused by the other side: {decode_refusal(payload)}")
        elif sender is None:
            self._greet(connection, kind, payload)
        elif kind == Kind.PING:
            self._server.answer_ping(connection, payload)
        else:
            raise FrameRefused(f"frame kind {kind} is not expected here")

    def disconnected(self, connection: FrameConnection, reason: str) -> None:
        if self._patience is not None:
            self._patience.cancel()
        if self._relay is not None:
            self._relay.asker_left()
        self._server.closed(connection, reason)

    def _greet(self, connection: FrameConnection, kind: int, payload: bytes) -> None:
        if kind != Kind.HELLO:
            raise FrameRefused("the first frame must be a HELLO")
        self._server.when_started(partial(self._accept, connection, decode_hello(payload)))

    def _accept(self, connection: FrameConnection, hello: Hello) -> None:
        if not connection.is_open:
            return
        try:
            self._relay = self._server.greet(connection, hello)
        except FrameRefused as error:
            connection.refuse(str(error))
            return
        if self._patience is not None:
            self._patience.cancel()
        if self._relay is None:
            self._sender = hello
