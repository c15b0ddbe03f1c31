"""The server of DAX's protocol, and its connections: requests in, answers out in the same order.

Invariants of a connection: at most one request is under way; none is begun for a client that does
not read, or whose signature was not verified since the last sweep and the last change of the keys;
after a refusal nothing more is parsed; no exception leaves a callback.
"""

from __future__ import annotations

import asyncio
from typing import Final, cast

from stator_core.errors import (
    DynamoDBError,
    MissingAuthenticationTokenException,
    ThrottlingException,
)
from stator_core.features.cache.dax.cbor import Malformed
from stator_core.features.cache.dax.stream import (
    Method,
    Request,
    Stream,
    framed,
    read_greeting,
    read_request,
)
from stator_node.api.http.connection_server import ConnectionServer
from stator_node.api.http.read_batch import ANSWER_BYTES_MAX
from stator_node.api.origins import Peer
from stator_node.api.sigv4 import SignatureVerifier
from stator_node.api.sigv4_claim import Headers
from stator_node.api.unauthenticated_limit import NOBODY, UnauthenticatedLimit
from stator_node.features.cache.dax.limits import DaxLimits
from stator_node.features.cache.dax.methods import Answer, Client, DaxContext, Methods
from stator_node.features.cache.dax.signatures import SERVICE, signed_headers
from stator_node.interfaces import Caller, stranger_at
from stator_node.pending import Pending

_UNSIGNED: Final = Caller("", "", "", principal=NOBODY)
NOT_AUTHORIZED: Final = "The connection must be authorized first"


class DaxServer(ConnectionServer["DaxConnection"]):
    """The DAX port. Make it once its gateway is assembled."""

    limits: DaxLimits

    def __init__(self, context: DaxContext, limits: DaxLimits | None = None) -> None:
        role, account = context.role, context.role.settings.account
        super().__init__(limits or DaxLimits(), role.clock)
        self.methods = Methods(context, self.limits)
        self.counters = context.counters
        self.verifier = SignatureVerifier(
            context.keys, role.clock, account=account, service=SERVICE
        )
        self.strangers = UnauthenticatedLimit(role.clock.monotonic)
        self.turned_away = role.turned_away
        self.generation = 0  # grows whenever signatures must be verified again
        self.last_answered = 0  # at once: the `id` of that connection
        context.keys.watch(self._verify_again)

    async def stop(self, grace_seconds: float) -> None:
        await super().stop(grace_seconds)
        self.methods.close()

    def sweep(self) -> None:
        """Sweep the connections, and have each signature verified again before its next use."""
        self._verify_again()
        super().sweep()

    def make_room(self) -> None:
        """End the connection that holds most bytes, because all together hold too many.

        One whose request is under way is never ended, since its client would send that again.
        """
        others = (each for each in self._connections if each.held_bytes and not each.is_busy)
        if (largest := max(others, key=lambda each: each.held_bytes, default=None)) is not None:
            largest.abort()

    def _verify_again(self) -> None:
        self.generation += 1

    def _connection(self) -> DaxConnection:
        return DaxConnection(self)


class DaxConnection(asyncio.Protocol):
    def __init__(self, server: DaxServer) -> None:
        self._server = server
        self._counters = server.counters
        self._transport: asyncio.Transport | None = None  # None: lost, or not made yet
        self._stream = Stream()
        self._client = Client(_UNSIGNED)
        self._is_greeted = self._is_framed = False
        self._signature: Headers | None = None  # the last that was accepted
        self._refusal: DynamoDBError | None = None  # of the last that was not
        self._verified = -1  # in this generation of the server's
        self._under_way = 0  # the bytes of the request that is being answered
        self._batched = b""  # what waits for its batch, and counts as under way
        self._is_read_paused = self._is_write_paused = self._is_closing = False
        self._is_lingering = False  # refused, and not closed until the client has read why
        self._since = self._unsigned_since = server.tick  # `_since`: the last step forward
        self.held_bytes = 0

    @property
    def is_busy(self) -> bool:
        return self._under_way > 0

    # ------------------------------------------------------------- called by the event loop

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        stream = cast(asyncio.Transport, transport)  # uvloop's has no base class in common
        if not self._server.admit(self):
            stream.abort()
            return
        self._transport = stream
        self._counters.connections = self._server.connections
        self._address = (stream.get_extra_info("peername") or ("",))[0]
        self._client.own_address = (stream.get_extra_info("sockname") or ("",))[0]
        self._peer = Peer(self._address, stream.get_extra_info("sslcontext") is not None, "dax")
        bound = self._server.limits.write_buffer_bytes_max
        stream.set_write_buffer_limits(high=bound, low=bound // 4)

    def connection_lost(self, error: Exception | None) -> None:
        self._let_go()
        self._server.forget(self)
        self._server.methods.part(self._client)
        self._counters.connections = self._server.connections

    def data_received(self, data: bytes) -> None:
        self._counters.bytes_in += len(data)
        server, buffer = self._server, self._stream.buffer
        if self._is_closing or self._transport is None:
            return
        if not (buffer or self._under_way or self._is_write_paused):
            self._since = server.tick
            if (batch := server.batch.received) is not None:
                self._batched, self._under_way = data, len(data)
                batch.append(self)
                return
            if self._verified == server.generation and self._is_usual(data):
                return
        buffer += data
        self._work()

    def eof_received(self) -> bool:
        """Close the connection, because no client waits for an answer after its end of file."""
        return False

    def pause_writing(self) -> None:
        self._is_write_paused, self._since = True, self._server.tick
        asyncio.get_running_loop().call_soon(self._govern)

    def resume_writing(self) -> None:
        self._is_write_paused, self._since = False, self._server.tick
        asyncio.get_running_loop().call_soon(self._work)

    # ---------------------------------------------------------------------- called by a batch

    def parse_received(self) -> None:
        data, self._batched, self._under_way = self._batched, b"", 0
        buffer = self._stream.buffer
        if not self._is_closing:
            if not buffer and self._verified == self._server.generation and self._is_usual(data):
                return
            buffer[:0] = data
        self._work()

    def send(self, answer: bytes) -> None:
        self._under_way = 0
        self._write(answer)
        self._go_on()

    # ------------------------------------------------------------------------------ answering

    def _is_usual(self, data: bytes) -> bool:
        """Answer the request by the fast path if possible, and return whether it was."""
        try:
            answer = self._server.methods.usual(data, self._client)
        except Exception as error:  # noqa: BLE001  # `Methods.error` logs it.
            self._fail(error)
            return True
        if answer is not None:
            self._answer(answer, len(data))
        return answer is not None

    def _work(self) -> None:
        """Begin the requests that have come whole, one after the other."""
        limits = self._server.limits
        for _ in range(limits.requests_per_turn_max):
            if self._under_way or self._is_write_paused or self._is_closing:
                break
            try:
                if self._signature is None:
                    data = self._stream.take(limits.unsigned_bytes_max, limits.unsigned_values_max)
                else:
                    data = self._stream.take(limits.request_bytes_max)
                if data is None:
                    break
                request = read_request(data) if self._is_greeted else self._greet(data)
            except DynamoDBError as error:
                self._server.turned_away("", {}, error)
                self._refuse(self._refusal or error)  # A bad signature makes a request too large.
                break
            self._since = self._server.tick
            if request is not None:
                self._serve(request, data)
        else:
            self._govern(has_more=True)
            asyncio.get_running_loop().call_soon(self._work)
            return
        self._govern()

    def _greet(self, data: bytes) -> Request | None:
        greeting = read_greeting(data)
        self._is_greeted, self._is_framed = True, greeting.is_framed
        self._server.methods.greet(self._client, self._address, greeting)
        return None

    def _serve(self, request: Request, data: bytes) -> None:
        try:
            if request.method is Method.AUTHORIZE_CONNECTION:
                self._authorize(request, len(data))
            elif self._verified == self._server.generation or self._is_verified(request, len(data)):
                if not self._is_usual(data):
                    answer = self._server.methods.answer(request, data, self._client)
                    self._answer(answer, len(data))
        except Exception as error:  # noqa: BLE001  # `Methods.error` logs it.
            self._fail(error)
        self._client.listener.is_used |= request.method is not Method.AUTHORIZE_CONNECTION

    def _answer(self, answer: Answer, request_bytes: int) -> None:
        batch = self._server.batch
        if isinstance(answer, Pending):
            self._under_way = request_bytes
            answer.listen(self._settle)
        elif batch.answers is None or len(answer) > ANSWER_BYTES_MAX:
            self._write(answer)
            if self._server.last_answered != id(self):  # A lone client is spared the turn.
                self._server.last_answered = id(self)
                batch.open()
        else:
            self._under_way = request_bytes
            batch.answers.append((self, answer))

    def _settle(self, done: Pending[bytes]) -> None:
        self._under_way = 0
        if done.error is None:
            self._write(done.result())
        else:
            self._fail(done.error)
        self._go_on()

    def _go_on(self) -> None:
        if self._stream.buffer or self.held_bytes or self._is_closing:
            asyncio.get_running_loop().call_soon(self._work)

    def _fail(self, error: BaseException) -> None:
        if isinstance(error, Malformed):
            self._refuse(error)
        else:
            self._write(self._server.methods.error(error, self._client))

    def _write(self, answer: bytes) -> None:
        self._peer.receipt.request_id = None
        if self._transport is not None:
            if self._is_framed:
                answer = framed(answer)
            self._counters.bytes_out += len(answer)
            self._since = self._server.tick
            self._transport.write(answer)

    # ----------------------------------------------------------------------------- signatures

    def _authorize(self, request: Request, size: int) -> None:
        """Verify a connection's signature.

        This has no answer, so later requests report a failure.
        """
        try:
            self._verify(signed_headers(request.arguments))
        except DynamoDBError as error:
            self._unsign(error)
            self._admits_stranger(size)

    def _admits_stranger(self, size: int) -> bool:
        """Count an unsigned request's bytes, and return whether it is admitted.

        A client that keeps the parser busy without a signature loses its connection.
        """
        try:
            self._server.strangers.admit(self._address, size)
        except ThrottlingException as throttled:
            self._server.turned_away("", {}, throttled)
            self._refuse(self._refusal or throttled)
            return False
        return True

    def _is_verified(self, request: Request, size: int) -> bool:
        """Return whether the connection's signature holds. If not, answer with the refusal."""
        if self._signature is not None:
            try:
                self._verify(self._signature)
                return True
            except DynamoDBError as error:
                if error.http_status >= 500:  # The keys cannot be looked up for the moment.
                    raise
                # Clients answer this by signing again, perhaps with another key.
                self._unsign(MissingAuthenticationTokenException(error.message))
        elif not self._admits_stranger(size):
            return False
        refusal = self._refusal or MissingAuthenticationTokenException(NOT_AUTHORIZED)
        name = request.method.name
        self._server.turned_away(
            "" if name.isupper() else name, {}, refusal, stranger_at(self._address)
        )
        self._fail(refusal)
        if refusal.http_status >= 500:
            self._refusal = None  # The next attempt is asked to sign again.
        return False

    def _verify(self, signature: Headers) -> None:
        signer = self._server.verifier.verify(b"POST", b"/", signature, b"")
        self._client.caller = self._peer.calling(signer, self._client.agent.encode())
        self._signature, self._refusal, self._verified = signature, None, self._server.generation

    def _unsign(self, refusal: DynamoDBError) -> None:
        if self._signature is not None:
            self._unsigned_since = self._server.tick
        self._signature, self._refusal, self._verified = None, refusal.with_traceback(None), -1
        self._client.caller = _UNSIGNED

    # ------------------------------------------------------------------------ limits and ends

    def _govern(self, *, has_more: bool = False) -> None:
        """Count what is held, and read from the client only while that can be begun."""
        server, transport, waiting = self._server, self._transport, len(self._stream.buffer)
        held = self._under_way + waiting
        if transport is not None and self._is_write_paused:
            held += transport.get_write_buffer_size()
        server.held_bytes += held - self.held_bytes
        self.held_bytes = held
        if transport is None or transport.is_closing():
            return
        is_full = has_more or (waiting > 0 and (self.is_busy or self._is_write_paused))
        if is_full != self._is_read_paused:
            self._is_read_paused = is_full
            if is_full:
                transport.pause_reading()
            else:
                transport.resume_reading()
        if self._is_closing and not self._under_way and not self._is_lingering:
            transport.close()
        elif server.held_bytes > server.limits.held_bytes_max:
            server.make_room()

    def _refuse(self, error: DynamoDBError) -> None:
        """Say why, and take nothing more."""
        self._write(self._server.methods.error(error, self._client))
        self._is_closing = True
        self._stream.buffer.clear()
        if self._transport is not None and self._transport.can_write_eof():
            # To close while the client still sends would reset the answer away.
            self._is_lingering = True
            self._transport.write_eof()
        self._govern()

    def _let_go(self) -> None:
        self._transport, self._is_closing = None, True
        self._stream.buffer.clear()
        self._govern()

    def stop(self) -> None:
        """Answer the request that is under way, then close."""
        self._is_closing, self._is_lingering = True, False
        self._stream.buffer.clear()
        self._govern()

    def abort(self) -> None:
        if (transport := self._transport) is not None:
            self._let_go()
            transport.abort()

    def sweep(self, tick: float) -> None:
        """End it if it has waited too long."""
        limits, waited = self._server.limits, tick - self._since
        if self._under_way:
            return
        if self._is_write_paused:
            is_over = waited > limits.unread_answer_seconds_max
        elif self._is_closing:
            is_over = waited > limits.linger_seconds_max
        else:
            is_idle = not self._stream.buffer
            is_over = waited > (limits.idle_seconds_max if is_idle else limits.request_seconds_max)
        is_stranger = self._signature is None
        if is_over or (is_stranger and tick - self._unsigned_since > limits.unsigned_seconds_max):
            self.abort()
